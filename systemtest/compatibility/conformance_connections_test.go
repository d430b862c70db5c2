package compatibility

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func newSession() *wire.ConnectRequest {
	return &wire.ConnectRequest{TimeoutMs: 20_000, Password: make([]byte, 16), HasReadOnly: true}
}

func framed(payload []byte) []byte {
	return wire.EndFrame(append(wire.BeginFrame(nil), payload...), 0)
}

// dial opens a connection without a session.
func dial(t *testing.T, s *Server) *RawConn {
	t.Helper()
	c, err := Dial(s.next())
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// wantClosed checks that the server closes the connection without sending anything.
func wantClosed(t *testing.T, what string, c *RawConn) {
	t.Helper()
	if b, err := c.ReadFrame(); ending(err) != "closed" {
		t.Errorf("%s: got %x, %v; want the connection closed", what, b, err)
	}
}

// wantRefused checks that the server answers a handshake with zeros and closes the connection.
func wantRefused(t *testing.T, s *Server, req *wire.ConnectRequest) {
	t.Helper()
	c := dial(t, s)
	resp, err := c.Connect(req)
	if err != nil || resp != (wire.ConnectResponse{HasReadOnly: true}) {
		t.Errorf("got %+v, %v; want zeros", resp, err)
	}
	wantClosed(t, "after the refusal", c)
}

var connectionRows = []row{
	{"frames may arrive byte by byte or many at once", "", func(t *testing.T, s *Server) {
		conn := dial(t, s)
		for _, b := range framed(newSession().Append(nil)) {
			require.NoError(t, conn.Write([]byte{b}))
		}
		if b, err := conn.ReadFrame(); err != nil || len(b) != 37 {
			t.Fatalf("answer %x, %v", b, err)
		}
		two := AppendRequest(AppendRequest(nil, 1, wire.OpExists, watchRecord("/", false)), 2, wire.OpPing, nil)
		for _, cut := range []int{1, 3, 9, len(two) - 1, len(two)} {
			_, _ = conn.Write(two[:cut]), conn.Write(two[cut:])
			for _, want := range []int32{1, wire.XidPing} {
				if r, err := conn.ReadReply(); err != nil || r.Xid != want || r.Err != wire.OK {
					t.Fatalf("cut at %d: got %+v, %v; want xid %d", cut, r, err, want)
				}
			}
		}
	}},
	{"handshake for a new session", "", func(t *testing.T, s *Server) {
		c := dial(t, s)
		_ = c.Send(newSession().Append(nil))
		b, err := c.ReadFrame()
		if err != nil || len(b) != 37 || b[36] != 0 || binary.BigEndian.Uint32(b) != 0 ||
			binary.BigEndian.Uint32(b[4:]) != 20_000 || binary.BigEndian.Uint64(b[8:]) == 0 ||
			binary.BigEndian.Uint32(b[16:]) != 16 {
			t.Errorf("got %x, %v", b, err)
		}
	}},
	{"handshake of old clients, without the read-only byte", "", func(t *testing.T, s *Server) {
		c, old := dial(t, s), newSession()
		old.HasReadOnly = false
		_ = c.Send(old.Append(nil))
		if b, err := c.ReadFrame(); err != nil || len(b) != 36 {
			t.Errorf("got %x, %v; want 36 bytes", b, err)
		}
	}},
	{"no password, or a short one, for a new session", "", func(t *testing.T, s *Server) {
		for _, password := range [][]byte{nil, {}, {1, 2, 3}} {
			req := newSession()
			req.Password = password
			if resp := attach(t, s, req).resp; resp.Password == [wire.PasswordBytes]byte{} {
				t.Errorf("password %v: got %+v", password, resp)
			}
		}
	}},
	{"the session timeout is clamped", "", func(t *testing.T, s *Server) {
		for asked, want := range map[int32]int32{1: MinSessionMs, -5: MinSessionMs, 1_000_000: MaxSessionMs, 7000: 7000,
			0: MinSessionMs} {
			if got := connectFor(t, s, asked).resp.TimeoutMs; got != want {
				t.Errorf("asked for %d ms: got %d, want %d", asked, got, want)
			}
		}
	}},
	{"clients may send requests before the handshake is answered", "", func(t *testing.T, s *Server) {
		conn := dial(t, s)
		auth, watches := wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte("a:b")},
			wire.SetWatches{Data: wire.NewStrings("/")}
		b := framed(newSession().Append(nil))
		b = AppendRequest(b, wire.XidAuth, wire.OpAuth, auth.Append(nil))
		b = AppendRequest(b, wire.XidSetWatches, wire.OpSetWatches, watches.Append(nil))
		b = AppendRequest(b, 1, wire.OpGetData, watchRecord("/", false))
		require.NoError(t, conn.Write(b))
		if b, err := conn.ReadFrame(); err != nil || len(b) != 37 {
			t.Fatalf("answer %x, %v", b, err)
		}
		for _, want := range []int32{wire.XidAuth, wire.XidSetWatches, 1} {
			r, err := conn.ReadReply()
			if err != nil || r.Xid != want || r.Err != wire.OK {
				t.Fatalf("got %+v, %v; want xid %d", r, err, want)
			}
		}
	}},
	{"a session continues on another connection", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		path := createRowRoot(t, u) + "/e"
		u.mustCreate(path, "", wire.FlagEphemeral)
		u.conn.Close()
		v := u.reconnect()
		if v.resp.SessionID != u.resp.SessionID || v.resp.Password != u.resp.Password {
			t.Errorf("got %+v, want %+v", v.resp, u.resp)
		}
		equal(t, "owner", v.stat(path).EphemeralOwner, u.resp.SessionID)
	}},
	{"every reconnect negotiates the session timeout", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		for asked, want := range map[int32]int32{5000: 5000, 1: MinSessionMs, 99_999: MaxSessionMs} {
			req := u.session()
			req.TimeoutMs = asked
			equal(t, "timeout", attach(t, s, req).resp.TimeoutMs, want)
		}
	}},
	{"a wrong password is refused", "closes the legitimate connection too", func(t *testing.T, s *Server) {
		u := connect(t, s)
		req := u.session()
		req.Password = slices.Clone(req.Password)
		req.Password[3]++
		wantRefused(t, s, req)
		req.Password = nil
		wantRefused(t, s, req)
		equal(t, "a request of the legitimate client", u.read(wire.OpExists, "/", false), wire.OK)
	}},
	{"unknown and expired sessions are refused", "", func(t *testing.T, s *Server) {
		for _, id := range []int64{0x4711, -1} {
			wantRefused(t, s, &wire.ConnectRequest{TimeoutMs: 5000, SessionID: id,
				Password: make([]byte, 16), HasReadOnly: true})
		}
		u := connect(t, s)
		u.do(wire.OpCloseSession, nil)
		wantRefused(t, s, u.session())
	}},
	{"a server that is behind the client hangs up", "", func(t *testing.T, s *Server) {
		c, req := dial(t, s), newSession()
		req.LastZxidSeen = 1 << 60
		_ = c.Send(req.Append(nil))
		wantClosed(t, "a zxid ahead of the server's", c)
	}},
	{"connections without a handshake are closed", "", func(t *testing.T, s *Server) {
		begin, c := time.Now(), dial(t, s)
		wantClosed(t, "a silent connection", c)
		if d := time.Since(begin); d < 1500*time.Millisecond {
			t.Errorf("closed after %v, want 2 s", d)
		}
	}},
	{"frames are limited in length", "", func(t *testing.T, server *Server) {
		u := connect(t, server)
		path := createRowRoot(t, u)
		body := setRecord(path, "", -1)
		padding := wire.FrameBytesMax - wire.RequestHeaderBytes - len(body)
		equal(t, "a frame of the longest length", u.do(wire.OpSetData, append(body, make([]byte, padding)...)).Err, wire.OK)
		// The server may close the connection as soon as it has read the length.
		_ = u.conn.Request(u.xid+1, wire.OpSetData, append(body, make([]byte, padding+1)...))
		u.wantClosed()
		v := connect(t, server)
		_ = v.conn.Write([]byte{0xff, 0xff, 0xff, 0xff})
		v.wantClosed()
		c := dial(t, server)
		_ = c.Write([]byte{0x80, 0, 0, 0})
		wantClosed(t, "a negative length", c)
		w := connect(t, server)
		_ = w.conn.Send([]byte{0, 0, 0, 1, 0, 0, 0})
		w.wantClosed()
	}},
	{"truncated requests get an error", "", func(t *testing.T, s *Server) {
		u := connect(t, s)
		for _, o := range []op{{wire.OpCreate, createRecord("/x", "abc", 0, openACL)},
			{wire.OpDelete, pathVersion("/x", 1)}, {wire.OpSetData, setRecord("/x", "abc", 1)},
			{wire.OpGetData, watchRecord("/x", true)}, {wire.OpGetACL, pathRecord("/x")},
			{wire.OpMulti, multiRecord(op{wire.OpCheck, pathVersion("/", -1)})}, {wire.OpAddWatch, modeRecord("/x", 0)},
			{wire.OpSync, pathRecord("/x")}, {wire.OpSetWatches, make([]byte, 20)}} {
			for cut := 0; cut < len(o.body); cut++ {
				if code := u.do(o.code, o.body[:cut]).Err; code != wire.ErrMarshalling {
					t.Errorf("%v cut to %d of %d bytes: %v", o.code, cut, len(o.body), code)
				}
			}
		}
	}},
	{"unknown operations get an error, and the connection ends", "", func(t *testing.T, s *Server) {
		for _, code := range []wire.OpCode{wire.OpNotification, 10, 99, 200, wire.OpError, -2, 1 << 30} {
			u := connect(t, s)
			r := u.do(code, []byte("whatever it is"))
			if r.Err != wire.ErrUnimplemented || r.Zxid != -1 {
				t.Errorf("operation %d: got %+v", code, r.ReplyHeader)
			}
			u.wantClosed()
		}
	}},
	{"internal operations are refused", "carries some of these out", func(t *testing.T, s *Server) {
		for _, o := range []op{{wire.OpCreateSession, []byte{0, 0, 0, 9}},
			{wire.OpDeleteContainer, pathRecord("/zookeeper/quota")}, {wire.OpError, []byte{0, 0, 0, 9}}} {
			u := connect(t, s)
			equal(t, fmt.Sprint("operation ", o.code), u.do(o.code, o.body).Err, wire.ErrUnimplemented)
			u.wantClosed()
		}
		u := connect(t, s)
		equal(t, "createTTL without a TTL flag", u.do(wire.OpCreateTTL, ttlRecord("/t", 0, -1)).Err, wire.ErrBadArguments)
	}},
	{"replies have the order and the xids of their requests", "", func(t *testing.T, s *Server) {
		session := connect(t, s)
		path := createRowRoot(t, session)
		const n = 10_000
		go func() {
			var b []byte
			for i := range int32(n) {
				switch i % 5 {
				case 0:
					b = AppendRequest(b, i+1, wire.OpSetData, setRecord(path, fmt.Sprint(i), -1))
				case 1:
					b = AppendRequest(b, i+1, wire.OpGetData, watchRecord(path, false))
				case 2:
					b = AppendRequest(b, i+1, wire.OpSync, pathRecord(path))
				case 3:
					b = AppendRequest(b, i+1, wire.OpCreate, createRecord(path+"/x-", "", wire.FlagPersistentSequential, openACL))
				case 4:
					b = AppendRequest(b, i+1, wire.OpGetChildren, watchRecord("/zookeeper", false))
				}
			}
			_ = session.conn.Write(b)
		}()
		for i := range int32(n) {
			if r := session.receive(); r.Xid != i+1 || r.Err != wire.OK {
				t.Fatalf("reply %d: got xid %d, %v", i+1, r.Xid, r.Err)
			}
			if i%5 == 1 {
				var d wire.DataResponse
				body := wire.NewReader(session.last.Body)
				if d.Decode(&body); string(d.Data) != fmt.Sprint(i-1) {
					t.Fatalf("read %d: got %q, want the value of the previous write", i, d.Data)
				}
			}
		}
		for _, xid := range []int32{0, -77, -9} {
			session.doWithXid(xid, wire.OpExists, watchRecord("/", false))
		}
	}},
}
