package conntrack

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	timeoutMs = 8000
	opened    = 100 // the zxid of the session
)

// spoilingBuffers overwrites what it gets back, as another connection would. It counts the long buffers among those.
type spoilingBuffers struct {
	heap
	returned int
}

func (s *spoilingBuffers) Put(b []byte) {
	clear(b[:cap(b)])
	if cap(b) > bufferBytes {
		s.returned++
	}
}

// limitedMemory implements Memory.
type limitedMemory struct{ bytes, limit int }

func (m *limitedMemory) Add(bytes int) bool {
	m.bytes += bytes
	return m.bytes <= m.limit
}

// connection is a ledger whose client, servers and clock the test plays.
type connection struct {
	*Ledger
	t      *testing.T
	shared limitedMemory
	pool   spoilingBuffers
	nowMs  int64
}

func open(t *testing.T) *connection {
	t.Helper()
	c := &connection{t: t, shared: limitedMemory{limit: 64 << 20}}
	c.Ledger, _ = Open(wire.ConnectRequest{}, greeting(opened), Options{Memory: &c.shared, Buffers: &c.pool, AsLogged: tree.AsLogged}, 0)
	require.NotNil(t, c.Ledger)
	t.Cleanup(func() {
		c.Close()
		require.Zero(t, c.shared.bytes, "memory after Close")
	})
	return c
}

func greeting(attached int64) []byte {
	answer := wire.ConnectResponse{TimeoutMs: timeoutMs, SessionID: opened, HasReadOnly: true}
	terms := resume.Terms{Position: attached, Attached: attached}
	return wire.EndFrame(terms.Append(answer.Append(wire.BeginFrame(nil))), 0)
}

func request(xid int32, op wire.OpCode, body []byte) []byte {
	return wire.EndFrame(append(wire.RequestHeader{Xid: xid, Op: op}.Append(wire.BeginFrame(nil)), body...), 0)
}

func write(xid int32, body string) []byte { return request(xid, wire.OpSetData, []byte(body)) }

func watchingRead(xid int32, op wire.OpCode, path string) []byte {
	return request(xid, op, (&wire.PathWatchRequest{Path: []byte(path), Watch: true}).Append(nil))
}

func watchMode(xid int32, op wire.OpCode, path string, mode int32) []byte {
	return request(xid, op, wire.AppendInt(wire.AppendString(nil, path), mode))
}

func reply(xid int32, z int64, code wire.ErrorCode, body []byte) []byte {
	return wire.EndFrame(append(wire.ReplyHeader{Xid: xid, Zxid: z, Err: code}.Append(wire.BeginFrame(nil)), body...), 0)
}

func ok(xid int32, z int64) []byte { return reply(xid, z, wire.OK, nil) }

func receipt(z int64, writeBody, replyBody string) []byte {
	return reply(resume.XidReceipt, z, wire.OK, append(wire.AppendLong(nil, resume.Fingerprint(wire.OpSetData, []byte(writeBody))), replyBody...))
}

func event(z int64, kind wire.EventType, path string) []byte {
	return reply(wire.XidEvent, z, wire.OK, wire.AppendString(wire.AppendInt(wire.AppendInt(nil, int32(kind)), 3), path))
}

func caughtUp(z int64) []byte { return ok(wire.XidSetWatches, z) }

// send passes frames of the client, none of which may wait, and requires that the server gets them.
func (c *connection) send(frames ...[]byte) {
	c.t.Helper()
	b := slices.Concat(frames...)
	n, waits := c.FromClient(b, c.nowMs)
	require.False(c.t, waits)
	require.Equal(c.t, len(b), n)
	require.Equal(c.t, b, c.Unsent())
}

// receive passes bytes of the server, and returns what the client gets.
func (c *connection) receive(frames ...[]byte) (forClient []byte, end Reason) {
	for b := slices.Concat(frames...); len(b) > 0 && end == None; {
		n := copy(c.Space(), b)
		b = b[n:]
		var part []byte
		part, end = c.FromServer(n)
		forClient = append(forClient, part...)
	}
	return forClient, end
}

// pass requires that the client gets these frames of the server unchanged.
func (c *connection) pass(frames ...[]byte) {
	c.t.Helper()
	c.expect(slices.Concat(frames...), frames...)
}

// expect requires what the client gets for these frames of the server.
func (c *connection) expect(wanted []byte, frames ...[]byte) {
	c.t.Helper()
	got, end := c.receive(frames...)
	require.Equal(c.t, None, end)
	require.Equal(c.t, string(wanted), string(got))
}

// lose is Lose after a pause.
func (c *connection) lose() Reason {
	c.nowMs += unstableMs
	_, why := c.Lose(c.nowMs)
	return why
}

// moveOn gives the session to another server, and returns the ledger's own requests for that.
func (c *connection) moveOn() []byte {
	c.t.Helper()
	require.Equal(c.t, None, c.lose())
	require.True(c.t, c.Greet(greeting(1000+c.nowMs)))
	return c.Unsent()
}

// renewalOf returns the setWatches2 of a move.
func renewalOf(watches wire.SetWatches) []byte {
	return request(wire.XidSetWatches, wire.OpSetWatches2, watches.AppendPersistent(nil))
}

func paths(list ...string) wire.Strings { return wire.NewStrings(list...) }
