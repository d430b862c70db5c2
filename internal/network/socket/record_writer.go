package socket

import (
	"net"
	"slices"
	"sync"
)

// recordWriter sends the records that TLS has encrypted. It can collect them, so that they share a
// system call.
//
// crypto/tls also writes during a Read, for example to reply to a key update. So two goroutines can use a recordWriter
// at once.
type recordWriter struct {
	// mu is held while a write waits for the socket. Callers that must not wait use TryLock.
	mu     sync.Mutex
	socket *Sender
	err    error // the error of a failed write, after which the stream has a gap

	// unsent holds the bytes that release() could not send without blocking. They go out before the collected records.
	unsent    []byte
	collected *[]byte // from recordBuffers; nil if there are none

	corked  bool // collect records, up to corkedBytesMax
	held    bool // collect all records
	closing bool // drop what the socket does not take at once
	// permit is the limiter that has granted the current write a permit, or nil if the write has no permit.
	permit *LongWrites
}

const corkedBytesMax = 64 << 10

var recordBuffers = sync.Pool{New: func() any { return new([]byte) }}

func (w *recordWriter) write(record []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.held && !w.corked {
		w.flush()
		w.await(w.try(record))
		return w.err
	}
	if w.collected == nil {
		w.collected = recordBuffers.Get().(*[]byte)
	}
	*w.collected = append(*w.collected, record...)
	if len(*w.collected) >= corkedBytesMax {
		w.flush()
	}
	return w.err
}

// hold makes write() collect records instead of sending them until release() is called, so that write() cannot block.
// hold returns false if another write may be blocked now, if earlier bytes are still unsent, or if the socket does not
// support raw calls.
func (w *recordWriter) hold() bool {
	if w.socket.raw == nil || !w.mu.TryLock() {
		return false
	}
	defer w.mu.Unlock()
	w.held = len(w.unsent) == 0
	return w.held
}

// release undoes hold(). It sends as many of the collected bytes as the socket takes without blocking, and reports
// whether it sent them all.
func (w *recordWriter) release() (all bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held = false
	w.unsent = w.tryCollected()
	return len(w.unsent) == 0, w.err
}

// cork lets the following records share system calls.
func (w *recordWriter) cork() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.corked = true
}

// uncork undoes cork(), and sends all collected records. Between hold() and release(), it sends nothing.
func (w *recordWriter) uncork() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.corked = false
	w.flush()
	return w.err
}

// beginClosing makes sure that no later write waits. It returns false if a write may already be waiting.
func (w *recordWriter) beginClosing() bool {
	if !w.mu.TryLock() {
		return false
	}
	defer w.mu.Unlock()
	w.closing = true
	return true
}

// beginLong waits for a permit for a long write. It locks mu first, so that it holds no permit while a write by the
// reading goroutine is blocked on the client.
func (w *recordWriter) beginLong(limit *LongWrites) {
	w.mu.Lock()
	defer w.mu.Unlock()
	limit.acquire()
	w.permit = limit
}

func (w *recordWriter) endLong() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.permit.release()
	w.permit = nil
}

// flush sends all records, but does nothing between hold() and release(). The caller must have locked mu, here and in
// the methods below.
func (w *recordWriter) flush() {
	if w.held {
		return
	}
	w.await(w.try(w.unsent))
	w.unsent = nil
	w.await(w.tryCollected())
}

// tryCollected sends the collected records without blocking, and returns the bytes that the socket did not take. It
// returns a copy, so that a client that stops reading does not pin a large buffer from the pool.
func (w *recordWriter) tryCollected() (rest []byte) {
	if w.collected == nil {
		return nil
	}
	rest = slices.Clone(w.try(*w.collected))
	*w.collected = (*w.collected)[:0]
	recordBuffers.Put(w.collected)
	w.collected = nil
	return rest
}

// try sends b without blocking, and returns the part that the socket did not take, or nil.
func (w *recordWriter) try(b []byte) (rest []byte) {
	if len(b) == 0 || w.err != nil {
		return nil
	}
	var n int
	n, w.err = w.socket.Try(b)
	if n == len(b) || w.err != nil {
		return nil
	}
	return b[n:]
}

// await sends b, and blocks until the socket has taken it. While it waits, it gives up its permit, so that other
// connections can use it.
func (w *recordWriter) await(b []byte) {
	if len(b) == 0 {
		return
	}
	if w.closing {
		w.err = net.ErrClosed
		return
	}
	if w.permit != nil {
		w.permit.release()
		defer w.permit.acquire()
	}
	_, w.err = w.socket.nc.Write(b)
}
