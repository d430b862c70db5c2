package clients

import (
	"encoding/binary"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/flow"
	"github.com/zabkeeper/zabkeeper/node/worker"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Limits for one step of a connection, because the event loop must wait for the state while the step reads
// it.
const (
	stepRequestsMax = 256
	stepCostMax     = 5_000 // in the tree's units; about a millisecond
	// DefaultStepBytes is about what a socket accepts at once. A larger buffer would be copied as it grows,
	// and clients that do not read large replies would cause a lot of garbage.
	DefaultStepBytes = 256 << 10
)

// queueBytesMax limits the bytes of a client's queued requests.
const queueBytesMax = 4 << 20

// serve handles complete requests in the buffer, up to the limits of a step.
func (c *Conn) serve() worker.State {
	payload, ok := c.nextRequest()
	if ok && payload == nil {
		return c.receive()
	}
	c.active.Store(true)
	accepts, reads := c.prepare(payload)
	if !accepts {
		return worker.Parked
	}
	if reads {
		c.s.state.RLock()
	}
	c.mu.Lock()
	c.stateLocked = reads
	c.resetCost()
	syncsBefore := c.queue.allSyncs
	next := c.requests()
	asksForIndex := c.queue.allSyncs > syncsBefore
	c.stateLocked = false
	submitted := c.submit()
	c.countQueue()
	c.mu.Unlock()
	if reads {
		c.s.state.RUnlock()
	}
	if submitted {
		c.s.loop.Wake(true)
	} else if asksForIndex {
		c.s.loop.Wake(false) // the syncs that arrive until the loop runs share a round
	}
	if next == worker.Input {
		return c.receive()
	}
	return next
}

// receive asks for the rest of a frame, or closes the connection if there is no memory for a large request.
func (c *Conn) receive() worker.State {
	if size := c.in.need - wire.FrameHeaderBytes; size > c.s.opt.largeFrom() {
		c.mu.Lock()
		fits := c.reserveLarge(size)
		c.mu.Unlock()
		if !fits {
			c.closeGracefully()
			return c.endInput()
		}
	}
	return c.awaitInput()
}

// prepare reports whether this server accepts requests now, and whether the step reads the state. If it
// accepts none, the connection is woken later.
func (c *Conn) prepare(payload []byte) (accepts, reads bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checkDeliveryOnInput()
	tokenValid := c.checkLoopToken()
	if c.stage >= draining {
		return true, false // let it end
	}
	if reason := c.serverMustWait(payload, tokenValid); reason != flow.None {
		c.pause(reason)
		return false, false
	}
	return true, c.queue.len() == 0 && readsState(payload)
}

// opOf returns the operation of a request that has a complete header.
func opOf(payload []byte) wire.OpCode {
	return wire.OpCode(int32(binary.BigEndian.Uint32(payload[4:])))
}

// readsState reports whether a request reads the state. It is called for the first request of a step: if that
// one must wait, so must all that follow.
func readsState(payload []byte) bool {
	if len(payload) < wire.RequestHeaderBytes {
		return false
	}
	switch opOf(payload).Class() {
	case wire.ClassWrite, wire.ClassReconfig, wire.ClassSync:
		return false
	}
	return true
}

// requests handles the requests in the buffer. mu is held.
func (c *Conn) requests() worker.State {
	if c.reader.Keeper {
		c.frameBytesMax = max(c.frameBytesMax, keeperFrameBytesMax)
	}
	for n := 0; n < stepRequestsMax && c.cost < stepCostMax; n++ {
		if c.stage >= draining {
			return c.endInput()
		}
		if reason := c.backlogBlocks(); reason != flow.None {
			if c.frame.claim != nil && c.outputFull() {
				c.frame.silentSince = max(c.s.host.Now(), 1)
			}
			return c.pause(reason)
		}
		payload, ok := c.nextRequest()
		if ok && payload == nil {
			return worker.Input
		}
		if n > 0 && c.s.admission.overLimit.Load() && !readsState(payload) {
			return worker.Again // prepare decides about each write
		}
		if !ok {
			c.refuseFrame()
			return c.endRequests()
		}
		if len(payload) < wire.RequestHeaderBytes {
			return c.endRequests()
		}
		reserved := c.reserveLarge(len(payload))
		if !reserved {
			return c.endRequests()
		}
		if !c.repeatsRead {
			if reason := c.requestMustWait(payload); reason != flow.None {
				return c.pause(reason)
			}
			c.countRequest(payload)
		}
		c.repeatsRead = !c.request(payload)
		if c.repeatsRead {
			return c.pause(flow.ReplyTurn)
		}
		c.in.skip(c.in.need)
		c.releaseLarge(&c.large)
	}
	return worker.Again
}

// endRequests closes the connection after its pending output, because its next request cannot be handled. mu is held.
func (c *Conn) endRequests() worker.State {
	c.closeWhenSent()
	return c.endInput()
}

// countRequest adds a request to the statistics. mu is held.
func (c *Conn) countRequest(payload []byte) {
	if c.stage == leaving {
		return
	}
	op := opOf(payload)
	size := wire.FrameHeaderBytes + len(payload)
	c.stats.traffic.Received++
	c.stats.traffic.BytesReceived += uint64(size)
	sampled := c.shouldSample(requestWeight + size)
	if sampled {
		c.sampleFrame(op, payload[wire.RequestHeaderBytes:], size, true)
	}
	if op != wire.OpPing {
		c.stats.lastXid = int32(binary.BigEndian.Uint32(payload))
	}
}

// request handles one request, unless it is a read that must wait for a turn. mu is held.
func (c *Conn) request(payload []byte) (handled bool) {
	if c.stage == leaving {
		return true
	}
	op := opOf(payload)
	body := payload[wire.RequestHeaderBytes:]
	r := request{xid: int32(binary.BigEndian.Uint32(payload)), op: op, at: int64(c.in.at)}
	r.code = c.checkRequest(op)
	if r.code != wire.OK {
		c.refuseRequest(&r, body)
		return true
	}
	switch op.Class() {
	case wire.ClassRead, wire.ClassWatch:
		r.body = body
		r.mayBeLong = canBeLong(op)
		return c.answerOrEnqueue(&r)
	case wire.ClassWrite, wire.ClassReconfig:
		c.write(&r, body)
	case wire.ClassSync:
		r.kind = waitIndex
		r.round = c.s.loop.ReadIndex()
		r.body = slices.Clone(body)
		c.enqueue(&r)
		c.s.waitForIndex(c)
	case wire.ClassConnection:
		c.connectionRequest(&r, body)
	case wire.ClassUnknown:
		r.code = wire.ErrUnimplemented
		c.answerOrEnqueue(&r)
	}
	return true
}

// checkRequest returns the error with which a request is refused before its body is read, or wire.OK. It logs and counts a
// refusal. mu is held.
func (c *Conn) checkRequest(op wire.OpCode) wire.ErrorCode {
	if !c.admitted && !isLogin(op) {
		if refusal := c.requireAdmission(auth.UseTree); refusal != nil {
			return wire.ErrSessionClosedRequireSASLAuth
		}
	}
	if c.hidden {
		if refusal := c.refuseIfHidden(op); refusal != nil {
			return wire.ErrNoAuth
		}
	}
	throttled := c.waitedTooLong(op)
	if throttled {
		return wire.ErrThrottledOp
	}
	if c.readOnly && refusedReadOnly(op) {
		return wire.ErrNotReadOnly
	}
	return wire.OK
}

// canBeLong reports whether the reply to a read can grow with the tree.
func canBeLong(op wire.OpCode) bool {
	switch op {
	case wire.OpGetData, wire.OpExists, wire.OpGetACL:
		return false
	}
	return op.Class() == wire.ClassRead
}

// connectionRequest handles a request that concerns only the connection. mu is held.
func (c *Conn) connectionRequest(r *request, body []byte) {
	answered := true
	switch r.op {
	case wire.OpPing:
		r.xid = wire.XidPing
	case wire.OpAuth:
		r.code, answered = c.authenticate(body)
	case wire.OpSASL:
		var token []byte
		token, r.code, answered = c.login(body)
		r.body = (&wire.SASLToken{Token: token}).Append(nil)
	case wire.OpSetReplyLimit:
		r.body = body
	default: // whoAmI is answered in turn
	}
	if !answered {
		c.closeWhenSent()
		return
	}
	c.answerOrEnqueue(r)
}

// answerOrEnqueue answers r at once if nothing is before it, or queues it. Only a read that must wait for a turn is not handled.
// mu is held.
func (c *Conn) answerOrEnqueue(r *request) (handled bool) {
	if c.answersAtOnce() {
		answered := c.execute(r, &c.stepTurns)
		return answered || c.stage >= draining
	}
	r.body = slices.Clone(r.body)
	c.moveLarge(r)
	c.enqueue(r)
	return true
}

// enqueue queues r, which owns its body by now. mu is held.
func (c *Conn) enqueue(r *request) {
	c.queue.push(*r)
	c.encodeNext()
	if c.answerable(c.queue.first()) {
		c.flow.Defer(true)
	}
}
