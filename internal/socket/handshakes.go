package socket

import (
	"context"
	"io"
	"net"
)

// Handshakes limits how many TLS handshakes compute at the same time. Thousands of them would otherwise starve all other
// goroutines for seconds. A handshake has a permit only from the arrival of a message until it next uses its connection, so
// a client that stalls holds none.
type Handshakes struct {
	// A handshake that the server has already answered has its own permits, so that it does not wait behind new ones.
	// Otherwise, under overload, all handshakes could time out half done.
	fresh, inProgress chan struct{}
}

// NewHandshakes returns a limit of n new handshakes, and as many that have been answered.
func NewHandshakes(n int) *Handshakes {
	return &Handshakes{fresh: make(chan struct{}, n), inProgress: make(chan struct{}, n)}
}

// handshake is the state of one connection's handshake. Only the goroutine that makes it uses it.
type handshake struct {
	ctx        context.Context
	limit      *Handshakes
	permitFrom chan struct{} // the pool from which it holds a permit; nil for none
	answered   bool          // the server has written to the client
}

// flightBytes is enough for the messages that a client usually sends together. Reading them at once lets them share a permit.
const flightBytes = 4 << 10

// receive waits for bytes from the client, and then for a permit.
func (h *handshake) receive(nc net.Conn) ([]byte, error) {
	h.release()
	b := make([]byte, flightBytes)
	n, err := nc.Read(b)
	if n == 0 {
		return nil, err
	}
	permits := h.limit.fresh
	if h.answered {
		permits = h.limit.inProgress
	}
	select {
	case permits <- struct{}{}:
		h.permitFrom = permits
	case <-h.ctx.Done():
		return nil, h.ctx.Err()
	}
	if !h.answered && HungUp(nc) {
		return nil, io.EOF // the client has given up while it waited
	}
	return b[:n], nil
}

// beforeWrite gives the permit back, because a write can wait for the client, too.
func (h *handshake) beforeWrite() {
	h.release()
	h.answered = true
}

func (h *handshake) release() {
	if h.permitFrom != nil {
		<-h.permitFrom
		h.permitFrom = nil
	}
}
