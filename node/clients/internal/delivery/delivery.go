// Package delivery tracks the replies to a connection's writes on their way to the client. A server that stops must not
// destroy such a reply, because the client could not tell whether its write was executed (rule drain-leaves-no-doubt).
//
// Contract. The caller guards a Tracker with the same lock as the connection's output. HungUp and NoteInputDropped need
// no lock.
package delivery

import (
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
)

// Inspector is a socket that can ask the system about its other end.
type Inspector interface {
	HungUp() bool
	UndeliveredBytes() int
}

const (
	// checkEvery is the shortest time between two checks of an open connection.
	checkEvery = time.Second
	// LingerTimeout is how long the input of a closed connection is still read.
	LingerTimeout = time.Second
	// lingerMax is the longest time for which the input of a closed connection is still read. It applies as long as the
	// reply to a write may be in transit, and is longer than any drain.
	lingerMax = 10 * time.Second
)

// Tracker follows the output of one connection.
type Tracker struct {
	out    *output.Output
	socket Inspector // nil if the socket cannot tell

	// answered is set by the first reply to a write, and stays set: the protocol never tells the server that the client
	// has read a reply.
	answered bool

	// inTransit is set by every reply to a write, and cleared once the operating system reports that the client's
	// machine has received all output. If later output does not arrive, such as watch events or the end of a TLS
	// stream, that leaves no write in doubt.
	inTransit bool

	// checkAt is the earliest time at which input from the client makes the connection ask the system. Every write
	// postpones it, so a client that keeps writing causes no system call.
	checkAt time.Duration

	// lost is set if the connection was aborted with writes in flight, or during a drain with a reply in transit.
	lost bool

	// closedAt is when the sending side was closed after the last reply; 0 before that, and after an abort.
	closedAt time.Duration

	// droppedAt is when input last arrived after the connection began to end. It shows that the client has not yet read
	// the end of the stream.
	droppedAt atomic.Int64
}

// Init prepares a tracker.
func (t *Tracker) Init(out *output.Output, socket Inspector) {
	t.out = out
	t.socket = socket
}

// HungUp reports whether the client is known to have closed the connection.
func (t *Tracker) HungUp() bool { return t.socket != nil && t.socket.HungUp() }

// UndeliveredBytes returns how many bytes the socket has accepted, and the client's machine has not received.
func (t *Tracker) UndeliveredBytes() int {
	if t.socket == nil {
		return 0
	}
	return t.socket.UndeliveredBytes()
}

func (t *Tracker) allDelivered() bool { return t.out.Len()+t.UndeliveredBytes() == 0 }

// NoteWriteReply records that the output has the reply to a write. The argument is the time at which the write arrived.
func (t *Tracker) NoteWriteReply(received time.Duration) {
	t.answered = true
	t.inTransit = true
	t.checkAt = received + checkEvery
}

// OnClientInput records that the client has sent something at this time, and checks whether the replies have reached it.
// That is the best moment to check, because the client's TCP packet also acknowledges what it has received.
func (t *Tracker) OnClientInput(at time.Duration) {
	if t.inTransit && at >= t.checkAt {
		t.checkAt = at + checkEvery
		t.checkDelivery()
	}
}

func (t *Tracker) checkDelivery() {
	if t.inTransit && t.allDelivered() {
		t.inTransit = false
	}
}

// NoteInputDropped notes input that has arrived after the connection began to end.
func (t *Tracker) NoteInputDropped(at time.Duration) { t.droppedAt.Store(int64(at)) }

// BeforeClose must be called before the sending side is closed, because with TLS the end of the stream is data, too.
func (t *Tracker) BeforeClose(now time.Duration) {
	t.checkDelivery()
	t.closedAt = now
}

// BeforeAbort must be called before the output is dropped. The first argument is the number of the connection's writes in
// flight.
func (t *Tracker) BeforeAbort(writes int, serverStops bool) {
	losesReplies := serverStops && t.inTransit && !t.HungUp() && !t.allDelivered()
	if writes > 0 || losesReplies {
		t.lost = true
	}
	t.closedAt = 0
}

// LostWriteReply reports whether an abort has left the client without the reply to a write.
func (t *Tracker) LostWriteReply() bool { return t.lost }

// MustLinger reports whether the socket must stay open although everything was sent, because closing it could still
// destroy the reply to a write.
func (t *Tracker) MustLinger(now time.Duration) bool {
	if !t.answered {
		return false
	}
	if t.closedAt == 0 || now-t.closedAt >= lingerMax {
		return false
	}
	// A client that still sends has not read to the end of the stream. It would get a reset, and discard what it has
	// not read.
	if now-time.Duration(t.droppedAt.Load()) < LingerTimeout {
		return true
	}
	return t.inTransit && !t.allDelivered()
}
