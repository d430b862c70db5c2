package compatibility

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

var limitSetups = []setup{
	{"a limit for one address", Configuration{Lines: "maxClientCnxns=2\n"}, []row{{"the third connection", "", checkThirdConnection}}},
	{"a limit for all connections", Configuration{Lines: "maxCnxns=2\n"}, []row{{"the third connection", "", checkThirdConnection}}},
	{"a limit for outstanding requests", Configuration{Lines: "globalOutstandingLimit=2\n"},
		[]row{{"no request is lost", "", checkBackpressure}}},
	{"connection tokens", Configuration{Lines: "connection_throttle_tokens=2\nconnection_throttle_fill_time=3600000\n"},
		[]row{{"connections are throttled", "", checkTokens}}},
	{"large requests", Configuration{Lines: "largeRequestThreshold=1000\nlargeRequestMaxBytes=5000\n"},
		[]row{{"large requests are throttled", "", checkLarge}}},
	{"session timeouts", Configuration{Lines: "minSessionTimeout=3000\nmaxSessionTimeout=7000\n"},
		[]row{{"the timeout is clamped", "", checkTimeouts}}},
}

func checkThirdConnection(t *testing.T, server *Server) {
	// Connections of earlier four-letter words may still be open.
	var open []*RawConn
	t.Cleanup(func() {
		for _, c := range open {
			c.Close()
		}
	})
	processes.Eventually(t, "two connections are accepted", func() bool {
		for len(open) < 2 {
			c, err := Dial(server.Address)
			if err != nil {
				return false // the server may close the connection while the client opens it
			}
			if _, err = c.Connect(newSession()); err != nil {
				c.Close()
				return false
			}
			open = append(open, c)
		}
		return true
	})
	wantNewConnectionClosed(t, server, "the third connection")
}

// wantNewConnectionClosed checks that the server closes a new connection, perhaps already while the client opens it.
func wantNewConnectionClosed(t *testing.T, s *Server, what string) {
	t.Helper()
	c, err := Dial(s.Address)
	if err != nil {
		equal(t, what+", while it is opened", ending(err), "closed")
		return
	}
	defer c.Close()
	_ = c.Send(newSession().Append(nil))
	wantClosed(t, what, c)
}

func checkBackpressure(t *testing.T, s *Server) {
	var users []*user
	for range 4 {
		users = append(users, connect(t, s))
	}
	const each = 100
	for i, u := range users {
		for j := range each {
			u.send(wire.OpCreate, createRecord(fmt.Sprintf("/%d-%d", i, j), "", 0, openACL))
		}
	}
	for _, u := range users {
		for range each {
			if r := u.receive(); r.Err != wire.OK {
				t.Fatalf("%+v", r)
			}
		}
	}
}

func checkTokens(t *testing.T, s *Server) {
	for i := range 2 {
		if _, err := dial(t, s).Connect(newSession()); err != nil {
			t.Errorf("connection %d: %v", i+1, err)
		}
	}
	wantNewConnectionClosed(t, s, "a connection without a token")
}

func checkLarge(t *testing.T, s *Server) {
	u := connect(t, s)
	if _, code := u.create("/large", strings.Repeat("x", 3000), 0); code != wire.OK {
		t.Errorf("a request below the limit: %v", code)
	}
	u.send(wire.OpSetData, setRecord("/large", strings.Repeat("x", 6000), -1))
	u.wantClosed()
}

func checkTimeouts(t *testing.T, s *Server) {
	for _, c := range []struct{ ask, want int32 }{{-1, 3000}, {100, 3000}, {5000, 5000}, {1 << 30, 7000}} {
		req := newSession()
		req.TimeoutMs = c.ask
		if got, err := dial(t, s).Connect(req); err != nil || got.TimeoutMs != c.want {
			t.Errorf("%d: got %d, %v; want %d", c.ask, got.TimeoutMs, err, c.want)
		}
	}
}

// ensembles runs a test against three servers of each kind, with further lines of zoo.cfg. The first
// server is a follower.
func ensembles(t *testing.T, lines string, check func(t *testing.T, s *Server, others ...*Server)) {
	t.Helper()
	c := Configuration{Lines: "initLimit=20\nsyncLimit=10\n" + lines, Java: []string{"-Dreadonlymode.enabled=true"}}
	for _, kind := range kinds() {
		t.Run(kind, func(t *testing.T) {
			all := NewEnsemble(t, kind, c)
			i := slices.IndexFunc(all, func(s *Server) bool { return s.mode() == "follower" })
			check(t, all[i], all[(i+1)%3], all[(i+2)%3])
		})
	}
}

func mntr(s *Server, key string) string {
	for line := range strings.Lines(s.Word("mntr")) {
		if k, v, _ := strings.Cut(strings.TrimSpace(line), "\t"); k == "zk_"+key {
			return v
		}
	}
	return ""
}

func TestConformanceOfLocalSessions(t *testing.T) {
	t.Parallel() // it mostly waits
	for _, upgrade := range []bool{false, true} {
		t.Run(fmt.Sprintf("upgrade %v", upgrade), func(t *testing.T) {
			lines := fmt.Sprintf("localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=%v\n", upgrade)
			ensembles(t, lines, func(t *testing.T, s *Server, others ...*Server) {
				checkLocalSessions(t, s, others[0], upgrade)
			})
		})
	}
}

func checkLocalSessions(t *testing.T, server, other *Server, upgrade bool) {
	session := connect(t, server)
	if l, g := mntr(server, "local_sessions"), mntr(server, "global_sessions"); l != "1" || g != "0" {
		t.Errorf("%s local and %s global sessions", l, g)
	}
	if !strings.Contains(server.Word("dump"), "Local Session") {
		t.Errorf("dump: %s", server.Word("dump"))
	}
	session.mustCreate("/plain", "", 0)
	// Another server does not know the session.
	resp, err := dial(t, other).Connect(session.session())
	if err != nil || resp.SessionID != 0 {
		t.Errorf("a local session on another server: %+v, %v", resp, err)
	}
	if !upgrade {
		for _, op := range []wire.OpCode{wire.OpCreate, wire.OpCreate2} {
			r := session.do(op, createRecord("/live", "", wire.FlagEphemeral, openACL))
			if r.Err != wire.ErrEphemeralOnLocalSession {
				t.Errorf("%v: %v", op, r.Err)
			}
		}
		if r := session.do(wire.OpCloseSession, nil); r.Err != wire.OK {
			t.Errorf("close: %v", r.Err)
		}
		processes.Eventually(t, "the session has ended", func() bool { return mntr(server, "local_sessions") == "0" })
		return
	}
	if _, code := session.create("/live", "", wire.FlagEphemeral); code != wire.OK {
		t.Errorf("create -e: %v", code)
	}
	global := func() bool { return mntr(server, "local_sessions") == "0" && mntr(server, "global_sessions") == "1" }
	processes.Eventually(t, "the session is global", global)
	session.conn.Close()
	v := attach(t, other, session.session())
	if v.resp.SessionID != session.resp.SessionID || v.stat("/live").EphemeralOwner != session.resp.SessionID {
		t.Errorf("session 0x%x moved, and is now 0x%x", session.resp.SessionID, v.resp.SessionID)
	}
}

func TestConformanceOfReadOnlyMode(t *testing.T) {
	t.Parallel() // it mostly waits
	lines := "localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true\nreadonlymode.enabled=true\n"
	ensembles(t, lines, checkReadOnlyMode)
}

func checkReadOnlyMode(t *testing.T, server *Server, others ...*Server) {
	global := connect(t, server)
	global.mustCreate("/live", "", wire.FlagEphemeral)
	if w := server.Word("isro"); w != "rw" {
		t.Errorf("isro: %q", w)
	}
	for _, o := range others {
		o.Kill()
	}
	processes.Eventually(t, "the server is read-only", func() bool { return server.Word("isro") == "ro" })
	wantClosed(t, "a connection from before the loss of the leader", global.conn)
	readOnly := newSession()
	readOnly.ReadOnly = true
	if w := server.Word("srvr"); !strings.Contains(w, "READ-ONLY mode; serving only read-only clients\n") ||
		!strings.Contains(w, "Mode: read-only\n") {
		t.Errorf("srvr: %q", w)
	}
	conn := dial(t, server)
	_ = conn.Send(newSession().Append(nil))
	wantClosed(t, "a client that is not read-only", conn)
	session := attach(t, server, readOnly)
	if !session.resp.ReadOnly {
		t.Errorf("answer %+v", session.resp)
	}
	session.stat("/live")
	for _, op := range []wire.OpCode{wire.OpCreate, wire.OpDelete, wire.OpSetData, wire.OpSetACL, wire.OpMulti,
		wire.OpReconfig, wire.OpSync, wire.OpCheck} {
		if op == wire.OpCheck && server.Name == ZooKeeper {
			continue // it refuses that as at other times, and closes the connection
		}
		if r := session.do(op, pathRecord("/live")); r.Err != wire.ErrNotReadOnly {
			t.Errorf("%v: %v", op, r.Err)
		}
	}
	resumeGlobal := global.session()
	resumeGlobal.ReadOnly = true
	conn = dial(t, server)
	_ = conn.Send(resumeGlobal.Append(nil))
	wantClosed(t, "a global session", conn)

	require.NoError(t, others[0].Start())
	processes.Eventually(t, "a server leads", func() bool { return server.Word("isro") == "rw" })
	wantClosed(t, "the read-only connection", session.conn)
	v := attach(t, server, readOnly)
	if v.resp.ReadOnly {
		t.Errorf("answer %+v", v.resp)
	}
	v.mustCreate("/new", "", 0)
	attach(t, server, resumeGlobal).stat("/live")
}
