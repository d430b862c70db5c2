package clients

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/handshake"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/localsession"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// handleConnectRequest handles the client's first request.
func (c *Conn) handleConnectRequest() worker.State {
	payload, ok := c.in.PeekFrame(c.s.opt.FrameBytesMax)
	if ok && payload == nil {
		return c.awaitInput()
	}
	c.isClient.Store(true) // set the flag before reading the mode, so that SetMode cannot miss this client
	if !ok {
		c.dialect.LogInvalidFrame(c.in.Bytes(), false)
		return c.rejectConnection()
	}
	var req wire.ConnectRequest
	r := wire.NewReader(payload)
	req.Decode(&r)
	if !r.OK() {
		return c.rejectConnection()
	}
	mode := c.s.state.Mode()
	switch c.s.admitter.Decide(&req, &c.client, mode) {
	case handshake.TurnAway:
		return c.rejectConnection()
	case handshake.AwaitLeader:
		return c.awaitLeader()
	case handshake.Forward:
		return c.proxyToOtherCluster()
	case handshake.Accept:
	}
	c.parseSidecarOffer(r.Rest())
	c.in.Skip(c.in.FrameLength())
	c.client.SetConnectInfo(req.Operator, mode)
	c.deadline.Store(0)
	c.attempt.Begin(&req, min(max(req.TimeoutMs, c.s.opt.MinSessionMs), c.s.opt.MaxSessionMs), mode, c.s.host.Now())
	c.phase = attaching
	return worker.Again
}

// rejectConnection closes the connection without a reply, which makes a client try its next server.
func (c *Conn) rejectConnection() worker.State {
	c.closeGracefully()
	return c.stopHandlingInput()
}

// awaitLeader lets a client wait for the next leader.
func (c *Conn) awaitLeader() worker.State {
	c.deadline.Store(0)
	c.awaitsLeader.Store(true) // set the flag before reading the mode, so that SetMode cannot miss this client
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.stage >= flushing:
		return c.stopHandlingInput()
	case c.s.state.Mode() != state.Closed:
		return worker.Again
	}
	return c.pause(flowcontrol.AwaitingLeader)
}

// wakeIfAwaitingLeader wakes a client that waits in awaitLeader, so that its request is handled again.
func (c *Conn) wakeIfAwaitingLeader() {
	waited := c.awaitsLeader.Swap(false)
	if waited {
		c.wakeIfAwaiting(flowcontrol.LeaderFound)
	}
}

// createOrAttachSession creates the session, or takes it over from an earlier connection. It is called again until that has
// succeeded or failed.
func (c *Conn) createOrAttachSession() worker.State {
	if c.pauseIfNewSessionThrottled() {
		return worker.Parked
	}
	if !c.attempt.Submitted() {
		// A client that has hung up may be using its session elsewhere by now (rule no-attach-for-a-client-that-left).
		// A server whose process was frozen finds such stale connect requests when it continues.
		if c.attempt.RequestedSession().ID != 0 && c.delivery.HungUp() {
			c.abort()
			return c.stopHandlingInput()
		}
		if refused := c.refuseIfSidecarCannotResume(); refused {
			return c.stopHandlingInput()
		}
		c.attempt.KeepExistingTimeout(c.s.state)
		c.requestSession()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage >= flushing {
		return c.stopHandlingInput()
	}
	if again := c.attempt.ResetIfOvertaken(); again {
		return worker.Again
	}
	if !c.terms.established {
		return c.pause(flowcontrol.AwaitingSession)
	}
	c.phase = inSession
	return worker.Again
}

// requestSession looks for the client's session among the local sessions, or creates it there. If the session is a
// global one, it submits the transaction that creates or attaches it.
func (c *Conn) requestSession() {
	s := c.s
	wanted := localsession.Request{Session: c.attempt.RequestedSession(), Mode: c.attempt.Mode(), NewIsLocal: s.admitter.NewSessionsAreLocal(c.attempt.Mode())}
	mayMove := c.sidecar != nil && s.opt.ResultHistoryBytes > 0
	if mayMove && s.opt.LocalSessions.Upgrade && wanted.Mode != state.ReadOnly {
		// A sidecar can move only global sessions. This grants nothing new, because any client could get a global
		// session by creating an ephemeral znode.
		wanted.NewIsLocal = false
	}
	outcome, session := s.locals.Attach(c, wanted, c.socket.Wake)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch outcome {
	case localsession.Attached:
		c.terms.local = true
		c.answerConnect(&session)
	case localsession.Refused:
		c.answerConnect(&tree.Session{})
	case localsession.Elsewhere:
		c.closeWhenSent()
	case localsession.Unknown:
		c.lease.Begin(s.host.Now(), session.TimeoutMs)
		txn := c.attempt.SessionTransaction(c.id, s.host)
		txn.Origin = s.opt.Server
		txn.Request = tree.RequestNumber(c.id, c.queue.NextSequence())
		txn.Identities = c.client.TreeReader().Identities
		s.loop.Submit(tree.AppendFramed(nil, &txn))
		s.loop.Wake(false) // many clients may connect at once; let the loop order them together
	case localsession.Wait:
	}
}

// onStaleAttach handles the leader's refusal to attach the session to this connection, because it has ordered another
// connection's attach first. mu is held.
func (c *Conn) onStaleAttach() {
	if repeat := c.attempt.OnStaleAttach(c.s.host.Now()); repeat {
		c.wakeIfAwaitingLocked(flowcontrol.SessionDecided)
	} else {
		c.closeWhenSent()
	}
}

// onSessionResult handles the result of the transaction from requestSession, or of the upgrade of a local session to a
// global one. The state is locked, and mu is held.
func (c *Conn) onSessionResult(res *tree.Result) {
	switch {
	case c.stage >= flushing:
	case c.terms.established: // it is an upgrade, which the client does not see
		if res.Failed() {
			c.closeWhenSent() // the write that needed the upgrade fails, too
		}
	case res.Failed(), c.sidecar != nil && !c.sidecar.MayResumeSession(res.Session.ID):
		c.answerConnect(&tree.Session{})
	case c.lease.NearlyExpired(c.s.host.Now()): // the transaction took so long that the session may be about to expire
		c.abortOnExpiredLease()
	default:
		c.answerConnect(&res.Session)
	}
}

// answerConnect replies to the connect request with the session s. An empty s tells the client that its session has
// expired, and closes the connection. mu is held.
func (c *Conn) answerConnect(s *tree.Session) {
	frame := c.attempt.ConnectResponse(s, s.ID != 0 && c.client.ReadOnly())
	if c.sidecar != nil && s.ID != 0 && !c.terms.local {
		frame = c.sidecar.AppendResumeTerms(frame)
	}
	c.out.Write(frame)
	c.stats.CountConnect(len(frame), c.s.host.Now())
	if s.ID == 0 {
		c.closeWhenSent()
		return
	}
	if c.attempt.RequestedSession().ID == 0 {
		c.stats.CountNewSession()
	}
	c.session.Store(s.ID)
	c.client.TreeReader().Session = s.ID
	c.terms.timeoutMs = s.TimeoutMs
	c.terms.password = s.Password
	c.terms.established = true
	// Report the session to the leader soon, because its lease has been running since the request.
	c.active.Store(true)
	c.s.debugLogClient(c, "client connected")
	c.wakeIfAwaitingLocked(flowcontrol.SessionDecided)
}
