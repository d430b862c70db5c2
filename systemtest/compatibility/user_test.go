package compatibility

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// user is a session on a raw connection. The test ends if a request gets no reply.
type user struct {
	t           *testing.T
	server      *Server
	highestZxid int64 // the highest zxid of a reply
	conn        *RawConn
	resp        wire.ConnectResponse
	xid         int32
	last        Reply    // the last reply
	received    []string // events, such as "Created /a"
	zxids       []int64  // of the events
	closed      bool
}

// connect opens a session.
func connect(t *testing.T, s *Server) *user { return connectFor(t, s, 20_000) }

func connectFor(t *testing.T, s *Server, timeoutMs int32) *user {
	t.Helper()
	req := newSession()
	req.TimeoutMs = timeoutMs
	return attach(t, s, req)
}

// attach connects with any request, which the server must accept.
func attach(t *testing.T, s *Server, req *wire.ConnectRequest) *user {
	t.Helper()
	conn, err := Dial(s.next())
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	u := &user{t: t, server: s, conn: conn}
	if u.resp, err = conn.Connect(req); err != nil {
		t.Fatalf("connect: %v", err)
	}
	if u.resp.SessionID == 0 {
		t.Fatal("the session was refused")
	}
	return u
}

// session returns a request to move u's session to another connection.
func (u *user) session() *wire.ConnectRequest {
	return &wire.ConnectRequest{TimeoutMs: u.resp.TimeoutMs, SessionID: u.resp.SessionID,
		Password: u.resp.Password[:], HasReadOnly: true}
}

// reconnect moves u's session to another connection.
func (u *user) reconnect() *user {
	u.t.Helper()
	return attach(u.t, u.server, u.session())
}

// resume moves u's session to one of these servers, as soon as one accepts it. A server that lags behind
// the client does not.
func (u *user) resume(servers ...*Server) *user {
	u.t.Helper()
	s := servers[0]
	if len(servers) > 1 {
		s = Several(servers)
	}
	req := u.session()
	req.LastZxidSeen = u.highestZxid
	other := &user{t: u.t, server: u.server, xid: u.xid, highestZxid: u.highestZxid}
	processes.Eventually(u.t, "a server accepts the session", func() bool {
		conn, err := Dial(s.next())
		if err != nil {
			return false
		}
		if other.resp, err = conn.Connect(req); err != nil {
			conn.Close()
			return false
		}
		other.conn = conn
		return true
	})
	u.t.Cleanup(other.conn.Close)
	if other.resp.SessionID == 0 {
		u.t.Fatal("the session was lost")
	}
	return other
}

func (u *user) send(op wire.OpCode, body []byte) int32 {
	u.t.Helper()
	u.xid++
	if err := u.conn.Request(u.xid, op, body); err != nil {
		u.t.Fatalf("%v: %v", op, err)
	}
	return u.xid
}

// receive returns the next reply, and collects the events before it.
func (u *user) receive() Reply {
	u.t.Helper()
	for {
		r, err := u.conn.ReadReply()
		if err != nil {
			u.t.Fatalf("no reply: %v", err)
		}
		if r.Xid != wire.XidEvent {
			u.last = r
			u.highestZxid = max(u.highestZxid, r.Zxid)
			u.server.noteZxid(r.Zxid)
			return r
		}
		var ev wire.WatcherEvent
		body := wire.NewReader(r.Body)
		if ev.Decode(&body); !body.OK() || ev.State != wire.StateSyncConnected || len(body.Rest()) > 0 {
			u.t.Fatalf("bad event %x", r.Body)
		}
		names := map[wire.EventType]string{1: "Created ", 2: "Deleted ", 3: "DataChanged ", 4: "ChildrenChanged "}
		u.received = append(u.received, names[ev.Type]+string(ev.Path))
		u.zxids = append(u.zxids, r.Zxid)
	}
}

// do sends a request and returns its reply.
func (u *user) do(op wire.OpCode, body []byte) Reply {
	u.t.Helper()
	u.catchUp()
	xid := u.send(op, body)
	if r := u.receive(); r.Xid != xid {
		u.t.Fatalf("%v: reply to xid %d, want %d", op, r.Xid, xid)
	}
	if u.last.Err != wire.OK && len(u.last.Body) > 0 && op != wire.OpMultiRead && op != wire.OpMulti {
		u.t.Errorf("%v: an error with a body of %d bytes", op, len(u.last.Body))
	}
	return u.last
}

// catchUp syncs if another user of the row has seen a newer zxid. Reads are local, and the row may have
// written through another server.
func (u *user) catchUp() {
	u.t.Helper()
	if u.highestZxid >= u.server.latest.Load() {
		return
	}
	const xid = 1<<31 - 2
	require.NoError(u.t, u.conn.Request(xid, wire.OpSync, pathRecord("/")))
	if r := u.receive(); r.Xid != xid || r.Err != wire.OK {
		u.t.Fatalf("sync: got %+v", r.ReplyHeader)
	}
}

// events returns the new events, including those of every change before the call.
func (u *user) events() []string {
	u.t.Helper()
	if !u.closed {
		u.doWithXid(wire.XidPing, wire.OpPing, nil)
	}
	events := u.received
	u.received, u.zxids = nil, nil
	return events
}

// doWithXid is do with another xid.
func (u *user) doWithXid(xid int32, op wire.OpCode, body []byte) Reply {
	u.t.Helper()
	u.catchUp()
	require.NoError(u.t, u.conn.Request(xid, op, body))
	if r := u.receive(); r.Xid != xid {
		u.t.Fatalf("%v: reply to xid %d, want %d", op, r.Xid, xid)
	}
	return u.last
}

func (u *user) wantEvents(want ...string) {
	u.t.Helper()
	if got := u.events(); !slices.Equal(got, want) {
		u.t.Errorf("events: got %q, want %q", got, want)
	}
}

// wantClosed checks that the server closes the connection without sending anything else.
func (u *user) wantClosed() {
	u.t.Helper()
	if r, err := u.conn.ReadReply(); ending(err) != "closed" {
		u.t.Errorf("got %+v, %v; want the connection closed", r, err)
	}
	u.closed = true
}

func createRecord(path, data string, flags wire.CreateFlags, acl wire.ACLs) []byte {
	c := wire.CreateRequest{Path: []byte(path), Data: []byte(data), Flags: flags, ACL: acl}
	return c.Append(nil)
}

func ttlRecord(path string, flags wire.CreateFlags, ttlMs int64) []byte {
	c := wire.CreateRequest{Path: []byte(path), Flags: flags, ACL: openACL, TTLMs: ttlMs}
	return c.AppendTTL(nil)
}

// create creates a node with an open ACL and returns its name.
func (u *user) create(path, data string, flags wire.CreateFlags) (string, wire.ErrorCode) {
	u.t.Helper()
	reply := u.do(wire.OpCreate, createRecord(path, data, flags, openACL))
	r := wire.NewReader(reply.Body)
	return string(r.Buffer()), reply.Err
}

func (u *user) mustCreate(path, data string, flags wire.CreateFlags) string {
	u.t.Helper()
	name, code := u.create(path, data, flags)
	if code != wire.OK {
		u.t.Fatalf("create %s: %v", path, code)
	}
	return name
}

// mustCreateFor creates a node with an ACL.
func (u *user) mustCreateFor(path string, acl ...wire.ACL) {
	u.t.Helper()
	if code := u.do(wire.OpCreate, createRecord(path, "", 0, wire.NewACLs(acl...))).Err; code != wire.OK {
		u.t.Fatalf("create %s: %v", path, code)
	}
}

func pathVersion(path string, version int32) []byte {
	p := wire.PathVersionRequest{Path: []byte(path), Version: version}
	return p.Append(nil)
}

func (u *user) delete(path string, version int32) wire.ErrorCode {
	u.t.Helper()
	return u.do(wire.OpDelete, pathVersion(path, version)).Err
}

func setRecord(path, data string, version int32) []byte {
	p := wire.SetDataRequest{Path: []byte(path), Data: []byte(data), Version: version}
	return p.Append(nil)
}

func (u *user) set(path, data string, version int32) wire.ErrorCode {
	u.t.Helper()
	return u.do(wire.OpSetData, setRecord(path, data, version)).Err
}

func watchRecord(path string, watch bool) []byte {
	p := wire.PathWatchRequest{Path: []byte(path), Watch: watch}
	return p.Append(nil)
}

func pathRecord(path string) []byte {
	p := wire.PathRequest{Path: []byte(path)}
	return p.Append(nil)
}

func modeRecord(path string, mode int32) []byte {
	p := wire.PathModeRequest{Path: []byte(path), Mode: mode}
	return p.Append(nil)
}

func (u *user) read(op wire.OpCode, path string, watch bool) wire.ErrorCode {
	u.t.Helper()
	return u.do(op, watchRecord(path, watch)).Err
}

func (u *user) get(path string) (data []byte, stat wire.Stat) {
	u.t.Helper()
	reply := u.do(wire.OpGetData, watchRecord(path, false))
	var d wire.DataResponse
	r := wire.NewReader(reply.Body)
	if d.Decode(&r); reply.Err != wire.OK || !r.OK() || len(r.Rest()) > 0 {
		u.t.Fatalf("getData %s: %v, %x", path, reply.Err, reply.Body)
	}
	return d.Data, d.Stat
}

func (u *user) stat(path string) wire.Stat {
	u.t.Helper()
	_, stat := u.get(path)
	return stat
}

// strings decodes the names in the last reply, sorted.
func (u *user) strings() []string {
	u.t.Helper()
	r := wire.NewReader(u.last.Body)
	list := []string{}
	for name := range r.Strings().All {
		list = append(list, string(name))
	}
	slices.Sort(list)
	return list
}

func (u *user) children(path string) []string {
	u.t.Helper()
	if code := u.read(wire.OpGetChildren, path, false); code != wire.OK {
		u.t.Fatalf("getChildren %s: %v", path, code)
	}
	return u.strings()
}

func (u *user) auth(scheme, data string) wire.ErrorCode {
	u.t.Helper()
	p := wire.AuthPacket{Scheme: []byte(scheme), Auth: []byte(data)}
	r := u.doWithXid(wire.XidAuth, wire.OpAuth, p.Append(nil))
	if r.Zxid != 0 {
		u.t.Errorf("auth: zxid %d", r.Zxid)
	}
	return r.Err
}

func (u *user) setACL(path string, version int32, acl ...wire.ACL) wire.ErrorCode {
	u.t.Helper()
	p := wire.SetACLRequest{Path: []byte(path), ACL: wire.NewACLs(acl...), Version: version}
	return u.do(wire.OpSetACL, p.Append(nil)).Err
}

// acl returns a node's ACL as text.
func (u *user) acl(path string) []string {
	u.t.Helper()
	reply := u.do(wire.OpGetACL, pathRecord(path))
	if reply.Err != wire.OK {
		return []string{reply.Err.Name()}
	}
	r := wire.NewReader(reply.Body)
	var list []string
	for e := range r.ACLs().All {
		list = append(list, fmt.Sprintf("%d %s:%s", e.Perms, e.Scheme, e.ID))
	}
	return list
}

// op is one operation of a multi.
type op struct {
	code wire.OpCode
	body []byte
}

func multiRecord(ops ...op) []byte {
	var b []byte
	for _, o := range ops {
		b = append(wire.AppendMultiOp(b, o.code), o.body...)
	}
	return wire.AppendMultiEnd(b)
}

// multi returns the results as text: "1 /a", "2", "-101".
func (u *user) multi(code wire.OpCode, ops ...op) []string {
	u.t.Helper()
	reply := u.do(code, multiRecord(ops...))
	if reply.Err != wire.OK {
		return []string{reply.Err.Name()}
	}
	list := []string{}
	err := wire.DecodeMultiResponse(reply.Body, func(r *wire.MultiResult) {
		switch r.Type {
		case wire.OpError:
			list = append(list, fmt.Sprintf("%d", r.Err))
		case wire.OpCreate, wire.OpCreate2:
			list = append(list, fmt.Sprintf("%d %s", r.Type, r.Path))
		case wire.OpGetData:
			list = append(list, fmt.Sprintf("4 %s", r.Data))
		case wire.OpGetChildren:
			list = append(list, fmt.Sprintf("8 of %d", r.Children.Len()))
		default:
			list = append(list, fmt.Sprint(int32(r.Type)))
		}
	})
	if err != nil {
		u.t.Errorf("multi: %v", err)
	}
	return list
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
