package socket

import (
	"cmp"
	"context"
	"io"
	"net"
	"time"
)

// Handshakes limits how many TLS handshakes compute at the same time. Thousands of them would otherwise starve all
// other goroutines for seconds. A handshake holds a permit only while it computes: from the arrival of a message until
// its next read or write. So a client that stalls holds no permit.
//
// Handshakes also limits the memory of unfinished handshakes, because crypto/tls buffers whatever part of a message has
// arrived, before any certificate is checked.
type Handshakes struct {
	// The pools of permits. Handshakes to which the server has already replied use inProgress, so that they do not
	// queue behind new ones. With a single pool, an overload could make all handshakes time out half done.
	fresh, inProgress chan struct{}

	// The limits on memory. A handshake takes a slot from the pool 'all' when its first bytes arrive, and also one from
	// the pool 'long' once it has received more than shortBytes.
	all, long *slots
}

const (
	// shortBytes is more than a client sends with a usual chain of certificates.
	shortBytes = 16 << 10

	// The most memory that a handshake holds. crypto/tls accepts a chain of up to 256 KiB, in a buffer that grows by doubling.
	shortMemory = 96 << 10
	longMemory  = 640 << 10

	// How long a handshake may wait for its client before another handshake can take its slot. shortGrace allows for
	// the round trips, and for a busy client. longGrace, for handshakes beyond shortBytes, is much less, so that the
	// few long slots are freed quickly during a flood.
	shortGrace = 2 * time.Second
	longGrace  = 50 * time.Millisecond

	// longPatience is how long a handshake waits for a free long slot before it takes another one's. longGrace alone is
	// too short for a distant client whose chain takes another round trip (design note "Stalled handshakes give way").
	longPatience = time.Second

	// assumedMemoryBytes is for systems that do not tell how much memory they have. It is enough for 10,000 handshakes.
	assumedMemoryBytes = 1536 << 20
)

// NewHandshakes returns a limit that lets n new handshakes, and n handshakes in progress, compute at the same time.
// Unfinished handshakes hold at most about memoryBytes, of which a third is for long ones. Pass 0 for memoryBytes if
// the machine's memory is unknown.
func NewHandshakes(n int, memoryBytes int64) *Handshakes {
	memoryBytes = cmp.Or(memoryBytes, assumedMemoryBytes)
	long := max(memoryBytes/3/longMemory, 1)
	all := max((memoryBytes-long*longMemory)/shortMemory, long+1)
	return &Handshakes{
		fresh:      make(chan struct{}, n),
		inProgress: make(chan struct{}, n),
		all:        newSlots(int(all), shortGrace, 0),
		long:       newSlots(int(long), longGrace, longPatience),
	}
}

// handshake is the state of one connection's handshake. Only the goroutine that performs the handshake uses it.
type handshake struct {
	ctx        context.Context
	limit      *Handshakes
	permitFrom chan struct{} // the pool from which it holds a permit; nil for none
	answered   bool          // the server has written to the client
	succeeded  bool

	received       int // bytes from the client
	slot, longSlot slot
}

// flightBytes is enough for the messages that a client usually sends together. Reading them at once lets them share a permit.
const flightBytes = 4 << 10

// receive waits for bytes from the client, and then for a permit.
func (h *handshake) receive(nc net.Conn) ([]byte, error) {
	h.release()
	b := make([]byte, flightBytes)
	n, err := h.read(nc, b)
	if n == 0 {
		return nil, err
	}
	if err := h.count(n); err != nil {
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

// read waits for bytes from the client. If the client stalls, another handshake may take this one's slot, and this
// method then fails.
func (h *handshake) read(nc net.Conn, b []byte) (int, error) {
	// Setting the deadline fails only on a closed connection, whose read ends anyway.
	interrupt := func() { _ = nc.SetReadDeadline(time.Unix(1, 0)) }
	endWait := h.slot.awaitClient(interrupt)
	endLongWait := h.longSlot.awaitClient(interrupt)
	n, err := nc.Read(b)
	if displaced := cmp.Or(endWait(), endLongWait()); displaced != nil {
		return 0, displaced
	}
	return n, err
}

// count adds n received bytes, and waits for any slot that the handshake now needs.
func (h *handshake) count(n int) error {
	h.received += n
	if err := h.slot.take(h.ctx, h.limit.all); err != nil {
		return err
	}
	if h.received <= shortBytes {
		return nil
	}
	return h.longSlot.take(h.ctx, h.limit.long)
}

// beforeWrite gives the permit back, because a write can wait for the client, too.
func (h *handshake) beforeWrite() {
	h.release()
	h.answered = true
}

func (h *handshake) end() {
	h.release()
	h.slot.release(h.succeeded)
	h.longSlot.release(h.succeeded)
}

func (h *handshake) release() {
	if h.permitFrom != nil {
		<-h.permitFrom
		h.permitFrom = nil
	}
}
