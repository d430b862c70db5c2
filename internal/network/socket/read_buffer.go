package socket

import (
	"sync"
	"sync/atomic"
)

const (
	// idleBufferBytes is the size of a ReadBuffer's own space. Idle connections keep it.
	idleBufferBytes = 8 << 10
	// burstBytes is the size of the space that a ReadBuffer borrows, so that a large value takes few system calls.
	burstBytes = 256 << 10
	// burstsMax limits the spaces that the whole process has lent out. Beyond it, connections are only slower.
	burstsMax = 64
)

var (
	bursts     = sync.Pool{New: func() any { return new([burstBytes]byte) }}
	burstsLent atomic.Int32
)

// ReadBuffer is the space for the reads of one connection. It is small, except after long reads. The zero value is ready for use.
type ReadBuffer struct {
	own      []byte
	borrowed *[burstBytes]byte
}

// Next returns the space for the next read, given how many bytes the last one has filled. Those must no longer be in use.
func (b *ReadBuffer) Next(filled int) []byte {
	switch {
	case b.borrowed != nil && !keepsBurst(filled):
		b.Release()
	case b.borrowed != nil, filled < idleBufferBytes:
	case burstsLent.Add(1) > burstsMax:
		burstsLent.Add(-1)
	default:
		b.borrowed = bursts.Get().(*[burstBytes]byte)
	}
	if b.borrowed != nil {
		return b.borrowed[:]
	}
	if b.own == nil {
		b.own = make([]byte, idleBufferBytes)
	}
	return b.own
}

// keepsBurst reports whether borrowed space serves for another read. A large value tends to follow another, but the
// read may also wait for long. So that guess may use only half of the spaces.
func keepsBurst(filled int) bool {
	return filled == burstBytes || filled >= idleBufferBytes && burstsLent.Load() <= burstsMax/2
}

// Release returns borrowed space. Call it after the last read.
func (b *ReadBuffer) Release() {
	if b.borrowed != nil {
		bursts.Put(b.borrowed)
		burstsLent.Add(-1)
		b.borrowed = nil
	}
}
