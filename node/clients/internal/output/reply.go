package output

import (
	"encoding/binary"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Reply is a reply that is being written. Nothing else may be added to its output until End, EndWithSharedBody or Discard.
type Reply struct {
	o     *Output
	start int // where its frame begins in the open buffer
}

const headersBytes = wire.FrameHeaderBytes + wire.ReplyHeaderBytes

// appendBytesMax is the length from which no further reply is appended to a buffer. Without this limit, each further
// reply would copy the whole buffer again, and none of the buffer's memory would be freed until the client has read the
// last reply.
const appendBytesMax = 512 << 10

// BeginReply begins a reply.
func (o *Output) BeginReply(header wire.ReplyHeader) Reply {
	if len(o.buf) >= appendBytesMax {
		o.queueOpenBuffer()
	}
	o.openBuffer()
	start := len(o.buf)
	o.buf = header.Append(wire.BeginFrame(o.buf))
	return Reply{o, start}
}

// writeReplyBytes is the length of the reply to a setData, and about that of most other writes.
const writeReplyBytes = 88

// GrowForWriteReplies enlarges a nearly full buffer so that it has space for the replies to this many writes, but asks for at
// most twice its length. Left to itself, append would enlarge the buffer by only a quarter at a time.
func (o *Output) GrowForWriteReplies(writes int) {
	if cap(o.buf)-len(o.buf) < writeReplyBytes {
		o.buf = slices.Grow(o.buf, min(len(o.buf), writes*writeReplyBytes))
	}
}

// Buffer returns the slice to which the body is appended. Pass the result to SetBuffer.
func (r Reply) Buffer() []byte { return r.o.buf }

// SetBuffer stores the result of appending to Buffer.
func (r Reply) SetBuffer(b []byte) { r.o.buf = b }

// Body returns the body so far.
func (r Reply) Body() []byte { return r.o.buf[r.start+headersBytes:] }

// PayloadBytes returns the length of the header and the body.
func (r Reply) PayloadBytes() int { return len(r.o.buf) - r.start - wire.FrameHeaderBytes }

// Clear removes the body.
func (r Reply) Clear() { r.o.buf = r.o.buf[:r.start+headersBytes] }

// Fail removes the body, and sets the header's error.
func (r Reply) Fail(code wire.ErrorCode) {
	r.Clear()
	binary.BigEndian.PutUint32(r.o.buf[len(r.o.buf)-4:], uint32(code)) // the last field of the header
	if r.start == 0 && cap(r.o.buf) > BufferBytesMax {
		r.o.buf = append(make([]byte, 0, bufferBytes), r.o.buf...)
	}
}

// Discard removes the reply.
func (r Reply) Discard() {
	r.o.buf = r.o.buf[:r.start]
	// Give up the empty buffer. A first attempt at a read may have enlarged it, and thousands of connections may be
	// waiting with such buffers.
	if r.start == 0 {
		RecycleBuffer(r.o.buf)
		r.o.buf = nil
	}
}

// End completes the reply, and returns the length of its frame.
func (r Reply) End() int {
	r.o.buf = wire.EndFrame(r.o.buf, r.start)
	return len(r.o.buf) - r.start
}

// EndWithSharedBody is End for a reply whose whole body is shared memory.
func (r Reply) EndWithSharedBody(body []byte, shared *Shared) int {
	binary.BigEndian.PutUint32(r.o.buf[r.start:], uint32(wire.ReplyHeaderBytes+len(body)))
	p := piece{length: len(body), replies: len(body), bytes: body}
	r.o.pin(&p, shared)
	r.o.push(p)
	return headersBytes + len(body)
}
