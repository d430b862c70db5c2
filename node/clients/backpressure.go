package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/input"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A server under load refuses no request, unless a setting asks for that. It stops reading from the connection, so that
// further requests wait in the client. Each such pause has one reason, and package flowcontrol has the table of
// reasons. Every pause begins and ends through the functions of this file. A request is checked against the limits in
// this order:
//
//	Question                                 Asked by         Reasons                                       Owner of the limit
//	is there memory to receive it?           largeFramePauseReason    FrameMemory                                   input, with a budget
//	                                                          FrameBehindQueue, FrameOfStalledReader        flow
//	does the server accept requests?         overloadPauseReason   LoopStalled                                   lease
//	                                                          NoLeader                                      serving
//	                                                          WritesInFlight                                admission
//	has the connection too much unanswered?  backlogPauseReason    FullQueue                                     flow, admission
//	                                                          UnreadOutput                                  flow, Options.StepBytes
//	may this request begin now?              requestPauseReason  WriteWindow                                   window
//	                                                          WatchPermit                                     Service.renewals, a budget
//	                                                          Slowed                                        slowdown
//	may its reply be encoded now?            read (read.go)   ReplyPermit                                     output, with a budget
//
// The other reasons concern the beginning of a connection (handshake.go), its end (closing.go), and backups (copy.go).
// After every pause, the next step checks the limits again, so a needless wake-up is harmless.
//
// Costly work needs a permit; see package budget. If a read that is queued behind a write needs a permit, the
// connection does not pause; see answerDeferred.

// queueBytesMax limits the bytes of a client's queued requests.
const queueBytesMax = 4 << 20

// pause ends the current call of Conn.Step, and parks the connection. mu is held.
func (c *Conn) pause(reason flowcontrol.Reason) worker.State {
	c.flow.Pause(reason)
	c.parked = true
	if reason.Rule().Timed {
		c.wakeAt = c.pauseDeadline(reason)
	}
	return worker.Parked
}

// pauseDeadline returns when a pause for a timed reason ends at the latest. mu is held.
func (c *Conn) pauseDeadline(reason flowcontrol.Reason) time.Duration {
	switch reason {
	case flowcontrol.LoopStalled:
		// The deadline also covers a race: if the loop token (see package lease) expires just as the event loop renews
		// it, the loop wakes no connection.
		return c.s.host.Now() + c.s.loopToken.GracePeriod()
	case flowcontrol.Slowed:
		return c.pace.RetryAt()
	case flowcontrol.NextRecord:
		return c.in.LastArrival() + tailWaitMax
	case flowcontrol.UnreadOutput:
		return time.Duration(c.flow.SlowReaderDeadline())
	default:
		return c.s.host.Now() + flowcontrol.ReaderTimeout
	}
}

// endPause is called at the beginning of the step after a pause.
func (c *Conn) endPause() {
	c.parked = false
	c.wakeAt = 0
	c.mu.Lock()
	c.flow.Resume()
	c.mu.Unlock()
}

// wakeIfAwaitingLocked continues the connection if this event ends its pause. mu is held.
func (c *Conn) wakeIfAwaitingLocked(event flowcontrol.Event) {
	if c.flow.ClaimWakeup(event) {
		c.socket.Wake()
	}
}

// wakeIfAwaiting is wake for a caller that does not hold mu.
func (c *Conn) wakeIfAwaiting(event flowcontrol.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wakeIfAwaitingLocked(event)
}

// resumeIfBacklogShrank continues the connection if its backlog has shrunk enough. mu is held.
func (c *Conn) resumeIfBacklogShrank() {
	if c.flow.AwaitsProgress() && c.flow.BelowLowWater(c.backlog()) {
		c.wakeIfAwaitingLocked(flowcontrol.Progress)
	}
}

// PauseReason returns why the connection is parked.
func (c *Conn) PauseReason() flowcontrol.Reason {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.flow.PauseReason()
}

// pauseIfNewSessionThrottled pauses a client that asks for a new session if an operator has limited its rate, and reports whether
// it did.
func (c *Conn) pauseIfNewSessionThrottled() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	wanted := c.attempt.RequestedSession()
	if wanted.ID != 0 {
		c.pace.ExemptReconnectRequests()
		return false
	}
	if c.attempt.Submitted() || c.terms.established || c.stage >= flushing {
		return false
	}
	slowed := c.pace.DelaysNewSession(wanted.TimeoutMs)
	if slowed {
		c.pause(flowcontrol.Slowed)
	}
	return slowed
}

// largeFramePauseReason returns why the rest of a long frame cannot be received yet. If it returns None, the memory for the
// whole frame is reserved. mu is held.
func (c *Conn) largeFramePauseReason() flowcontrol.Reason {
	if !c.frame.HasClaim() {
		b := c.s.frames.Unauthenticated
		if c.terms.established && c.client.HasRequiredLogins() {
			b = c.s.frames.Admitted
		}
		if reason := c.flow.ReasonToPauseLongFrame(c.observeBacklog(), b.HalfFull() || b.Contended()); reason != flowcontrol.None {
			return reason
		}
		slowed := c.phase == inSession && c.pace.DelaysLongFrame(c.terms.timeoutMs)
		if slowed {
			return flowcontrol.Slowed
		}
		c.frame.ClaimMemory(b, c.in.FrameLength(), c.socket.Wake)
	}
	if !c.frame.MemoryGranted() {
		return flowcontrol.FrameMemory
	}
	return flowcontrol.None
}

// overloadPauseReason returns why the server cannot accept this request, which is the first of a step. If it returns None
// for a long write, the write's bytes already count as in flight. mu is held.
func (c *Conn) overloadPauseReason(payload []byte, tokenValid bool) flowcontrol.Reason {
	if !tokenValid {
		return flowcontrol.LoopStalled
	}
	if !c.s.serving.State().AcceptsRequests() { // rule silent-without-a-leader
		return flowcontrol.NoLeader
	}
	longBytes := 0
	if len(payload) > input.ShortBytes && !readsState(payload) {
		longBytes = len(payload)
	}
	ok, throttled := c.s.writes.AdmitOrWait(c.socket, c.queue.WritesInFlight() > 0, longBytes)
	if throttled {
		c.s.Counters.ThrottleWaits.Add(1)
	}
	if !ok {
		return flowcontrol.WritesInFlight
	}
	c.pending.counted += longBytes
	return flowcontrol.None
}

// backlogPauseReason returns why the connection must wait for its queued requests or unread replies to shrink, or None. mu
// is held.
func (c *Conn) backlogPauseReason() flowcontrol.Reason {
	queueHasSpace := !c.queued.CountsTowardLimit() && c.queue.Len() < c.s.opt.RequestsPerClient && c.queue.Bytes() < queueBytesMax
	if queueHasSpace && !c.outputFull() {
		// This is the usual case. Avoid building a Backlog for it, which would take up to 2 % of a request's time.
		return flowcontrol.None
	}
	return c.flow.ReasonToPause(c.observeBacklog())
}

// observeBacklog returns the backlog of a connection that has a further request waiting. It also tells flow control if
// the output is full. mu is held.
func (c *Conn) observeBacklog() flowcontrol.Backlog {
	b := c.backlog()
	if b.OutputFull {
		c.flow.NoteFullOutput(int64(c.s.host.Now()), b.AllQueuesFull)
	}
	return b
}

func (c *Conn) backlog() flowcontrol.Backlog {
	return flowcontrol.Backlog{
		Requests:       c.queue.Len(),
		RequestsMax:    c.s.opt.RequestsPerClient,
		Bytes:          c.queue.Bytes(),
		BytesMax:       queueBytesMax,
		LongQueue:      c.queued.CountsTowardLimit(),
		AllQueuesFull:  c.s.queues.Full(),
		OutputFull:     c.outputFull(),
		WindowHasSpace: c.window.BelowLowWater(),
	}
}

// requestPauseReason returns why a complete request cannot begin yet. mu is held.
func (c *Conn) requestPauseReason(request []byte) flowcontrol.Reason {
	switch pipeline.OpOf(request).Class() {
	case wire.ClassWrite:
		if c.window.Full() {
			return flowcontrol.WriteWindow
		}
	case wire.ClassWatch:
		_, replays := c.feed.ParseReplayRequest(pipeline.OpOf(request), request[wire.RequestHeaderBytes:], c.terms.timeoutMs)
		costly := replays || len(request) > c.s.thresholds.manyWatches
		if costly && c.canAnswerImmediately() && !c.stepPermits.Has(c.s.renewals) {
			c.stepPermits.Request(c.s.renewals, len(request))
			return flowcontrol.WatchPermit
		}
	default:
	}
	// Check this last, because the check itself counts the request against the rate limit of a slowdown.
	slowed := c.pace.DelaysRequest(request, c.frame.HasClaim(), c.terms.timeoutMs)
	if slowed {
		return flowcontrol.Slowed
	}
	return flowcontrol.None
}

// canAnswerImmediately reports whether the next request is answered in this step, unless it is a write or a sync. mu is held.
func (c *Conn) canAnswerImmediately() bool {
	return c.queue.Len() == 0 && c.stateLocked && !c.flow.MustOnlyEnqueue()
}

// maySubmitNextWrite reports whether the next write in the queue may be submitted now. mu is held.
func (c *Conn) maySubmitNextWrite() bool {
	return !c.flow.MustOnlyEnqueue() && !c.window.Full() && !c.reconfig.isWaiting() && c.queue.MaySubmitNextWrite(c.s.syncs.reached.Load())
}
