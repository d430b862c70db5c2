package output

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/budget"
	"github.com/zabkeeper/zabkeeper/wire"
)

const testLimit = 8 << 20

func newOutput(m *Memory) *Output {
	o := new(Output)
	o.Init(m)
	return o
}

func addReply(o *Output, bodyBytes int) {
	reply := o.BeginReply(wire.ReplyHeader{Xid: 1})
	reply.SetBuffer(append(reply.Buffer(), make([]byte, bodyBytes)...))
	reply.End()
	o.UpdateMemoryUsage()
}

// drain returns all bytes. The socket accepts only the first half of each piece at once.
func drain(o *Output) (sent []byte) {
	for o.Len() > 0 {
		b := o.NextBytesToSend()
		sent = append(sent, b...)
		if !o.NoteSent(len(b) / 2) {
			o.NoteRestSent()
		}
	}
	o.UpdateMemoryUsage()
	return sent
}

// letters is a Source that makes one event of one byte at a time.
type letters string

func (l *letters) Next(dst []byte) ([]byte, bool) {
	dst = append(dst, (*l)[0])
	*l = (*l)[1:]
	return dst, *l == ""
}

func TestBytesLeaveInOrder(t *testing.T) {
	m := NewMemory(testLimit, nil, nil)
	o := newOutput(m)
	o.AddEvents([]byte("a"))
	o.AddSource(new(letters("bc")), 2, SharedEvents(100))
	o.BeginReply(wire.ReplyHeader{Xid: 1}).Discard()
	o.BeginReply(wire.ReplyHeader{Xid: 2}).EndWithSharedBody([]byte("shared"), SharedReply(6))
	failed := o.BeginReply(wire.ReplyHeader{Xid: 3})
	failed.SetBuffer(append(failed.Buffer(), "secret"...))
	failed.Fail(wire.ErrNoAuth)
	failed.End()
	require.Equal(t, 2*headersBytes+6, o.ReplyBytes())

	want := wire.EndFrame(append(wire.ReplyHeader{Xid: 2}.Append(wire.BeginFrame([]byte("abc"))), "shared"...), 3)
	want = wire.EndFrame(wire.ReplyHeader{Xid: 3, Err: wire.ErrNoAuth}.Append(wire.BeginFrame(want)), len(want))
	require.Equal(t, want, drain(o))
	require.Zero(t, m.Bytes())
	require.True(t, m.Budget().Idle() && !o.HasSources())
}

func TestEventsCountButMakeNoReplyWait(t *testing.T) {
	overflows := 0
	m := NewMemory(testLimit, nil, func() { overflows++ })
	for range 20 {
		o := newOutput(m)
		for range 500 {
			o.AddEvents(make([]byte, 1000))
		}
		o.UpdateMemoryUsage()
	}
	require.True(t, m.Overflows() && overflows > 0)
	require.True(t, m.Budget().Idle())
}

func TestOneConnectionCannotTakeTheBudget(t *testing.T) {
	m := NewMemory(testLimit, nil, nil)
	o := newOutput(m)
	addReply(o, testLimit/4*3)
	require.False(t, m.Budget().HalfFull())
	require.GreaterOrEqual(t, o.RetainedBytes(), int64(testLimit/4*3))
	o.Drop()
	require.Zero(t, m.Bytes())
	require.True(t, m.Budget().Idle())
}

func TestSmallBuffersCountOnlyAfterATurn(t *testing.T) {
	m := NewMemory(testLimit, nil, nil)
	o := newOutput(m)
	addReply(o, 10_000)
	require.Zero(t, m.Bytes())
	o.ChargeTo(budget.Reserve, 10_000)
	o.UpdateMemoryUsage()
	require.GreaterOrEqual(t, m.Bytes(), int64(10_000))
	require.False(t, m.Budget().Idle())
	drain(o)
	addReply(o, 10_000)
	require.Zero(t, m.Bytes())
	require.True(t, m.Budget().Idle())
}

// If many clients get the same events but do not read them, enlarging their buffers would take long.
func TestEventsDoNotEnlargeALongBuffer(t *testing.T) {
	o := newOutput(NewMemory(0, nil, nil))
	for range 1000 {
		o.AddEvents(make([]byte, 1000))
		require.LessOrEqual(t, len(o.buf), BufferBytesMax)
	}
}

func TestMemoryOfLongRepliesIsFreedOneByOne(t *testing.T) {
	m := NewMemory(testLimit, nil, func() {})
	o := newOutput(m)
	for range 4 {
		addReply(o, 1<<20)
	}
	require.True(t, o.NoteSent(len(o.NextBytesToSend())))
	o.UpdateMemoryUsage()
	require.InDelta(t, 3<<20, m.Bytes(), 1<<19)
}
