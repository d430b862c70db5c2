package clients

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A read that lies between two writes in flight must be answered before the second write is applied. It cannot wait for
// memory, or for the client to read earlier replies. So before the connection submits the second write, it looks up how
// long the replies to those reads will be, and holds the write back if they are too long. A read that no write follows
// needs no lookup.

// releaseWritesBehindReads looks up the reply lengths that must be known before the next writes can be submitted, and encodes
// each write that may then be submitted. The state is locked, and mu is held.
func (c *Conn) releaseWritesBehindReads() {
	for c.queue.NeedsReplyLength() {
		length := c.estimateReplyLength(c.queue.FirstWithUnknownReplyLength())
		c.cost += 1 + length>>10
		c.queue.SetReplyLength(length)
		c.encodeQueuedWrites()
	}
}

// submitWritesQueuedAfterReads submits the writes that Conn.Step has queued behind reads, and reports whether the event loop must
// be woken. The caller holds no lock.
func (c *Conn) submitWritesQueuedAfterReads() bool {
	c.s.state.RLock()
	defer c.s.state.RUnlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage >= flushing {
		return false
	}
	c.releaseWritesBehindReads()
	c.updateQueueMemory()
	return c.submitWrites()
}

// growthDiscount divides the bytes that writes in flight might add to a reply, so that they count less than bytes that
// already exist. Even if every reply grows as much as it can, the replies stay far below outBytesMax.
const growthDiscount = 16

// estimateReplyLength returns about how long the reply to a queued request will be. The state is locked, and mu is held.
func (c *Conn) estimateReplyLength(r *pipeline.Request) int {
	q := pendingRead{op: r.Op, body: r.Body}
	isRead := q.op.Class() == wire.ClassRead
	if q.op == wire.OpLinearizable {
		isRead = q.unwrapLinearizable()
	}
	if !isRead || r.Code != wire.OK {
		return wire.ReplyHeaderBytes
	}
	length := wire.ReplyHeaderBytes + c.s.state.Current().Tree.ReplyLength(q.op, q.body, c.client.TreeReader(), pipeline.BetweenBytesMax)
	return length + c.maxReplyGrowthFromOwnWrites(q.op)/growthDiscount
}

// maxReplyGrowthFromOwnWrites returns how much the client's own writes in flight may add to a reply. mu is held.
func (c *Conn) maxReplyGrowthFromOwnWrites(op wire.OpCode) int {
	switch op {
	case wire.OpExists:
		return 0
	case wire.OpGetData:
		// A znode's data comes from a single write, so it cannot exceed one frame. Short writes are ignored, because
		// their data cannot fill the output.
		return min(c.window.LargeWriteBytes(), wire.FrameBytesMax)
	default:
		return c.window.Bytes()
	}
}
