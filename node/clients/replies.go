package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/budget"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/dialect"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// answerAppliedWrite answers the write with this sequence number, which was applied as record z. The state is locked,
// and mu is held.
func (c *Conn) answerAppliedWrite(sequence uint64, z zxid.Zxid, res *tree.Result) {
	if c.stage == closed {
		return
	}
	if !c.queue.IsHeadWrite(sequence) {
		// The queue does not expect the write that the log has applied, so the client must reconnect and check what has
		// happened.
		c.closeWhenSent()
		return
	}
	if res.Err == dialect.ErrNoReply {
		c.closeWhenSent() // the write stays in the queue, so later ones are not answered either
		return
	}
	r := *c.queue.First()
	c.queue.Pop()
	c.s.large.Release(&r.Large)
	c.s.writes.Release(1, r.InFlight)
	c.window.CompleteOldestWrite(int(r.BodyBytes), c.s.batch.cachedNow(c.s.host), z)
	code := res.Err
	if r.Forbidden != nil { // an access rule in dry-run mode has objected to the write
		c.client.ReportForbiddenWrite(r.Forbidden, code == wire.ErrNodeExists)
	}
	if code == wire.ErrSessionMoved || code == wire.ErrSessionExpired {
		c.closeWhenSent()
		return
	}
	c.delivery.NoteWriteReply(r.At)
	c.out.GrowForWriteReplies(1 + c.queue.WritesInFlight())
	reply := c.out.BeginReply(wire.ReplyHeader{Xid: r.Xid, Zxid: int64(z), Err: code})
	if code == wire.OK {
		reply.SetBuffer(res.AppendReply(reply.Buffer(), r.Op))
		if r.Op == wire.OpReconfig {
			c.dialect.RewriteConfigReply(reply)
		}
		c.dialect.ReplaceWriteReplyIfTooLong(&r, reply)
	} else {
		c.dialect.CompleteErrorReply(&r, reply, code)
	}
	took := c.countReply(&r, z, reply.End(), c.s.batch.cachedNow(c.s.host))
	c.s.batch.writes.Add(took)
	if r.Op == wire.OpCloseSession {
		c.closeWhenSent() // requests after it are not answered
	}
	c.answerQueuedRequests()
}

// canAnswerNow reports whether the first request in the queue can be answered now. mu is held.
func (c *Conn) canAnswerNow(r *pipeline.Request) bool {
	if r.Kind == pipeline.AfterReadIndex {
		return r.Round <= c.s.syncs.reached.Load()
	}
	return r.Kind == pipeline.AfterEarlier
}

// answerQueuedRequests answers requests from the front of the queue until one must wait. Requests that precede a submitted write
// must be answered now, before the write is applied. If no write is in flight, it may stop early, and a sender
// continues once the client has read the earlier replies. The state is locked, and mu is held.
func (c *Conn) answerQueuedRequests() {
	c.flow.SetDeferred(false)
	c.resetCost()
	if c.stage < flushing {
		c.encodeQueuedWrites() // the first request may be a write that has waited for a stalled reader
	}
	for c.queue.Len() > 0 && c.stage < flushing {
		r := c.queue.First()
		if !c.canAnswerNow(r) {
			break
		}
		if c.queue.WritesInFlight() == 0 && (c.outputFull() || c.cost >= stepCostMax) {
			c.flow.SetDeferred(true)
			break
		}
		if answered := c.answerRequest(r, &c.queuePermits); !answered {
			c.flow.SetDeferred(c.stage < flushing)
			break // the read stays in the queue, so later writes are not answered either
		}
		c.s.large.Release(&r.Large)
		if c.stage == closed {
			return // the queue was dropped
		}
		c.queue.Pop()
		c.encodeQueuedWrites()
	}
	if c.queue.NeedsReplyLength() && c.stage < flushing {
		c.releaseWritesBehindReads()
	}
	submitted := c.submitWrites()
	if submitted {
		c.s.loop.Wake(false)
	}
	c.updateQueueMemory()
	c.resumeIfBacklogShrank()
}

// answerRequest answers a request after all earlier ones have been answered. It returns false if it has written no reply.
// That happens if the request must wait for a permit of the budget for long replies, or if the connection is closed
// instead. The state is locked, and mu is held.
func (c *Conn) answerRequest(r *pipeline.Request, permits *budget.Permits) (answered bool) {
	if f := r.Forbidden; f != nil {
		exists := c.client.ReportForbiddenWrite(f, f.DependsOnExistence() && c.s.znodeExists(pipeline.PathOf(r.Op, r.Body)))
		if exists {
			r.Code = wire.ErrNodeExists
		}
	}
	z := c.s.state.Current().Zxid
	header := wire.ReplyHeader{Xid: r.Xid, Zxid: int64(z), Err: r.Code}
	// ZooKeeper sends no zxid in the reply to an unknown operation, to a login, or to a client that it disconnects.
	unknownOp := r.Code == wire.ErrUnimplemented && (r.Op.Class() == wire.ClassUnknown || r.Op.IsKeeperWrite())
	if unknownOp {
		header.Zxid = -1
	}
	if pipeline.IsLogin(r.Op) || isFatalAuthError(r.Code) {
		header.Zxid = 0
	}
	switch {
	case r.Code == wire.OK && (r.Op.Class() == wire.ClassRead || r.Op == wire.OpLinearizable):
		return c.answerRead(r, header, permits)
	case r.Code == wire.OK && r.Op.Class() == wire.ClassWatch:
		return c.handleWatchRequest(r, header)
	}
	if isFatalAuthError(r.Code) {
		c.noteRefusedLogin()
	}
	reply := c.out.BeginReply(header)
	c.appendReplyBody(r, reply)
	c.recordReadReply(r, reply.End())
	switch {
	case isFatalAuthError(r.Code) || unknownOp:
		c.closeWhenSent()
	case r.Op == wire.OpCloseSession && r.Code == wire.OK:
		c.s.locals.Remove(c.client.Session())
		c.closeWhenSent()
	}
	return true
}

// appendReplyBody completes the reply to a request that does not read the state.
func (c *Conn) appendReplyBody(r *pipeline.Request, reply output.Reply) {
	switch {
	case r.Op == wire.OpSASL && (r.Code == wire.OK || isFatalAuthError(r.Code)):
		reply.SetBuffer(append(reply.Buffer(), r.Body...))
	case r.Code != wire.OK:
		c.dialect.CompleteErrorReply(r, reply, r.Code)
	case r.Op == wire.OpCopy:
		reply.SetBuffer(append(reply.Buffer(), r.Body...))
	case r.Op == wire.OpSync:
		appendSyncReply(r.Body, reply)
	case r.Op == wire.OpWhoAmI:
		reply.SetBuffer((&wire.WhoAmIResponse{Clients: c.client.RedactedIdentities()}).Append(reply.Buffer()))
	case r.Op == wire.OpSetReplyLimit:
		c.dialect.HandleSetReplyLimit(r.Body, reply)
	}
}

// appendSyncReply completes the reply to a sync, which echoes the request's path even if that is invalid.
func appendSyncReply(request []byte, reply output.Reply) {
	var p wire.PathRequest
	body := wire.NewReader(request)
	p.Decode(&body)
	if !body.OK() {
		reply.Fail(body.Code())
		return
	}
	reply.SetBuffer(p.Append(reply.Buffer()))
}

// recordReadReply updates the step's cost and the statistics after a reply of size bytes to a request that needed no
// transaction.
func (c *Conn) recordReadReply(r *pipeline.Request, size int) {
	c.cost += 1 + size>>10 // copying a KiB takes about as long as visiting a znode
	took := c.countReply(r, c.s.state.Current().Zxid, size, c.coarseNow(c.s.host))
	c.stats.ObserveReadLatency(r.Op, took)
	c.enforceOutputLimit()
}

// countReply counts a reply of this many bytes, and returns how long its request took.
func (c *Conn) countReply(r *pipeline.Request, z zxid.Zxid, bytes int, now time.Duration) time.Duration {
	if !c.terms.zxidAdvanced {
		c.terms.zxidAdvanced = r.Op != wire.OpPing && !pipeline.IsLogin(r.Op) && !pipeline.IsSetWatches(r.Op)
	}
	return c.stats.CountReply(r, z, bytes, now)
}

// isFatalAuthError reports whether the connection is closed after a reply with this code.
func isFatalAuthError(code wire.ErrorCode) bool {
	return code == wire.ErrAuthFailed || code == wire.ErrSessionClosedRequireSASLAuth
}

// znodeExists reports whether there is a znode at the path. The state is locked.
func (s *Service) znodeExists(path []byte) bool {
	request := wire.PathWatchRequest{Path: path}
	_, res := s.state.Current().Tree.Read(wire.OpExists, request.Append(nil), &tree.Reader{Identities: identity.Super}, nil)
	return res.Err == wire.OK
}
