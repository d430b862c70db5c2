package socket

import (
	"net"
	"slices"
	"sync"
)

// recordWriter sends the records that TLS has encrypted. It can collect them, so that they share a
// system call.
//
// TLS also writes while it reads, such as the answer to a key update. So two goroutines can use it.
type recordWriter struct {
	// mu is held while a write waits for the socket. Callers that must not wait use TryLock.
	mu     sync.Mutex
	socket *Sender
	err    error // of a failed write, after which the stream has a gap

	// unsent is what the socket has not taken in release. It precedes the collected records.
	unsent    []byte
	collected *[]byte // from recordBuffers; nil if there are none

	corked  bool        // collect records, up to corkedBytesMax
	held    bool        // collect all records
	closing bool        // drop what the socket does not take at once
	permit  *LongWrites // the limit from which the current write has a permit; nil for none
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

// hold makes sure that no write waits until release. It returns false if one may be waiting now.
func (w *recordWriter) hold() bool {
	if w.socket.raw == nil || !w.mu.TryLock() {
		return false
	}
	defer w.mu.Unlock()
	w.held = len(w.unsent) == 0
	return w.held
}

// release sends what it can of the collected records without waiting, and reports whether that was all.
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

// uncork sends all records, unless they are held.
func (w *recordWriter) uncork() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.corked = false
	w.flush()
	return w.err
}

// beginClosing makes sure that no later write waits. It returns false if one may be waiting now.
func (w *recordWriter) beginClosing() bool {
	if !w.mu.TryLock() {
		return false
	}
	defer w.mu.Unlock()
	w.closing = true
	return true
}

// beginLong waits for a permit. It takes mu first, because a write of TLS's reader may be waiting for
// the client.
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

// flush sends all records, unless they are held. mu is held, as in the methods below.
func (w *recordWriter) flush() {
	if w.held {
		return
	}
	w.await(w.try(w.unsent))
	w.unsent = nil
	w.await(w.tryCollected())
}

// tryCollected returns a copy of what the socket has not taken, so that a client that does not read
// keeps no large buffer of the pool.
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

// try returns what the socket has not taken at once, or nil.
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

// await sends b to a full socket, and leaves the permit to other connections in the meantime.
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
