package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/flow"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/node/worker"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// connectRequest is what a connection keeps of the client's connect request while it gets its session.
type connectRequest struct {
	session   uint64 // 0 for a new one
	timeoutMs int32
	password  [wire.PasswordBytes]byte

	// mode is the server's mode when the client was admitted. A local session is only created while that mode lasts.
	mode state.Mode

	// submitted is set once the transaction for the session is with the event loop. From then on the replicated session
	// table decides, and the connection only waits for the result.
	submitted bool
}

// connect handles the client's first request.
func (c *Conn) connect() worker.State {
	payload, ok := c.in.frame(c.frameBytesMax)
	if ok && payload == nil {
		return c.awaitInput()
	}
	c.isClient.Store(true) // before the mode is read, so that SetMode finds it
	if !ok {
		c.refuseFrame()
		return c.rejectConnection()
	}
	var req wire.ConnectRequest
	r := wire.NewReader(payload)
	req.Decode(&r)
	if !r.OK() {
		return c.rejectConnection()
	}

	mode := c.s.state.Mode()
	if mode == state.Closed && c.s.expectsLeader() {
		return c.awaitLeader()
	}
	if !c.modeAdmits(&req, mode) {
		if mode == state.Hidden {
			return c.forward()
		}
		return c.rejectConnection()
	}

	// The following checks count and log their refusals.
	if c.isAhead(zxid.Zxid(req.LastZxidSeen)) {
		return c.rejectConnection()
	}
	if !c.admitsSession(&req) {
		return c.rejectConnection()
	}
	if c.s.serving.Stopping() {
		return c.rejectConnection()
	}
	// The throttle comes last, so that only a client that gets its session uses up tokens.
	renewed := req.SessionID != 0
	gotTokens := c.takeTokens(renewed, c.s.newSessionsAreLocal(mode))
	if !gotTokens {
		return c.rejectConnection()
	}
	c.beginAttach(&req, mode)
	return worker.Again
}

// rejectConnection closes the connection without an answer, which makes a client try its next server.
func (c *Conn) rejectConnection() worker.State {
	c.closeGracefully()
	return c.endInput()
}

// modeAdmits reports whether a server in this mode serves the client that sent req.
func (c *Conn) modeAdmits(req *wire.ConnectRequest, mode state.Mode) bool {
	switch mode {
	case state.ReadWrite:
		return true
	case state.ReadOnly:
		return req.ReadOnly
	case state.Hidden, state.Mirrored:
		return c.seesMirror(req, mode)
	default:
		return false
	}
}

// beginAttach consumes the connect request of an admitted client.
func (c *Conn) beginAttach(req *wire.ConnectRequest, mode state.Mode) {
	c.in.skip(c.in.need)
	c.hasReadOnly = req.HasReadOnly
	c.command = req.Operator
	c.hidden = mode == state.Hidden
	c.connectRequest = &connectRequest{session: uint64(req.SessionID), timeoutMs: c.s.clampTimeout(req.TimeoutMs), mode: mode}
	if len(req.Password) == wire.PasswordBytes {
		copy(c.connectRequest.password[:], req.Password)
	}
	c.deadline.Store(0)
	timeout := time.Duration(c.connectRequest.timeoutMs) * time.Millisecond
	c.waitsUntil.Store(int64(c.s.host.Now() + min(leaderWaitMax, timeout/4)))
	c.phase = attaching
}

// awaitLeader lets a client wait for the next leader, because many clients pause for up to a second before they connect
// again.
func (c *Conn) awaitLeader() worker.State {
	c.deadline.Store(0)
	c.awaitsLeader.Store(true) // before the mode is read, so that SetMode finds it
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.stage >= draining:
		return c.endInput()
	case c.s.state.Mode() != state.Closed:
		return worker.Again
	}
	return c.pause(flow.AwaitingLeader)
}

// retryConnect wakes a client that waits in awaitLeader, so that its request is handled again.
func (c *Conn) retryConnect() {
	waited := c.awaitsLeader.Swap(false)
	if waited {
		c.notify(flow.LeaderFound)
	}
}

func (s *Service) clampTimeout(ms int32) int32 {
	return min(max(ms, s.opt.MinSessionMs), s.opt.MaxSessionMs)
}

// attach creates the session, or takes it over from an earlier connection. It is called again until that has
// succeeded or failed.
func (c *Conn) attach() worker.State {
	if c.sessionMustWait(c.connectRequest) {
		return worker.Parked
	}
	if !c.connectRequest.submitted && c.abandonedByClient() {
		c.abort()
		return c.endInput()
	}
	if !c.connectRequest.submitted {
		outcome := c.attachLocal(c.connectRequest)
		if outcome == localUnknown {
			c.submitSession(c.connectRequest)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.stage >= draining:
		return c.endInput()
	case c.attachAgain:
		c.attachAgain = false
		c.connectRequest.submitted = false
		return worker.Again
	case !c.connected:
		return c.pause(flow.AwaitingSession)
	}
	c.connectRequest = nil
	c.phase = inSession
	return worker.Again
}

// abandonedByClient reports whether a client has asked to continue its session here, and has then hung up. It may be
// using the session elsewhere by now, so its request must not be carried out (rule no-attach-for-a-client-that-left). A
// server that was frozen finds such requests when it wakes up.
func (c *Conn) abandonedByClient() bool {
	return c.connectRequest.session != 0 && c.hungUp()
}

// submitSession submits a transaction that creates a session, or attaches an existing one to this connection.
func (c *Conn) submitSession(req *connectRequest) {
	req.submitted = true
	c.lease.begin(c.s.host.Now(), req.timeoutMs)
	txn := tree.Transaction{Op: tree.OpAttachSession, Origin: c.s.opt.Server, Session: req.session}
	if req.session == 0 {
		txn.Op = tree.OpCreateSession
		c.s.host.Random(req.password[:])
	}
	txn.Body = tree.AppendSessionBody(nil, req.timeoutMs, req.password, c.id)
	c.mu.Lock()
	c.queue.sequence++
	txn.Request = tree.RequestNumber(c.id, c.queue.sequence)
	txn.Identities = c.reader.Identities
	c.s.loop.Submit(tree.AppendFramed(nil, &txn))
	c.mu.Unlock()
	c.s.loop.Wake(false) // many clients may connect at once; let the loop order them together
}

// onStaleAttach handles an attach that the leader has refused, because another attach of the same session was ordered first.
// Only the client knows which of the two it wants, so this one is repeated only while the client is sure to wait for it. mu
// is held.
func (c *Conn) onStaleAttach() {
	if c.mayHaveGivenUp(c.s.host.Now()) {
		c.closeWhenSent()
		return
	}
	c.attachAgain = true
	c.wake(flow.SessionDecided)
}

// onSessionResult handles the result of submitSession or of an upgrade. The state is locked, and mu is held.
func (c *Conn) onSessionResult(res *tree.Result) {
	if c.stage >= draining {
		return
	}
	if c.connected { // it is an upgrade, which the client does not see
		if res.Failed() {
			c.closeWhenSent() // the write that needed the upgrade fails, too
		}
		return
	}
	if res.Failed() {
		c.refuseSession()
		return
	}
	if c.lease.nearlyExpired(c.s.host.Now()) { // the transaction took so long that the session may be about to expire
		c.abortUnconfirmed()
		return
	}
	c.acceptSession(&res.Session)
}

// acceptSession sends the client its session. mu is held.
func (c *Conn) acceptSession(s *tree.Session) {
	c.session.Store(s.ID)
	c.reader.Session = s.ID
	c.timeoutMs = s.TimeoutMs
	c.password = s.Password
	c.connected = true
	c.active.Store(true) // report the session soon, because its lease has been running since the request
	c.s.logClient(c, "client connected")
	c.answerConnect(&wire.ConnectResponse{TimeoutMs: s.TimeoutMs, SessionID: int64(s.ID),
		Password: s.Password, ReadOnly: c.readOnly})
	c.wake(flow.SessionDecided)
}

// refuseSession answers the connect request with zeros, which means that the session has expired, and closes the connection.
// mu is held.
func (c *Conn) refuseSession() {
	c.answerConnect(&wire.ConnectResponse{})
	c.closeWhenSent()
}

func (c *Conn) answerConnect(answer *wire.ConnectResponse) {
	answer.HasReadOnly = c.hasReadOnly
	frame := wire.EndFrame(answer.Append(wire.BeginFrame(nil)), 0)
	c.out.Write(frame)
	c.stats.traffic.Received++
	c.stats.traffic.addReply(len(frame), int64(c.s.host.Now()))
}
