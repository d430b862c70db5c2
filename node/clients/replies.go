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

// complete answers the write with this sequence number, which was applied as record z. The state is locked,
// and mu is held.
func (c *Conn) complete(sequence uint64, z zxid.Zxid, res *tree.Result) {
	if c.stage == closed {
		return
	}
	if !c.queue.Awaits(sequence) {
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
	c.s.writes.Leave(1, r.InFlight)
	c.window.Complete(int(r.BodyBytes), c.s.batch.time(c.s.host), z)
	code := res.Err
	if r.Forbidden != nil { // an access rule in dry-run mode has objected to the write
		c.client.Resolve(r.Forbidden, code == wire.ErrNodeExists)
	}
	if code == wire.ErrSessionMoved || code == wire.ErrSessionExpired {
		c.closeWhenSent()
		return
	}
	c.delivery.NoteReply(r.At)
	c.out.ExpectWrites(1 + c.queue.Writes())
	reply := c.out.Begin(wire.ReplyHeader{Xid: r.Xid, Zxid: int64(z), Err: code})
	if code == wire.OK {
		reply.Set(res.AppendReply(reply.Buffer(), r.Op))
		if r.Op == wire.OpReconfig {
			c.dialect.ShowMemberList(reply)
		}
		c.dialect.LimitWriteReply(&r, reply)
	} else {
		c.dialect.CompleteRefusal(&r, reply, code)
	}
	took := c.countReply(&r, z, reply.End(), c.s.batch.time(c.s.host))
	c.s.batch.writes.Add(took)
	if r.Op == wire.OpCloseSession {
		c.closeWhenSent() // requests after it are not answered
	}
	c.advance()
}

// answerable reports whether the first request in the queue can be answered now. mu is held.
func (c *Conn) answerable(r *pipeline.Request) bool {
	if r.Kind == pipeline.AfterReadIndex {
		return r.Round <= c.s.syncs.reached.Load()
	}
	return r.Kind == pipeline.AfterEarlier
}

// advance answers requests from the front of the queue until one must wait. Requests that precede a submitted write
// must be answered now, before the write is applied. If no write is in flight, advance may stop early, and a sender
// continues once the client has read the earlier replies. The state is locked, and mu is held.
func (c *Conn) advance() {
	c.flow.Defer(false)
	c.resetCost()
	if c.stage < flushing {
		c.encodeNext() // the first request may be a write that has waited for a stalled reader
	}
	for c.queue.Len() > 0 && c.stage < flushing {
		r := c.queue.First()
		if !c.answerable(r) {
			break
		}
		if c.queue.Writes() == 0 && (c.outputFull() || c.cost >= stepCostMax) {
			c.flow.Defer(true)
			break
		}
		if answered := c.execute(r, &c.queueTurns); !answered {
			c.flow.Defer(c.stage < flushing)
			break // the read stays in the queue, so later writes are not answered either
		}
		c.s.large.Release(&r.Large)
		if c.stage == closed {
			return // the queue was dropped
		}
		c.queue.Pop()
		c.encodeNext()
	}
	if c.queue.NeedsLength() && c.stage < flushing {
		c.measureAndEncode()
	}
	submitted := c.submit()
	if submitted {
		c.s.loop.Wake(false)
	}
	c.countQueue()
	c.noteProgress()
}

// execute answers a request after all earlier ones have been answered. It returns false if it has written no reply.
// That happens if the request must wait for a turn at the budget for long replies, or if the connection is closed
// instead. The state is locked, and mu is held.
func (c *Conn) execute(r *pipeline.Request, turns *budget.Turns) (answered bool) {
	if f := r.Forbidden; f != nil {
		exists := c.client.Resolve(f, f.MayExist() && c.s.exists(pipeline.PathOf(r.Op, r.Body)))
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
	if pipeline.IsLogin(r.Op) || closesConnection(r.Code) {
		header.Zxid = 0
	}
	switch {
	case r.Code == wire.OK && (r.Op.Class() == wire.ClassRead || r.Op == wire.OpLinearizable):
		return c.read(r, header, turns)
	case r.Code == wire.OK && r.Op.Class() == wire.ClassWatch:
		return c.watchRequest(r, header)
	}
	reply := c.out.Begin(header)
	c.appendBody(r, reply)
	c.finishReply(r, reply.End())
	switch {
	case closesConnection(r.Code) || unknownOp:
		c.closeWhenSent()
	case r.Op == wire.OpCloseSession && r.Code == wire.OK:
		c.s.locals.Remove(c.client.Session())
		c.closeWhenSent()
	}
	return true
}

// appendBody completes the reply to a request that does not read the state.
func (c *Conn) appendBody(r *pipeline.Request, reply output.Reply) {
	switch {
	case r.Op == wire.OpSASL && (r.Code == wire.OK || closesConnection(r.Code)):
		reply.Set(append(reply.Buffer(), r.Body...))
	case r.Code != wire.OK:
		c.dialect.CompleteRefusal(r, reply, r.Code)
	case r.Op == wire.OpCopy:
		reply.Set(append(reply.Buffer(), r.Body...))
	case r.Op == wire.OpSync:
		appendSync(r.Body, reply)
	case r.Op == wire.OpWhoAmI:
		reply.Set((&wire.WhoAmIResponse{Clients: c.client.Users()}).Append(reply.Buffer()))
	case r.Op == wire.OpSetReplyLimit:
		c.dialect.SetReplyLimit(r.Body, reply)
	}
}

// appendSync completes the reply to a sync, which echoes the request's path even if that is invalid.
func appendSync(request []byte, reply output.Reply) {
	var p wire.PathRequest
	body := wire.NewReader(request)
	p.Decode(&body)
	if !body.OK() {
		reply.Fail(body.Code())
		return
	}
	reply.Set(p.Append(reply.Buffer()))
}

// finishReply updates the step's cost and the statistics after a reply of size bytes to a request that needed no
// transaction.
func (c *Conn) finishReply(r *pipeline.Request, size int) {
	c.cost += 1 + size>>10 // copying a KiB takes about as long as visiting a znode
	took := c.countReply(r, c.s.state.Current().Zxid, size, c.replyTime(c.s.host))
	c.stats.ReadTook(took)
	c.checkOutput()
}

// countReply counts a reply of this many bytes, and returns how long its request took.
func (c *Conn) countReply(r *pipeline.Request, z zxid.Zxid, bytes int, now time.Duration) time.Duration {
	if !c.terms.zxidAdvanced {
		c.terms.zxidAdvanced = r.Op != wire.OpPing && !pipeline.IsLogin(r.Op) && !pipeline.IsRenewal(r.Op)
	}
	return c.stats.Reply(r, z, bytes, now)
}

// closesConnection reports whether the connection is closed after a reply with this code.
func closesConnection(code wire.ErrorCode) bool {
	return code == wire.ErrAuthFailed || code == wire.ErrSessionClosedRequireSASLAuth
}

// exists reports whether there is a znode at the path. The state is locked.
func (s *Service) exists(path []byte) bool {
	request := wire.PathWatchRequest{Path: path}
	_, res := s.state.Current().Tree.Read(wire.OpExists, request.Append(nil), &tree.Reader{Identities: identity.Super}, nil)
	return res.Err == wire.OK
}
