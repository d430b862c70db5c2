package socket

import "net"

// LongWrites limits how many TLS connections encrypt long output at the same time. When thousands of clients read a large znode,
// their writes would otherwise starve all other goroutines for seconds. A write has a permit only while its socket
// accepts the bytes, so a client that reads slowly holds none.
type LongWrites struct{ permits chan struct{} }

// NewLongWrites returns a limit of n writes.
func NewLongWrites(n int) *LongWrites { return &LongWrites{permits: make(chan struct{}, n)} }

func (l *LongWrites) acquire() { l.permits <- struct{}{} }

func (l *LongWrites) release() { <-l.permits }

// longWriteBytes is the length from which a write needs a permit.
const longWriteBytes = 32 << 10

// longWrite is a write that has a permit.
type longWrite struct {
	limit  *LongWrites
	sender *Sender
}

// begin waits for a permit.
func (l *LongWrites) begin(nc net.Conn) *longWrite {
	l.acquire()
	return &longWrite{limit: l, sender: NewSender(nc)}
}

// send sends encrypted bytes, and gives the permit to others for as long as the socket is full.
func (w *longWrite) send(p []byte) (int, error) {
	n, err := w.sender.Try(p)
	if err != nil || n == len(p) {
		return n, err
	}
	w.limit.release()
	defer w.limit.acquire()
	rest, err := w.sender.nc.Write(p[n:])
	return n + rest, err
}

func (w *longWrite) end() { w.limit.release() }
