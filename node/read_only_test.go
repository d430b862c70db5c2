package node

import (
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// readOnlyServer returns a cluster of three in which only one server still runs, that server's number, and
// the data with which a client can resume a global session. The tree contains /seen.
func readOnlyServer(t *testing.T) (c *cluster, survivor int, global wire.ConnectRequest) {
	c = newCluster(t, 3, func(o *Options) { o.TickMs, o.ReadOnly = 100, true })
	c.awaitServing()
	survivor = c.follower()
	conn := dialRaw(t, c.opts[survivor].ClientAddress)
	s, _ := conn.connect(wire.ConnectRequest{TimeoutMs: 20_000})
	global = wire.ConnectRequest{TimeoutMs: 20_000, SessionID: s.SessionID, Password: s.Password[:]}
	if h := conn.ask(wire.OpCreate, createBody("/seen", wire.FlagEphemeral)); h.Err != wire.OK {
		t.Fatal(h.Err)
	}
	for i := range c.nodes {
		if i != survivor {
			c.stop(i)
		}
	}
	n := c.nodes[survivor]
	processes.Eventually(t, "the server is read-only", func() bool { return n.state.Mode() == state.ReadOnly })
	if conn.frame() != nil {
		t.Error("the old connection was not closed")
	}
	return c, survivor, global
}

func TestReadOnlyMode(t *testing.T) {
	t.Parallel()
	c, survivor, _ := readOnlyServer(t)
	n, address := c.nodes[survivor], c.opts[survivor].ClientAddress
	if w := n.word("isro"); w != "ro" {
		t.Errorf("isro: %q", w)
	}
	if w := n.word("srvr"); !strings.Contains(w, "Mode: read-only\n") || !strings.Contains(w, "READ-ONLY mode; serving only read-only clients\n") {
		t.Errorf("srvr: %q", w)
	}
	if a, ok := dialRaw(t, address).connect(wire.ConnectRequest{TimeoutMs: 20_000}); ok {
		t.Errorf("a client without the flag: %+v", a)
	}
	conn := dialRaw(t, address)
	s, ok := conn.connect(wire.ConnectRequest{TimeoutMs: 20_000, ReadOnly: true})
	if !ok || !s.ReadOnly || !tree.IsLocalSession(uint64(s.SessionID)) {
		t.Fatalf("%+v, %v", s, ok)
	}
	if h := conn.ask(wire.OpExists, existsBody("/seen")); h.Err != wire.OK {
		t.Errorf("exists: %v", h.Err)
	}
	for _, op := range []wire.OpCode{wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL, wire.OpDelete, wire.OpSetData,
		wire.OpSetACL, wire.OpMulti, wire.OpReconfig, wire.OpSync, wire.OpCheck} {
		if h := conn.ask(op, nil); h.Err != wire.ErrNotReadOnly {
			t.Errorf("%v: %v", op, h.Err)
		}
	}
	// The session continues on this server, and is closed.
	again := dialRaw(t, address)
	if a, ok := again.connect(wire.ConnectRequest{TimeoutMs: 20_000, SessionID: s.SessionID, Password: s.Password[:], ReadOnly: true}); !ok || a.SessionID != s.SessionID {
		t.Errorf("again: %+v, %v", a, ok)
	}
	if h := again.ask(wire.OpCloseSession, nil); h.Err != wire.OK || again.frame() != nil {
		t.Errorf("close: %v", h.Err)
	}
	if a, ok := dialRaw(t, address).connect(wire.ConnectRequest{TimeoutMs: 20_000, SessionID: s.SessionID, Password: s.Password[:], ReadOnly: true}); !ok || a.SessionID != 0 {
		t.Errorf("after its end: %+v, %v", a, ok)
	}
}

func TestLeavingReadOnlyMode(t *testing.T) {
	t.Parallel()
	c, survivor, global := readOnlyServer(t)
	n, address := c.nodes[survivor], c.opts[survivor].ClientAddress
	global.ReadOnly = true
	if a, ok := dialRaw(t, address).connect(global); ok {
		t.Errorf("a global session: %+v", a)
	}
	unknown := global
	unknown.SessionID++
	if a, ok := dialRaw(t, address).connect(unknown); ok {
		t.Errorf("a session that may exist on other servers: %+v", a)
	}
	conn := dialRaw(t, address)
	if a, ok := conn.connect(wire.ConnectRequest{TimeoutMs: 20_000, ReadOnly: true}); !ok || !a.ReadOnly {
		t.Fatalf("%+v, %v", a, ok)
	}
	c.start((survivor + 1) % 3)
	processes.Eventually(t, "there is a leader", n.ServesReadWrite)
	if conn.frame() != nil {
		t.Error("the read-only connection stays open")
	}
	if w := n.word("isro"); w != "rw" {
		t.Errorf("isro: %q", w)
	}
	if n.clients.LocalSessionCount() != 0 {
		t.Errorf("%d local sessions are left", n.clients.LocalSessionCount())
	}
	normal := dialRaw(t, address)
	if a, ok := normal.connect(wire.ConnectRequest{TimeoutMs: 20_000, ReadOnly: true}); !ok || a.ReadOnly || tree.IsLocalSession(uint64(a.SessionID)) {
		t.Errorf("%+v, %v", a, ok)
	}
	if h := normal.ask(wire.OpCreate, createBody("/new", 0)); h.Err != wire.OK {
		t.Errorf("create: %v", h.Err)
	}
	back := dialRaw(t, address)
	if a, ok := back.connect(global); !ok || a.SessionID != global.SessionID {
		t.Errorf("the global session: %+v, %v", a, ok)
	}
	if !n.hasNode("/seen") {
		t.Error("the global session was expired")
	}
}
