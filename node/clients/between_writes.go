package clients

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/wire"
)

// The reads between two writes in flight cannot wait for a turn or for the client. So before the second write is submitted, the
// lengths of their replies are looked up, and the write waits if they are too long. A read that no write follows needs no lookup.

// measureAndEncode encodes the writes that only wait for such lengths. The state is locked, and mu is held.
func (c *Conn) measureAndEncode() {
	for c.queue.NeedsLength() {
		length := c.replyLength(c.queue.Unmeasured())
		c.cost += 1 + length>>10
		c.queue.SetLength(length)
		c.encodeNext()
	}
}

// submitBehindReads submits the writes that a step has queued behind reads, and reports whether the event loop must be woken. The
// caller holds no lock.
func (c *Conn) submitBehindReads() bool {
	c.s.state.RLock()
	defer c.s.state.RUnlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage >= flushing {
		return false
	}
	c.measureAndEncode()
	c.countQueue()
	return c.submit()
}

// growthDiscount is by how much possible growth counts less than bytes that exist. Even if all of it comes true, the replies stay far
// below outBytesMax.
const growthDiscount = 16

// replyLength returns about how long the reply to a queued request will be. The state is locked, and mu is held.
func (c *Conn) replyLength(r *pipeline.Request) int {
	q := query{op: r.Op, body: r.Body}
	isRead := q.op.Class() == wire.ClassRead
	if q.op == wire.OpLinearizable {
		isRead = q.unwrap()
	}
	if !isRead || r.Code != wire.OK {
		return wire.ReplyHeaderBytes
	}
	length := wire.ReplyHeaderBytes + c.s.state.Current().Tree.ReplyLength(q.op, q.body, c.who.Reader(), pipeline.BetweenBytesMax)
	return length + c.possibleGrowth(q.op)/growthDiscount
}

// possibleGrowth returns how much the client's own writes in flight may add to a reply. mu is held.
func (c *Conn) possibleGrowth(op wire.OpCode) int {
	switch op {
	case wire.OpExists:
		return 0
	case wire.OpGetData:
		return min(c.window.LongBytes(), wire.FrameBytesMax) // a value comes from one write, and short ones cannot fill the output
	default:
		return c.window.Bytes()
	}
}
