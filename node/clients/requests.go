package clients

import (
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/admission"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/wire"
)

// These are the limits for one step of a connection, which is one call of Conn.Step. A step holds the state's read
// lock, so the event loop must wait for it to end.
const (
	stepRequestsMax = 256
	stepCostMax     = 5_000 // in the units of tree.ReadResult.Cost; about a millisecond
	// DefaultStepBytes is about what a socket accepts at once. A larger buffer would be copied as it grows,
	// and clients that do not read large replies would cause a lot of garbage.
	DefaultStepBytes = 256 << 10
)

// serveBufferedRequests handles complete requests in the buffer, up to the limits of a step.
func (c *Conn) serveBufferedRequests() worker.State {
	payload, ok := c.dialect.PeekRequest(&c.in)
	if ok && payload == nil {
		return c.awaitRestOfFrame()
	}
	c.active.Store(true)
	if c.repeats && isBackupRequest(payload) && !c.prepareBackupReply(payload) {
		return c.pauseUntilNextApplied()
	}
	accepts, reads := c.admitRequestOrPause(payload)
	if !accepts {
		return worker.Parked
	}
	if reads {
		c.s.state.RLock()
	}
	c.mu.Lock()
	c.stateLocked = reads
	c.resetCost()
	syncsBefore := c.queue.PendingSyncs()
	next := c.handleRequests()
	asksForIndex := c.queue.PendingSyncs() > syncsBefore
	c.stateLocked = false
	submitted := c.submitWrites()
	needsLength := c.queue.NeedsReplyLength()
	c.updateQueueMemory()
	c.mu.Unlock()
	if reads {
		c.s.state.RUnlock()
	}
	if needsLength {
		submitted = c.submitWritesQueuedAfterReads() || submitted
	}
	if submitted {
		c.s.loop.Wake(true)
	} else if asksForIndex {
		// Do not run the loop on this goroutine, so that all syncs that arrive before it runs share one round of read
		// indexes.
		c.s.loop.Wake(false)
	}
	if next == worker.Input {
		return c.awaitRestOfFrame()
	}
	return next
}

// awaitRestOfFrame asks for the rest of a frame, or closes the connection if there is no memory for a large request.
func (c *Conn) awaitRestOfFrame() worker.State {
	if size := c.in.FrameLength() - wire.FrameHeaderBytes; c.s.large.IsLarge(size) {
		c.mu.Lock()
		fits := c.s.large.Reserve(&c.large, size, &c.client)
		c.mu.Unlock()
		if !fits {
			c.closeGracefully()
			return c.stopHandlingInput()
		}
	}
	return c.awaitInput()
}

// admitRequestOrPause reports whether this server accepts requests now, and whether the step reads the state. If the server accepts
// no requests, the connection is woken later.
func (c *Conn) admitRequestOrPause(payload []byte) (accepts, reads bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.delivery.OnClientInput(c.in.LastArrival())
	tokenValid := c.checkEventLoopLiveness()
	if c.stage >= flushing {
		return true, false // the connection is closing, and its step must run so that it can end
	}
	if reason := c.overloadPauseReason(payload, tokenValid); reason != flowcontrol.None {
		c.pause(reason)
		return false, false
	}
	return true, c.queue.Len() == 0 && readsState(payload) || c.needsParentCheck(payload)
}

// readsState reports whether a request needs the state's read lock. The caller need only check the first request of a
// step. If that request needs no lock, it is queued, and all later ones are queued behind it instead of being answered.
func readsState(payload []byte) bool {
	if len(payload) < wire.RequestHeaderBytes {
		return false
	}
	switch pipeline.OpOf(payload).Class() {
	case wire.ClassWrite, wire.ClassReconfig, wire.ClassSync:
		return false
	}
	return true
}

// handleRequests handles the requests in the buffer. mu is held.
func (c *Conn) handleRequests() worker.State {
	c.dialect.RaiseLimitIfClickHouse()
	for n := 0; n < stepRequestsMax && c.cost < stepCostMax; n++ {
		if c.stage >= flushing {
			return c.stopHandlingInput()
		}
		if reason := c.backlogPauseReason(); reason != flowcontrol.None {
			if c.frame.HasClaim() && c.outputFull() {
				c.frame.MarkWaitingForClient(c.s.host.Now())
			}
			return c.pause(reason)
		}
		payload, ok := c.dialect.PeekRequest(&c.in)
		if ok && payload == nil {
			return worker.Input
		}
		if n > 0 && c.s.writes.OverLimit() && !readsState(payload) {
			return worker.Again // begin a new step, because only the start of a step decides whether this write has to wait
		}
		if n > 0 && !c.stateLocked && c.needsParentCheck(payload) {
			return worker.Again // begin a new step, which locks the state
		}
		if !ok {
			c.dialect.LogInvalidFrame(c.in.Bytes(), true)
			return c.closeAfterBadRequest()
		}
		if len(payload) < wire.RequestHeaderBytes {
			return c.closeAfterBadRequest()
		}
		reserved := c.s.large.Reserve(&c.large, len(payload), &c.client)
		if !reserved {
			return c.closeAfterBadRequest()
		}
		if !c.repeats {
			// Only a slowdown delays a read. Asking for the reason would take 2 % of its time.
			if pipeline.OpOf(payload).Class() != wire.ClassRead || !c.pace.IsInactive() {
				if reason := c.requestPauseReason(payload); reason != flowcontrol.None {
					return c.pause(reason)
				}
			}
			if c.stage != leaving {
				c.stats.CountRequest(payload)
			}
		}
		c.repeats = !c.handleRequest(payload)
		if c.repeats && isBackupRequest(payload) {
			return worker.Again // begin a new step, which holds no lock yet
		}
		if c.repeats {
			return c.pause(flowcontrol.ReplyPermit)
		}
		c.in.Skip(c.in.FrameLength())
		c.s.large.Release(&c.large)
	}
	return worker.Again
}

// closeAfterBadRequest closes the connection after its pending output, because its next request cannot be handled. mu is held.
func (c *Conn) closeAfterBadRequest() worker.State {
	c.closeWhenSent()
	return c.stopHandlingInput()
}

// handleRequest handles one request. It returns false for a read that must wait for a permit of the budget for long replies,
// and for a request that needs the files. The caller must pass that request again later. mu is held.
func (c *Conn) handleRequest(payload []byte) (handled bool) {
	if c.stage == leaving {
		return true
	}
	op := pipeline.OpOf(payload)
	body := payload[wire.RequestHeaderBytes:]
	r := pipeline.Request{Xid: pipeline.XidOf(payload), Op: op, At: c.in.LastArrival()}
	r.Code = c.client.AuthorizeRequest(op, body)
	if r.Code == wire.OK && c.s.opt.Throttle.RefuseWait > 0 && c.waitedTooLong(op) {
		c.client.LogRefusal(clientlog.WaitedTooLong, clientlog.Details{})
		r.Code = wire.ErrThrottledOp
	}
	if r.Code != wire.OK {
		if op == wire.OpMulti {
			r.Multi, _ = c.checkMulti(body) // the reply to a malformed multi lists no steps
		}
		if r.Code == wire.ErrNotReadOnly && c.needsNewerDataFormat(op) {
			r.Code = wire.ErrUnimplemented
		}
		return c.answerOrEnqueue(&r)
	}
	switch op.Class() {
	case wire.ClassRead, wire.ClassWatch:
		r.Body = body
		return c.answerOrEnqueue(&r)
	case wire.ClassWrite, wire.ClassReconfig:
		c.handleWrite(&r, body)
	case wire.ClassSync:
		r.Kind = pipeline.AfterReadIndex
		r.Round = c.s.loop.ReadIndex()
		r.Body = slices.Clone(body)
		c.enqueue(&r)
		c.s.syncs.add(c)
	case wire.ClassConnection:
		if !c.repeats && isBackupRequest(payload) {
			return false
		}
		c.handleConnectionRequest(&r, body)
	case wire.ClassUnknown:
		r.Code = wire.ErrUnimplemented
		c.answerOrEnqueue(&r)
	}
	return true
}

// waitedTooLong reports whether a request has waited longer than Throttle.RefuseWait. A wait for a leader or for a slowdown does not
// count. mu is held.
func (c *Conn) waitedTooLong(op wire.OpCode) bool {
	slowed, changedAt := c.pace.Slowed()
	if slowed || admission.IsExemptFromThrottle(op) || op == wire.OpCopy { // slowdowns promise that no request fails, and a copy may ask to wait
		return false
	}
	since := max(c.in.LastArrival(), time.Duration(c.s.releasedAt.Load()), changedAt)
	return c.s.host.Now()-since > c.s.opt.Throttle.RefuseWait
}

// handleConnectionRequest handles a request that concerns only the connection. mu is held.
func (c *Conn) handleConnectionRequest(r *pipeline.Request, body []byte) {
	answered := true
	switch r.Op {
	case wire.OpPing:
		r.Xid = wire.XidPing
		if c.reconfig.isWaiting() {
			c.answerPingOutOfOrder(r)
			return
		}
	case wire.OpAuth:
		r.Code, answered = c.client.Authenticate(body)
	case wire.OpSASL:
		var token []byte
		token, r.Code, answered = c.client.HandleSASL(body)
		r.Body = (&wire.SASLToken{Token: token}).Append(nil)
	case wire.OpSetReplyLimit:
		r.Body = body
	case wire.OpCopy:
		c.takePreparedCopyReply(r)
	default: // whoAmI is answered later, in the order of the requests
	}
	if !answered {
		c.closeWhenSent()
		return
	}
	c.answerOrEnqueue(r)
}

// answerOrEnqueue answers r at once if no request is before it, and otherwise queues it. It returns false only for a
// read that must wait for a permit. mu is held.
func (c *Conn) answerOrEnqueue(r *pipeline.Request) (handled bool) {
	if c.canAnswerImmediately() {
		answered := c.answerRequest(r, &c.stepPermits)
		return answered || c.stage >= flushing
	}
	r.Body = slices.Clone(r.Body)
	r.Large, c.large = c.large, 0
	c.enqueue(r)
	return true
}

// enqueue queues r, which owns its body by now. mu is held.
func (c *Conn) enqueue(r *pipeline.Request) {
	c.queue.Push(r)
	c.encodeQueuedWrites()
	if c.canAnswerNow(c.queue.First()) {
		c.flow.SetDeferred(true)
	}
}
