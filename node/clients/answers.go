package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/internal/access"
	"github.com/zabkeeper/zabkeeper/node/internal/budget"
	"github.com/zabkeeper/zabkeeper/node/internal/output"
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
	if !c.expectsResult(sequence) {
		c.closeWhenSent() // queue and log disagree; the client must reconnect and check
		return
	}
	if res.Err == errNoAnswer {
		c.closeWhenSent() // the write stays in the queue, so later ones are not answered either
		return
	}
	r := *c.queue.first()
	c.queue.pop()
	c.releaseLarge(&r.large)
	c.s.admission.leave(1, r.size)
	c.window.Complete(int(r.bodyBytes), c.s.batchTime())
	code := res.Err
	if r.forbidden != nil { // on trial
		c.resolveForbidden(&r, code == wire.ErrNodeExists)
	}
	if code == wire.ErrSessionMoved || code == wire.ErrSessionExpired {
		c.closeWhenSent()
		return
	}
	c.delivery.noteAnswer(time.Duration(r.at))
	c.out.ExpectWrites(1 + c.queue.writes)
	reply := c.out.Begin(wire.ReplyHeader{Xid: r.xid, Zxid: int64(z), Err: code})
	if code == wire.OK {
		reply.Set(res.AppendReply(reply.Buffer(), r.op))
		if r.op == wire.OpReconfig {
			c.showMemberList(reply)
		}
		c.limitWriteReply(&r, reply)
	} else {
		c.completeRefusedMulti(&r, reply, code)
	}
	took := c.countReply(&r, z, reply.End(), c.s.batchTime())
	c.s.writes.Add(took)
	if r.op == wire.OpCloseSession {
		c.closeWhenSent() // requests after it are not answered
	}
	c.advance()
}

// expectsResult reports whether the first request in the queue is the submitted write with this sequence number.
// mu is held.
func (c *Conn) expectsResult(sequence uint64) bool {
	if c.queue.len() == 0 {
		return false
	}
	first := c.queue.first()
	return first.submitted && first.sequence == sequence
}

// answerable reports whether the first request in the queue can be answered now. mu is held.
func (c *Conn) answerable(r *request) bool {
	if r.kind == waitIndex {
		return r.round <= c.s.reachedRound.Load()
	}
	return r.kind == waitTurn
}

// advance answers requests from the front of the queue until one must wait. Requests before a submitted write
// must be answered now, before the write is applied. The others may be left to the sender until the client
// has read earlier replies. The state is locked, and mu is held.
func (c *Conn) advance() {
	c.flow.Defer(false)
	c.resetCost()
	if c.stage < draining {
		c.encodeNext() // the first request may be a write that has waited for a stalled reader
	}
	for c.queue.len() > 0 && c.stage < draining {
		r := c.queue.first()
		if !c.answerable(r) {
			break
		}
		if c.queue.writes == 0 && (c.outputFull() || c.cost >= stepCostMax) {
			c.flow.Defer(true)
			break
		}
		if answered := c.execute(r, &c.queueTurns); !answered {
			c.flow.Defer(c.stage < draining)
			break // the read stays in the queue, so later writes are not answered either
		}
		c.releaseLarge(&r.large)
		if c.stage == closed {
			return // the queue was dropped
		}
		c.queue.pop()
		c.encodeNext()
	}
	submitted := c.submit()
	if submitted {
		c.s.loop.Wake(false)
	}
	c.countQueue()
	c.noteProgress()
}

// execute answers a request whose earlier ones are answered, unless it must wait for a turn, or closes the connection instead. The
// state is locked, and mu is held.
func (c *Conn) execute(r *request, turns *budget.Turns) (answered bool) {
	if f := r.forbidden; f != nil {
		c.resolveForbidden(r, f.mayExist && c.s.exists(pathOf(r.op, r.body)))
	}
	z := c.s.state.Current().Zxid
	header := wire.ReplyHeader{Xid: r.xid, Zxid: int64(z), Err: r.code}
	// ZooKeeper has no zxid in the answer to an unknown operation, to a login, and to a client that it disconnects.
	unknownOp := r.code == wire.ErrUnimplemented && r.op.Class() == wire.ClassUnknown
	if unknownOp {
		header.Zxid = -1
	}
	if isLogin(r.op) || finalAnswer(r.code) {
		header.Zxid = 0
	}
	switch {
	case r.code == wire.OK && (r.op.Class() == wire.ClassRead || r.op == wire.OpLinearizable):
		return c.read(r, header, turns)
	case r.code == wire.OK && r.op.Class() == wire.ClassWatch:
		return c.watchRequest(r, header)
	}
	reply := c.out.Begin(header)
	c.appendBody(r, reply)
	c.finishReply(r, reply.End())
	switch {
	case finalAnswer(r.code) || unknownOp:
		c.closeWhenSent()
	case r.op == wire.OpCloseSession && r.code == wire.OK:
		c.s.locals.remove(c.reader.Session)
		c.closeWhenSent()
	}
	return true
}

// appendBody completes the reply to a request that does not read the state.
func (c *Conn) appendBody(r *request, reply output.Reply) {
	switch {
	case r.op == wire.OpSASL && (r.code == wire.OK || finalAnswer(r.code)):
		reply.Set(append(reply.Buffer(), r.body...))
	case r.code != wire.OK:
		c.completeRefusedMulti(r, reply, r.code)
	case r.op == wire.OpSync:
		appendSync(r.body, reply)
	case r.op == wire.OpWhoAmI:
		reply.Set((&wire.WhoAmIResponse{Clients: c.users()}).Append(reply.Buffer()))
	case r.op == wire.OpSetReplyLimit:
		c.setReplyLimit(r.body, reply)
	}
}

// appendSync returns the path of the request, valid or not.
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

// finishReply counts a complete reply of this many bytes to a request that was no transaction.
func (c *Conn) finishReply(r *request, size int) {
	c.cost += 1 + size>>10 // copying a KiB takes about as long as visiting a znode

	// The guess for the next reply is a maximum that slowly decays.
	c.queue.answerBytes = max(size, c.queue.answerBytes-c.queue.answerBytes/64)
	took := c.countReply(r, c.s.state.Current().Zxid, size, c.replyTime())
	c.unreported.latency.Add(took)
	c.checkOutput()
}

// watchRequest answers an operation on watches. Events that setWatches has found are sent before the reply.
//
// A client with many watches sends several setWatches. If the connection breaks between their replies, it must ask again from
// the same zxid, so these replies do not advance its zxid (rule events-before-zxids).
func (c *Conn) watchRequest(r *request, header wire.ReplyHeader) (answered bool) {
	if c.refuseRenewal(r) {
		return false
	}
	var scratch [64]byte
	state := c.s.state.Current()
	c.s.state.Watches.Lock()
	body, code := state.Tree.WatchRequest(state.Watches, tree.WatcherID(c.id), r.op, r.body, eventsTo{c}, scratch[:0])
	c.countWatches()
	if code == wire.OK {
		body = c.replayFor(r, body)
	}
	c.s.state.Watches.Unlock()
	header.Err = code
	if code == wire.OK && renewsWatches(r.op) && !c.zxidAdvanced {
		header.Zxid = min(header.Zxid, relativeZxid(r.body))
	}
	reply := c.out.Begin(header)
	if code == wire.OK {
		reply.Set(append(reply.Buffer(), body...))
	}
	c.countReply(r, zxid.Zxid(header.Zxid), reply.End(), c.s.host.Now())
	c.checkOutput()
	return true
}

func isLogin(op wire.OpCode) bool { return op == wire.OpAuth || op == wire.OpSASL }

func renewsWatches(op wire.OpCode) bool { return op == wire.OpSetWatches || op == wire.OpSetWatches2 }

// relativeZxid returns the last zxid that the sender of a well-formed setWatches has seen.
func relativeZxid(body []byte) int64 {
	r := wire.NewReader(body)
	return max(r.Long(), 0)
}

// advancesZxid reports whether clients take the zxid of the reply to op as the last one that they have seen.
func advancesZxid(op wire.OpCode) bool {
	return op != wire.OpPing && !isLogin(op) && !renewsWatches(op)
}

// eventsTo writes events to the output of a connection whose lock is held.
type eventsTo struct{ c *Conn }

func (e eventsTo) WatchEvent(_ tree.WatcherID, ev *tree.Event) { e.c.event(ev) }

// event adds a watch event to the output if the client may see it. mu is held.
func (c *Conn) event(ev *tree.Event) {
	if !c.mayStillReply() || !c.maySee(ev) {
		return
	}
	frame := ev.Frame()
	c.out.AddEvents(frame)
	sampled := c.shouldSample(len(frame))
	if sampled {
		c.sample([]byte(ev.Path), sample{bytes: uint32(len(frame))})
	}
	c.s.Counters.WatchBytes.Add(uint64(len(frame)))
	c.stats.traffic.Sent++
	c.stats.traffic.BytesSent += uint64(len(frame))
	c.checkOutput()
}

// maySee reports whether the client may learn of an event, live or replayed. mu is held.
func (c *Conn) maySee(ev *tree.Event) bool {
	if !ev.Readable(c.reader.Identities) {
		return false
	}
	allowed := c.guard().Allows([]byte(ev.Path), access.Read)
	c.reportEvents()
	return allowed
}

// mayStillReply reports whether a reply can follow the present output. Until then, the client must get its events, because the zxid
// of that reply would hide them from setWatches (rule events-before-zxids). mu is held.
func (c *Conn) mayStillReply() bool {
	if c.stage == draining {
		return c.queue.writes > 0
	}
	return c.stage != closed
}

// resetCost begins a series of replies. mu is held.
func (c *Conn) resetCost() {
	c.cost = 0
	c.clockValidUntilCost = 0
}

// clockCost is the work after which replyTime reads the clock again: some tens of microseconds.
const clockCost = 100

// replyTime returns when a read counts as answered. Short reads that leave together share one reading of the clock, which would
// otherwise take 2 % of their time. mu is held.
func (c *Conn) replyTime() time.Duration {
	if c.cost >= c.clockValidUntilCost {
		c.clockAt = c.s.host.Now()
		c.clockValidUntilCost = c.cost + clockCost
	}
	return c.clockAt
}

// countReply counts a reply of this many bytes and returns how long it took.
func (c *Conn) countReply(r *request, z zxid.Zxid, bytes int, at time.Duration) time.Duration {
	now := int64(at)
	took := time.Duration(now - r.at)
	c.stats.traffic.addReply(bytes, now)
	sampled := c.shouldSample(bytes)
	if sampled {
		c.sampleFrame(r.op, r.body, bytes, false)
	}
	if !c.zxidAdvanced {
		c.zxidAdvanced = advancesZxid(r.op)
	}
	c.stats.lastOp = r.op
	c.stats.lastZxid = z
	c.stats.lastLatency = took
	c.stats.lastResponse = now
	c.stats.latency.Add(took)
	return took
}
