package clients

import (
	"math"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/budget"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/dialect"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/replycache"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// How a read is answered:
//
//  1. It waits for the connection's earlier requests (see answerOrEnqueue), and for the client to read their replies (outputFull).
//  2. It is attempted with a size limit that fits only a short reply. Nearly all reads end here.
//  3. A long reply takes CPU time and memory, so it needs a permit from the budget for replies (see package
//     budget). Many short replies in a row need one too, if the server has very many clients or is short of memory. The
//     partial reply is withdrawn, and the read begins again when it has the permit.
//  4. With the permit, the read reuses the reply that other readers of the znode have got, or else encodes its own.
//
// The exception is a read between two writes in flight. It never waits for a permit, because the second write could
// change its result in the meantime (between_writes.go).

// answerRead answers a read, unless it must wait for a permit or closes the connection. The state is locked, and mu is held.
func (c *Conn) answerRead(r *pipeline.Request, header wire.ReplyHeader, permits *budget.Permits) (answered bool) {
	short := c.s.thresholds.longReply
	allowed := c.replyBytesAllowed(permits)
	if allowed == 0 {
		c.awaitReplyPermit(permits, short)
		return false
	}
	q := pendingRead{op: r.Op, body: r.Body, reply: c.out.BeginReply(header)}
	if q.op == wire.OpLinearizable && !q.unwrapLinearizable() {
		q.reply.Fail(wire.ErrMarshalling)
		c.recordReadReply(r, q.reply.End())
		return true
	}
	c.client.RefreshAccessGuard()
	bytesMax, known := short, c.longReplyBytes
	c.longReplyBytes = 0
	if allowed > short {
		bytesMax = c.firstReadSizeLimit(q.op, known, allowed)
	}
	if needs := c.tryRead(&q, bytesMax); needs > 0 {
		needs = max(needs, known)
		claim, ready := c.readLongReply(&q, needs, allowed)
		if !ready {
			c.longReplyBytes = needs
			q.reply.Discard()
			c.awaitReplyPermit(permits, claim)
			return false
		}
	}
	c.client.LogRefusedRead(q.op)
	size, answered := c.finishRead(r, &q)
	if !answered {
		return false
	}
	if permits.Has(c.s.unread.Budget()) {
		c.out.ChargeTo(permits.Spend(size), size)
	}
	c.recordReadReply(r, size)
	return true
}

// firstReadSizeLimit returns the size limit for the first attempt at a read that may have a long reply. It chooses the
// limit so that no work is done twice: a reply that may be in the cache is not encoded.
func (c *Conn) firstReadSizeLimit(op wire.OpCode, knownBytes, allowed int) int {
	if !replycache.Shareable(op) {
		return allowed
	}
	if knownBytes > 0 {
		return 0 // the attempt only checks the permission, and finds the watch
	}
	return c.s.thresholds.longReply
}

// pendingRead is a read that is being answered.
type pendingRead struct {
	op     wire.OpCode
	body   []byte
	reply  output.Reply
	result tree.ReadResult
	shared *replycache.Reply // the cached body of the reply; nil if the body is in the field 'reply'
}

// unwrapLinearizable replaces a linearizable read by the read inside it, and reports whether that is well formed.
func (q *pendingRead) unwrapLinearizable() bool {
	var inner wire.LinearizableRequest
	r := wire.NewReader(q.body)
	inner.Decode(&r)
	q.op, q.body = inner.Op, inner.Body
	return r.OK() && inner.Op.Class() == wire.ClassRead
}

// replyBytesAllowed returns how long the next reply may be. It returns 0 if even a short reply must wait for a permit.
func (c *Conn) replyBytesAllowed(permits *budget.Permits) int {
	limits, memory := &c.s.thresholds, c.s.unread.Budget()
	if c.queue.WritesInFlight() > 0 {
		return math.MaxInt
	}
	if permits.Has(memory) {
		if bytes := permits.BytesAllowed(limits.longReply); bytes > 0 {
			return bytes
		}
	}
	if c.out.ReplyBytes() >= limits.freeReplies && (c.s.hasManyConns() || memory.HalfFull()) {
		return 0
	}
	return limits.longReply
}

// replyMemoryClaim is the claim of a read that waits for memory.
type replyMemoryClaim struct {
	claim *budget.Claim // nil if no read waits
	bytes int           // the size of the reply alone, without earlier unread replies
}

// awaitReplyPermit asks for a permit to encode a reply of this many bytes. For a reply from the cache, the size is 0 and no
// memory is claimed. For any other reply, the claim also includes the replies that the client has not read yet, so that
// prompt readers overtake slow ones.
func (c *Conn) awaitReplyPermit(permits *budget.Permits, bytes int) {
	if bytes == 0 {
		permits.Request(c.s.unread.Budget(), 0)
		return
	}
	c.replyClaim = replyMemoryClaim{permits.Request(c.s.unread.Budget(), bytes+c.unreadBytes()), bytes}
}

// shrinkReplyClaim lowers the claim of a waiting read once the client has read earlier replies, so that it overtakes
// clients that have not. The socket does not signal when the client reads, so SweepTimeouts calls this too. mu is held.
func (c *Conn) shrinkReplyClaim() {
	if r := &c.replyClaim; r.claim != nil && !r.claim.Shrink(r.bytes+c.unreadBytes()) {
		r.claim = nil
	}
}

func (c *Conn) unreadBytes() int { return c.out.ReplyBytes() + c.delivery.UndeliveredBytes() }

// tryRead appends the body of the reply, and returns 0. If the body would exceed bytesMax, tryRead instead returns the
// length that the body needs.
func (c *Conn) tryRead(q *pendingRead, bytesMax int) int {
	b, needs := c.s.state.Current().Tree.TryRead(q.op, q.body, c.client.TreeReader(), q.reply.Buffer(), bytesMax, &q.result)
	q.reply.SetBuffer(b)
	c.cost += q.result.Cost
	return needs
}

// readLongReply completes a read whose reply is known to be long: it takes the reply from the cache, or else encodes it. If
// the read must first wait for a permit, it returns false and the amount of memory to claim, which is 0 for a cached
// reply.
func (c *Conn) readLongReply(q *pendingRead, needs, allowed int) (claim int, ready bool) {
	key := c.cacheKey(q)
	if key != nil {
		if shared := c.s.replyCache.Find(key); shared != nil && c.dialect.AcceptsReplySize(len(shared.Body)) {
			q.shared = shared
			return 0, allowed > c.s.thresholds.longReply
		}
	}
	if needs <= allowed {
		needs = c.tryRead(q, allowed)
	}
	if needs > 0 {
		return min(needs, c.client.TreeReader().BytesMax()), false
	}
	if key != nil && q.result.Err == wire.OK {
		c.s.replyCache.StoreOnSecondRead(key, q.reply.Body())
	}
	return 0, true
}

// cacheKey returns the key of a reply in the cache, or nil if clients may get different replies. The first attempt at
// the read has already checked the client's permission.
func (c *Conn) cacheKey(q *pendingRead) *replycache.ReadKey {
	if !replycache.Shareable(q.op) || string(q.result.Path) == dialect.ConfigPath {
		return nil
	}
	key := &replycache.ReadKey{Op: q.op, Path: string(q.result.Path)}
	if _, exists := c.s.state.Current().Tree.Read(wire.OpExists, q.body, c.client.TreeReader(), key.Stat[:0]); exists.Err != wire.OK {
		return nil
	}
	return key
}

// finishRead applies the client's limits to a result, sets its watch, and completes the reply.
func (c *Conn) finishRead(r *pipeline.Request, q *pendingRead) (size int, answered bool) {
	res := &q.result
	bodyBytes := len(q.reply.Body())
	if q.shared != nil {
		bodyBytes = len(q.shared.Body)
	}
	if res.Err != wire.OK {
		if res.TooMuch && c.dialect.ReportOversizedRead(q.op, q.body, res.Path) {
			q.reply.Discard()
			c.closeWhenSent()
			return 0, false
		}
		// Do not return yet, because an 'exists' request sets its watch even if the znode is missing.
		c.dialect.FailReply(q.reply, res.Err)
	} else if c.dialect.HasReplyLimit() && c.dialect.FailReadReplyIfTooLong(r, q.reply) {
		return q.reply.End(), true
	} else if len(res.Path) > 0 {
		if string(res.Path) == dialect.ConfigPath {
			c.dialect.RewriteReplyIfConfigRead(q.op, q.body, q.reply, c.s.state.Current().Tree)
		}
		c.stats.CountReadBytes(res.Path, bodyBytes)
		c.dialect.WarnIfReplyNearLimit(q.op, res.Path, wire.ReplyHeaderBytes+bodyBytes)
	}

	if res.Watch != tree.WatchNone {
		if added := c.watcher.Add(res); !added {
			c.disconnectWhenUsageBelow(usage.Watches, c.s.watchLimit.LowWaterBytes())
			c.dialect.FailReply(q.reply, c.dialect.MemoryLimitErrorCode())
			return q.reply.End(), true
		}
	}
	if q.shared != nil {
		return q.reply.EndWithSharedBody(q.shared.Body, q.shared.Memory), true
	}
	return q.reply.End(), true
}
