package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/flow"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A long reply is admitted before it is encoded: it needs a permit. While clients have too much unread output, only shared
// replies get one. So a full network makes reads wait, and only a client that reads nothing loses its connection.

// lookahead is what the server knows about a read before it answers it. It is valid while the state stays locked.
type lookahead struct {
	long   bool
	shared *sharedReply    // the body of the reply; nil if it must be encoded
	result tree.ReadResult // of the read, if its reply is shared
}

const (
	// usualNameBytes and longNameBytes are guesses for the length of a child's name. The first predicts whether a list is
	// long. The second is an upper guess, which decides whether it is worth looking in the cache.
	usualNameBytes = 64
	longNameBytes  = 2 << 10
)

// setLookahead sets c.lookahead for a read. That takes an additional lookup, so it finds nothing unless the server has had
// long replies lately. The state is locked, and mu is held.
func (c *Conn) setLookahead(op wire.OpCode, body []byte) {
	c.lookahead.long = false
	c.lookahead.shared = nil
	overLimit := c.s.replyMemoryIsLow()
	if !overLimit && !c.s.replies.inUse.Load() {
		return
	}
	if op == wire.OpLinearizable {
		var inner wire.LinearizableRequest
		r := wire.NewReader(body)
		if inner.Decode(&r); !r.OK() {
			return
		}
		op, body = inner.Op, inner.Body
	}
	if isShareable(op) {
		c.setShareableLookahead(op, body)
	} else {
		c.lookahead.long = canBeLong(op) && (overLimit || c.queue.answerBytes >= c.s.opt.LongBytes)
	}
	// A wrong guess usually costs a moment, but memory can be scarce for seconds. Some programs make all their reads as multiReads.
	if overLimit && c.lookahead.long && c.lookahead.shared == nil {
		c.lookahead.long = !c.s.state.Current().Tree.ReadFits(op, body, &c.reader, c.s.opt.LongBytes)
	}
}

// setShareableLookahead guesses the length of a reply from the Stat of its znode, and looks for it in the cache.
func (c *Conn) setShareableLookahead(op wire.OpCode, body []byte) {
	result := c.readStat(body)
	if result.Err != wire.OK {
		return
	}
	var stat wire.Stat
	r := wire.NewReader(c.stat[:])
	stat.Decode(&r)
	usualBytes, maxBytes := int64(stat.DataLength), int64(stat.DataLength)
	if op != wire.OpGetData {
		usualBytes = int64(stat.NumChildren) * usualNameBytes
		maxBytes = int64(stat.NumChildren) * longNameBytes
	}
	if maxBytes < int64(c.s.opt.LongBytes) {
		return
	}
	last := c.s.replies.find(op, result.Path)
	c.lookahead.long = last != nil || usualBytes >= int64(c.s.opt.LongBytes)
	if last == nil || last.body == nil || last.stat != c.stat || !c.accepts(len(last.body)) {
		return
	}
	if op != wire.OpGetData && result.Watch != tree.WatchNone {
		result.Watch = tree.WatchChild
	}
	c.lookahead.shared = last
	c.lookahead.result = result
}

// isShareable reports whether all clients that may read a znode get the same reply to op.
func isShareable(op wire.OpCode) bool {
	return op == wire.OpGetData || op == wire.OpGetChildren || op == wire.OpGetChildren2
}

// readStat treats the body of a shareable read as that of an exists, which needs the same permission. It sets c.stat, but no watch.
func (c *Conn) readStat(body []byte) tree.ReadResult {
	_, result := c.s.state.Current().Tree.Read(wire.OpExists, body, &c.reader, c.stat[:0])
	return result
}

// accepts reports whether a body of this length is within the client's limits.
func (c *Conn) accepts(bodyBytes int) bool {
	if limit := c.replyLimit(); limit > 0 && wire.ReplyHeaderBytes+bodyBytes > limit {
		return false
	}
	return bodyBytes <= c.reader.BytesMax()
}

// cacheReply passes the reply that began at start to the reply cache if it is long, so that other clients can share it.
func (c *Conn) cacheReply(op wire.OpCode, request []byte, start int) {
	body := c.out.buf[start+wire.FrameHeaderBytes+wire.ReplyHeaderBytes:]
	if len(body) < c.s.opt.LongBytes || !isShareable(op) {
		return
	}
	result := c.readStat(request)
	if result.Err == wire.OK && string(result.Path) != configPath { // not all clients get the same members
		c.s.replies.note(op, result.Path, &c.stat, body)
	}
}

// readMustWait returns why a read cannot be answered in this step, and requests the permit that it needs. The state is
// locked, and mu is held.
func (c *Conn) readMustWait(op wire.OpCode, body []byte) flow.Reason {
	c.setLookahead(op, body)
	if !c.lookahead.long {
		return c.shortReadMustWait()
	}
	awaitsReplyPermit := c.permit != nil && c.permit.from == &c.s.replyPermits // it began to wait before the reply became shared
	if c.lookahead.shared != nil && !awaitsReplyPermit {
		return c.acquire(&c.s.readPermits)
	}
	return c.acquire(&c.s.replyPermits)
}

// lacksReplyMemory reports whether the queued read in c.lookahead must wait. It then requests a permit, and the sender
// continues when that is granted. Queued reads need no permit otherwise, because only the event loop and the sender answer
// them. mu is held.
func (c *Conn) lacksReplyMemory() bool {
	if !c.lookahead.long {
		return c.queuedShortReadMustWait()
	}
	return c.lookahead.shared == nil && c.awaitReplyMemory()
}

// awaitReplyMemory requests a permit for a queued read if memory is low, and reports whether the read must wait for it. mu is held.
func (c *Conn) awaitReplyMemory() bool {
	if !c.s.replyMemoryIsLow() {
		return false
	}
	if c.out.permit == nil {
		c.out.permit = c.s.replyPermits.request(func() { c.s.sender.add(c) })
	}
	return !c.out.permit.granted.Load()
}

// replyMemoryIsLow reports whether long replies must wait. Replies may take half of the memory that events leave, because further
// events cannot wait. So the backlog of a slow watcher narrows their share, but never takes all of it.
func (s *Service) replyMemoryIsLow() bool {
	events := s.unreadEvents.Load()
	replies := s.unread.Load() - events
	return s.opt.UnreadBytesMax > 0 && replies > (s.opt.UnreadBytesMax-events)/2
}

// closeStalledReaders closes the connections whose unread output keeps the reads of others waiting, if their clients read nothing.
func (s *Service) closeStalledReaders(now time.Duration) {
	if !s.replyPermits.contended.Load() && !s.pipelinesWait() {
		return
	}
	for _, c := range s.directory.all() {
		if !s.replyMemoryIsLow() {
			return
		}
		memory := c.out.memory()
		if memory == 0 || c.observeReading(now) < stalledAfter {
			continue
		}
		s.Counters.SlowClosed.Add(1)
		s.refused("a client was disconnected, because it had stopped reading its replies while others waited for memory",
			refusal{client: c.remote, size: memory, metric: "slow_connections_closed"})
		c.abort()
	}
}

// readProgress changes whenever a client reads.
type readProgress struct {
	pieces      uint64 // that were passed to the socket
	undelivered int    // in the socket
}

// observeReading returns for how long the calls have seen the client read nothing.
func (c *Conn) observeReading(now time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	o := &c.out
	progress := readProgress{o.sendCount, c.undelivered() - o.len()}
	if progress != o.progress || len(o.unsent) == 0 {
		o.progress = progress
		o.progressAt = now
	}
	return now - o.progressAt
}
