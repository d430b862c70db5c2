package clients

import (
	"time"
	"unsafe"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/budget"
	"github.com/zabkeeper/zabkeeper/node/internal/flow"
	"github.com/zabkeeper/zabkeeper/node/worker"
)

// A request takes memory in three places before it is answered, and each has a limit for all clients together: a
// budget for long frames that are being received, the queues for requests that wait for earlier ones, and the
// admission for writes in flight. At a limit the server stops reading, so the bytes wait in the client. Short requests,
// such as pings and those of locks, pass all three (decision 33).

// unauthenticatedBytesMax is the budget for long frames of clients that have not logged in yet. Only a Kerberos ticket needs it.
const unauthenticatedBytesMax = 256 << 10

// longFrame is a frame that does not fit into the connection's ordinary buffer. Only the goroutine that steps the connection changes
// it, with Conn.mu held.
type longFrame struct {
	claim       *budget.Claim // nil if there is no such frame
	budget      *budget.Budget
	bytes       int
	silentSince time.Duration // since when it has waited for its client to send or to read; 0 while it does not
}

// moreOfLongFrame asks for more of a long frame, as soon as there is memory for all of it.
func (c *Conn) moreOfLongFrame() worker.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage >= draining {
		return c.endInput()
	}
	if reason := c.frameMustWait(); reason != flow.None {
		return c.pause(reason)
	}
	c.frame.silentSince = max(c.s.host.Now(), 1)
	return worker.Input
}

// frameBudget returns the budget from which the connection claims memory. A client needs to send only four bytes to make
// a claim, so clients without a session or a required login must not compete with the others. mu is held.
func (c *Conn) frameBudget() *budget.Budget {
	if !c.connected || !c.admitted && !c.isAdmitted(auth.UseTree) {
		return c.s.unauthenticatedFrames
	}
	return c.s.frames
}

// endLongFrame releases the claim and the buffer of a long frame, once that is handled or dropped.
func (c *Conn) endLongFrame() {
	if len(c.in.bytes()) > 0 {
		return
	}
	c.in.free()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.frame.claim.Release()
	c.frame = longFrame{}
}

// queueUnit is the step in which queues are counted, so that short queues need not update the shared counter.
const queueUnit = 16 << 10

// countQueue updates Service.queued. Writes in flight are not part of it, because the admission counts them. mu is held.
func (c *Conn) countQueue() {
	waiting := c.queue.len() - c.queue.writes
	bytes := (c.queue.bytes + waiting*int(unsafe.Sizeof(request{}))) &^ (queueUnit - 1)
	if bytes != c.queued {
		c.s.queued.Add(int64(bytes - c.queued))
		c.queued = bytes
	}
}

// queuesFull reports whether the queues of all connections together are beyond their limit.
func (s *Service) queuesFull() bool { return s.queued.Load() > int64(2*s.admission.bytesMax) }
