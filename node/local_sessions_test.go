package node

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// rawClient sends and receives single frames, so that a test sees every reply and the end of a connection.
type rawClient struct {
	t  *testing.T
	nc *rawclient.Conn
}

func dialRaw(t *testing.T, address string) *rawClient {
	t.Helper()
	nc, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = nc.Close() })
	_ = nc.SetDeadline(time.Now().Add(30 * time.Second))
	return &rawClient{t, rawclient.New(nc, rawclient.BufferMin)}
}

// connect sends a connect request. ok is false if the server closes the connection without a reply.
func (c *rawClient) connect(req wire.ConnectRequest) (answer wire.ConnectResponse, ok bool) {
	c.t.Helper()
	req.HasReadOnly = true
	if req.Password == nil {
		req.Password = make([]byte, wire.PasswordBytes)
	}
	answer, err := c.nc.Connect(&req)
	return answer, err == nil
}

// frame returns nil when the connection is closed. The frame is valid until the next call.
func (c *rawClient) frame() []byte {
	payload, _ := c.nc.Next()
	return payload
}

func (c *rawClient) send(xid int32, op wire.OpCode, body []byte) {
	b := wire.RequestHeader{Xid: xid, Op: op}.Append(wire.BeginFrame(nil))
	_, _ = c.nc.Write(wire.EndFrame(append(b, body...), 0))
}

func (c *rawClient) ask(op wire.OpCode, body []byte) wire.ReplyHeader {
	c.t.Helper()
	c.send(7, op, body)
	frame := c.frame()
	if frame == nil {
		c.t.Fatalf("%v: the connection was closed", op)
	}
	var h wire.ReplyHeader
	r := wire.NewReader(frame)
	h.Decode(&r)
	return h
}

func createBody(path string, flags wire.CreateFlags) []byte {
	return (&wire.CreateRequest{Path: []byte(path), ACL: wire.NewACLs(wire.WorldAnyone(31)), Flags: flags}).Append(nil)
}

func existsBody(path string) []byte {
	return wire.AppendBool(wire.AppendString(nil, path), false)
}

func (n *Node) hasNode(path string) bool {
	n.state.RLock()
	defer n.state.RUnlock()
	var reader tree.Reader
	reader.Settings = tree.SettingSkipACL
	_, res := n.state.Current().Tree.Read(wire.OpExists, existsBody(path), &reader, nil)
	return res.Err == wire.OK
}

func localCluster(t *testing.T, upgrade bool) *cluster {
	c := newCluster(t, 3, func(o *Options) {
		o.TickMs, o.LocalSessions = 100, clients.LocalSessions{Enabled: true, Upgrade: upgrade}
	})
	c.awaitServing()
	return c
}

func (c *cluster) follower() int {
	return slices.IndexFunc(c.nodes, func(n *Node) bool { return n != nil && n.engine.Role().Mode == "follower" })
}

func TestLocalSessionNeedsNoTransaction(t *testing.T) {
	t.Parallel()
	c := localCluster(t, true)
	follower := c.follower()
	n := c.nodes[follower]
	processes.Eventually(t, "every server has applied the same", func() bool {
		return c.nodes[0].state.Applied() == c.nodes[1].state.Applied() && c.nodes[1].state.Applied() == c.nodes[2].state.Applied()
	})
	before := n.state.Applied()
	first := dialRaw(t, c.opts[follower].ClientAddress)
	s, ok := first.connect(wire.ConnectRequest{TimeoutMs: 20_000})
	if !ok || !tree.IsLocalSession(uint64(s.SessionID)) {
		t.Fatalf("session %x, %v", s.SessionID, ok)
	}
	if h := first.ask(wire.OpPing, nil); h.Err != wire.OK {
		t.Errorf("ping: %v", h.Err)
	}
	// Another connection to this server can take it over, if it has the password.
	wrong := dialRaw(t, c.opts[follower].ClientAddress)
	if a, ok := wrong.connect(wire.ConnectRequest{TimeoutMs: 20_000, SessionID: s.SessionID}); !ok || a.SessionID != 0 {
		t.Errorf("with a wrong password: %+v, %v", a, ok)
	}
	second := dialRaw(t, c.opts[follower].ClientAddress)
	if a, ok := second.connect(wire.ConnectRequest{TimeoutMs: 20_000, SessionID: s.SessionID, Password: s.Password[:]}); !ok || a.SessionID != s.SessionID {
		t.Fatalf("reconnect: %+v, %v", a, ok)
	}
	if first.frame() != nil {
		t.Error("the previous connection still gets replies")
	}
	if h := second.ask(wire.OpCloseSession, nil); h.Err != wire.OK || second.frame() != nil {
		t.Errorf("close: %v", h.Err)
	}
	// A silent session expires.
	silent := dialRaw(t, c.opts[follower].ClientAddress)
	if _, ok := silent.connect(wire.ConnectRequest{TimeoutMs: 200}); !ok || n.clients.LocalSessionCount() != 1 {
		t.Fatalf("%d local sessions, %v", n.clients.LocalSessionCount(), ok)
	}
	if silent.frame() != nil || n.clients.LocalSessionCount() != 0 {
		t.Errorf("%d local sessions after the timeout", n.clients.LocalSessionCount())
	}
	if after := n.state.Applied(); after != before {
		t.Errorf("transactions up to %s, %s before", after, before)
	}
}

func TestLocalSessionUpgrade(t *testing.T) {
	t.Parallel()
	c := localCluster(t, true)
	follower := c.follower()
	n := c.nodes[follower]
	conn := dialRaw(t, c.opts[follower].ClientAddress)
	s, _ := conn.connect(wire.ConnectRequest{TimeoutMs: 20_000})
	if h := conn.ask(wire.OpCreate, createBody("/plain", 0)); h.Err != wire.OK || n.clients.LocalSessionCount() != 1 {
		t.Fatalf("create: %v, %d local sessions", h.Err, n.clients.LocalSessionCount())
	}
	if h := conn.ask(wire.OpCreate, createBody("/live", wire.FlagEphemeral)); h.Err != wire.OK || n.clients.LocalSessionCount() != 0 {
		t.Fatalf("create -e: %v, %d local sessions", h.Err, n.clients.LocalSessionCount())
	}
	if !strings.Contains(n.word("mntr"), "zk_global_sessions\t1\n") {
		t.Error("the session is not a global one")
	}
	// Now the session can move to another server, and closing it deletes its node.
	_ = conn.nc.Close()
	elsewhere := (follower + 1) % 3
	processes.Eventually(t, "the other server has the node", func() bool { return c.nodes[elsewhere].hasNode("/live") })
	moved := dialRaw(t, c.opts[elsewhere].ClientAddress)
	if a, ok := moved.connect(wire.ConnectRequest{TimeoutMs: 20_000, SessionID: s.SessionID, Password: s.Password[:]}); !ok || a.SessionID != s.SessionID || a.Password != s.Password {
		t.Fatalf("moved: %+v, %v", a, ok)
	}
	if h := moved.ask(wire.OpCloseSession, nil); h.Err != wire.OK {
		t.Fatalf("close: %v", h.Err)
	}
	for _, n := range c.nodes {
		processes.Eventually(t, "the ephemeral node is gone everywhere", func() bool { return !n.hasNode("/live") })
		if !n.hasNode("/plain") {
			t.Error("a persistent node of a local session was deleted")
		}
	}
}

// A reconfiguration is answered by other code than other writes. Another connection must still be able to take the session
// over afterwards.

// be taken over behind it.
func TestLocalSessionReconfigures(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(o *Options) {
		o.LocalSessions.Enabled, o.Reconfig = true, replica.Reconfig{Enabled: true, VotersMin: 1}
		o.Operators, o.NoOperatorProof = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, true
	})
	c.awaitServing()
	follower := c.follower()
	first := dialRaw(t, c.opts[follower].ClientAddress)
	s, _ := first.connect(wire.ConnectRequest{TimeoutMs: 20_000})
	bad := (&wire.ReconfigRequest{Leaving: []byte("x"), ConfigID: -1}).Append(nil)
	if h := first.ask(wire.OpReconfig, bad); h.Err != wire.ErrBadArguments {
		t.Errorf("refused: %v", h.Err)
	}
	leaving := fmt.Sprint((follower+1)%3 + 1)
	if c.nodes[(follower+1)%3].engine.Role().Mode == "leader" {
		leaving = fmt.Sprint((follower+2)%3 + 1)
	}
	good := (&wire.ReconfigRequest{Leaving: []byte(leaving), ConfigID: -1}).Append(nil)
	if h := first.ask(wire.OpReconfig, good); h.Err != wire.OK {
		t.Errorf("reconfig: %v", h.Err)
	}
	second := dialRaw(t, c.opts[follower].ClientAddress)
	if a, ok := second.connect(wire.ConnectRequest{TimeoutMs: 20_000, SessionID: s.SessionID, Password: s.Password[:]}); !ok || a.SessionID != s.SessionID {
		t.Errorf("reconnect: %+v, %v", a, ok)
	}
}

func TestLocalSessionWithoutUpgrade(t *testing.T) {
	t.Parallel()
	c := localCluster(t, false)
	follower := c.follower()
	conn := dialRaw(t, c.opts[follower].ClientAddress)
	s, _ := conn.connect(wire.ConnectRequest{TimeoutMs: 20_000})
	if h := conn.ask(wire.OpCreate, createBody("/live", wire.FlagEphemeral)); h.Err != wire.ErrEphemeralOnLocalSession {
		t.Errorf("create -e: %v", h.Err)
	}
	if h := conn.ask(wire.OpCreate, createBody("/plain", 0)); h.Err != wire.OK {
		t.Errorf("create: %v", h.Err)
	}
	// No other server knows the session.
	other := dialRaw(t, c.opts[(follower+1)%3].ClientAddress)
	if a, ok := other.connect(wire.ConnectRequest{TimeoutMs: 20_000, SessionID: s.SessionID, Password: s.Password[:]}); !ok || a.SessionID != 0 {
		t.Errorf("elsewhere: %+v, %v", a, ok)
	}
	// It does not survive a restart of its server.
	c.stop(follower)
	c.start(follower)
	processes.Eventually(t, "the server serves again", c.nodes[follower].ServesReadWrite)
	again := dialRaw(t, c.opts[follower].ClientAddress)
	if a, ok := again.connect(wire.ConnectRequest{TimeoutMs: 20_000, SessionID: s.SessionID, Password: s.Password[:]}); !ok || a.SessionID != 0 {
		t.Errorf("after a restart: %+v, %v", a, ok)
	}
	if fresh, ok := dialRaw(t, c.opts[follower].ClientAddress).connect(wire.ConnectRequest{TimeoutMs: 20_000}); !ok || fresh.SessionID == s.SessionID {
		t.Errorf("after a restart the server reuses id %x, %v", fresh.SessionID, ok)
	}
}
