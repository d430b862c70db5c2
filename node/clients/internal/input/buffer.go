// Package input receives a client's bytes, and cuts them into frames.
//
// Contract. An idle connection holds no memory, and a buffer grows with the bytes that have arrived, not with the
// length that a frame announces. Only the goroutine that steps the connection uses a Buffer. The event loop also reads
// a LongFrame, so the caller changes it under a lock.
package input

import (
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// PooledBytes is the size of a pooled buffer, and so of most reads. Idle connections hold no buffer; they take
// one when the socket has data.
const PooledBytes = 32 << 10

// ShortBytes is the size of new buffers while the server is short of memory for requests. They are small because a
// connection that must wait keeps the buffer with what it has read.
const ShortBytes = 4 << 10

// growthMax is the largest factor by which a full buffer grows. It is large because each growth copies the bytes that
// have arrived. By then, the whole frame is already counted in its budget (see LongFrame).
const growthMax = 8

var pool = sync.Pool{New: func() any { b := make([]byte, PooledBytes); return &b }}

// Buffer is a connection's receive buffer.
type Buffer struct {
	b          []byte
	start, end int
	need       int // length of the first frame, as far as it is known
	err        error
	at         time.Duration // when the latest bytes arrived
}

// Bytes returns what was received and not skipped.
func (in *Buffer) Bytes() []byte { return in.b[in.start:in.end] }

// Err returns the error that has ended the input, or nil.
func (in *Buffer) Err() error { return in.err }

// LastArrival returns when the latest bytes arrived.
func (in *Buffer) LastArrival() time.Duration { return in.at }

// NoteArrival records that bytes have arrived at this time.
func (in *Buffer) NoteArrival(now time.Duration) { in.at = now }

// FrameLength returns the length of the first frame, as far as it is known.
func (in *Buffer) FrameLength() int { return in.need }

// SetFrameLength sets the length that FrameLength returns.
func (in *Buffer) SetFrameLength(bytes int) { in.need = bytes }

// Size returns the memory that the buffer holds.
func (in *Buffer) Size() int { return len(in.b) }

// Skip consumes n bytes.
func (in *Buffer) Skip(n int) { in.start += n }

// HasLongFrame reports whether the first frame needs a buffer of its own, or has one.
func (in *Buffer) HasLongFrame() bool {
	if in.need <= ShortBytes {
		return false
	}
	return in.need > PooledBytes || len(in.b) != PooledBytes
}

// PrepareReadSpace returns the free part of the buffer, for the next bytes. If there is no buffer, it allocates one of ShortBytes
// if the argument is true, and otherwise takes one from the pool.
func (in *Buffer) PrepareReadSpace(short bool) []byte {
	if in.start > 0 {
		in.end = copy(in.b, in.b[in.start:in.end])
		in.start = 0
	}
	if in.end == 0 && len(in.b) != PooledBytes {
		in.b = nil
	}
	switch {
	case in.b == nil && short:
		in.b = make([]byte, ShortBytes)
	case in.b == nil:
		in.b = *pool.Get().(*[]byte)
	case in.end == len(in.b):
		// Grow with the bytes received, not with the length that a frame announces, and only when the buffer
		// is full, because a long frame arrives in many pieces.
		old := in.b
		in.b = make([]byte, min(max(in.need, in.end+1), max(growthMax*in.end, PooledBytes)))
		copy(in.b, old)
		release(old)
	}
	return in.b[in.end:]
}

// Received adds n bytes that were read into PrepareReadSpace. An empty buffer returns to the pool.
func (in *Buffer) Received(n int, err error) {
	in.end += n
	in.err = err
	if in.end == 0 {
		in.Free()
	}
}

// Free releases the buffer, and discards its bytes.
func (in *Buffer) Free() {
	release(in.b)
	in.b = nil
	in.need = 0
	in.Drop()
}

func release(b []byte) {
	if len(b) == PooledBytes {
		pool.Put(&b)
	}
}

// Drop discards the buffered bytes.
func (in *Buffer) Drop() {
	in.start = 0
	in.end = 0
}

// PeekFrame returns the payload of the next frame and leaves it in the buffer. If the frame is incomplete, it
// returns nil and sets FrameLength. ok is false if the length is invalid.
func (in *Buffer) PeekFrame(limit int) (payload []byte, ok bool) {
	b := in.Bytes()
	if len(b) < wire.FrameHeaderBytes {
		in.need = wire.FrameHeaderBytes
		return nil, true
	}
	n, ok := wire.FrameLength([4]byte(b[:4]), limit)
	if !ok {
		return nil, false
	}
	in.need = wire.FrameHeaderBytes + n
	if len(b) < in.need {
		return nil, true
	}
	return b[wire.FrameHeaderBytes:in.need], true
}
