package compatibility

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

var sessionRows = []row{
	{"ping", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		// A busy machine can delay a ping too, but not in every try.
		processes.Eventually(t, "each ping is answered within a tick, while another session has 5,000 writes", func() bool {
			load, slowest := connect(t, s), time.Duration(0)
			go func() {
				var b []byte
				for i := range int32(5000) {
					b = AppendRequest(b, i+1, wire.OpSetData, setRecord(path, "x", -1))
				}
				_ = load.conn.Write(b)
			}()
			for range 20 {
				begin := time.Now()
				if r := session.doWithXid(wire.XidPing, wire.OpPing, nil); r.Err != wire.OK || len(r.Body) != 0 {
					t.Fatalf("ping: %v, %d bytes", r.Err, len(r.Body))
				}
				slowest = max(slowest, time.Since(begin))
			}
			return slowest <= TickMs*time.Millisecond
		})
		r := session.do(wire.OpExists, watchRecord("/", false))
		require.NoError(t, session.conn.Request(77, wire.OpPing, nil))
		if p := session.receive(); p.Xid != wire.XidPing || p.Zxid < r.Zxid {
			t.Errorf("a ping with xid 77: got %+v", p.ReplyHeader)
		}
	}},
	{"any request keeps a session alive", "", func(t *testing.T, s *Server) {
		const timeoutMs = 2000 // outlasts a pause of a busy machine
		u := connectFor(t, s, timeoutMs)
		for begin := time.Now(); time.Since(begin) < (timeoutMs+2*TickMs)*time.Millisecond; {
			equal(t, "a read", u.read(wire.OpGetData, "/", false), wire.OK)
			time.Sleep(50 * time.Millisecond)
		}
	}},
	{"silent sessions expire, with their ephemerals", "", func(t *testing.T, s *Server) {
		watcher := connect(t, s)
		path := createRowRoot(t, watcher) + "/e"
		u := connectFor(t, s, MinSessionMs)
		last := time.Now()
		u.mustCreate(path, "", wire.FlagEphemeral)
		watcher.read(wire.OpExists, path, true)
		u.wantClosed()
		if d := time.Since(last); d < (MinSessionMs-50)*time.Millisecond {
			t.Errorf("a session with a timeout of %d ms expired after %v", MinSessionMs, d)
		}
		// ZooKeeper closes the connection before it deletes the ephemeral nodes.
		processes.Eventually(t, "the ephemeral node is deleted", func() bool {
			return watcher.read(wire.OpExists, path, false) == wire.ErrNoNode
		})
		watcher.wantEvents("Deleted " + path)
	}},
	{"closing a session", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u)
		u.mustCreate(path+"/e", "", wire.FlagEphemeral)
		u.read(wire.OpGetChildren, path, true)
		u.read(wire.OpGetData, path+"/e", true)
		r := u.do(wire.OpCloseSession, nil)
		equal(t, "reply", fmt.Sprint(r.Err, len(r.Body)), fmt.Sprint(wire.OK, 0))
		equal(t, "events before the reply", u.received, []string{"Deleted " + path + "/e", "ChildrenChanged " + path})
		u.wantClosed()
		wantRefused(t, s, u.session())
	}},
	{"requests after a closeSession are dropped", "may answer them with an error", func(t *testing.T, server *Server) {
		u := connect(t, server)
		path := createRowRoot(t, u)
		b := AppendRequest(nil, 1, wire.OpCloseSession, nil)
		b = AppendRequest(b, 2, wire.OpExists, watchRecord("/", false))
		b = AppendRequest(b, 3, wire.OpCreate, createRecord(path+"/late", "", 0, openACL))
		require.NoError(t, u.conn.Write(b))
		equal(t, "reply", u.receive().Xid, 1)
		u.wantClosed()
		equal(t, "children", connect(t, server).children(path), []string{})
	}},
	{"a lost connection is not a lost session", "", func(t *testing.T, s *Server) {
		u := connectFor(t, s, 5000)
		path := createRowRoot(t, u) + "/e"
		u.mustCreate(path, "", wire.FlagEphemeral)
		u.conn.Close()
		time.Sleep(1500 * time.Millisecond)
		equal(t, "owner", u.reconnect().stat(path).EphemeralOwner, u.resp.SessionID)
	}},
	{"session IDs are unique", "", func(t *testing.T, s *Server) {
		seen := map[int64]bool{}
		for range 300 {
			u := connect(t, s)
			id := u.resp.SessionID
			if id == 0 || id == -1<<63 || seen[id] {
				t.Fatalf("session id 0x%x is reserved or was used before", id)
			}
			seen[id] = true
			u.conn.Close()
		}
	}},
	{"one connection per session", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		v := u.reconnect()
		u.wantClosed()
		equal(t, "the second connection", v.read(wire.OpExists, "/", false), wire.OK)
	}},
	{"order of one session's requests", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		var b []byte
		const n = 500
		for i := range int32(n) {
			p := fmt.Sprintf("%s/%d", path, i)
			b = AppendRequest(b, 4*i+1, wire.OpCreate, createRecord(p, "", 0, openACL))
			b = AppendRequest(b, 4*i+2, wire.OpExists, watchRecord(p, false))
			b = AppendRequest(b, 4*i+3, wire.OpSync, pathRecord(p))
			b = AppendRequest(b, 4*i+4, wire.OpDelete, pathVersion(p, -1))
		}
		require.NoError(t, session.conn.Write(b))
		for i := range int32(4 * n) {
			if r := session.receive(); r.Xid != i+1 || r.Err != wire.OK {
				t.Fatalf("reply %d: got xid %d, %v", i+1, r.Xid, r.Err)
			}
		}
	}},
	{"sync, then read", "", func(t *testing.T, s *Server) {
		u, v := connect(t, s), connect(t, s)
		path := createRowRoot(t, u)
		for i := range 100 {
			u.set(path, fmt.Sprint(i), -1)
			v.do(wire.OpSync, pathRecord(path))
			if data, _ := v.get(path); string(data) != fmt.Sprint(i) {
				t.Fatalf("after sync: read %q, want %d", data, i)
			}
		}
	}},
}

// TestRestart uses one server: sessions, ephemeral nodes, sequence numbers and acknowledged writes survive kill -9.
func TestRestart(t *testing.T) {
	server := New(t, Zabkeeper, Configuration{})
	session := connectFor(t, server, MaxSessionMs)
	path := createRowRoot(t, session)
	session.mustCreate(path+"/e", "x", wire.FlagEphemeral)
	session.mustCreate(path+"/ttl", "", 0)
	for i := range 20 {
		equal(t, "name", session.mustCreate(path+"/s-", "", wire.FlagPersistentSequential), fmt.Sprintf("%s/s-%010d", path,
			i+2))
	}
	session.delete(path+"/s-0000000021", -1)
	// The server removes an empty container at the next check, which is a day away, and not when it starts.
	session.do(wire.OpCreateContainer, createRecord(path+"/container", "", wire.FlagContainer, openACL))
	session.mustCreate(path+"/container/x", "", 0)
	session.delete(path+"/container/x", -1)
	before, children := session.stat(path), session.children(path)
	for range 3 {
		server.Kill()
		require.NoError(t, server.Start())
	}
	v := session.reconnect()
	equal(t, "Stat", v.stat(path), before)
	equal(t, "children", v.children(path), children)
	equal(t, "owner", v.stat(path+"/e").EphemeralOwner, session.resp.SessionID)
	equal(t, "next name", v.mustCreate(path+"/s-", "", wire.FlagPersistentSequential), path+"/s-0000000023")
	v.do(wire.OpCloseSession, nil)
	if code := connect(t, server).read(wire.OpExists, path+"/e", false); code != wire.ErrNoNode {
		t.Errorf("the ephemeral after closeSession: %v", code)
	}
}
