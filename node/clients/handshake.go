package clients

import (
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/node/worker"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// hello holds the client's connect request.
type hello struct {
	session   uint64 // 0 for a new one
	timeoutMs int32
	password  [wire.PasswordBytes]byte
	mode      state.Mode // the server's mode when the client connected
	submitted bool       // sent to the event loop; the replicated session table decides
}

// connect handles the client's first request.
func (c *Conn) connect() worker.State {
	p, ok := c.in.frame(c.frameBytesMax)
	if ok && p == nil {
		return c.more()
	}
	if !ok {
		c.refuseFrame()
	}
	var req wire.ConnectRequest
	r := wire.NewReader(p)
	req.Decode(&r)
	c.isClient.Store(true) // before the mode is read, so that SetMode finds it
	mode := c.s.state.Mode()
	if ok && r.OK() && mode == state.Closed && c.s.expectsLeader() {
		return c.awaitLeader()
	}
	if ok && r.OK() && mode == state.Hidden && !c.seesMirror(&req, mode) && c.forward() {
		return worker.Input
	}
	local := mode == state.ReadOnly || c.s.opt.LocalSessions.Enabled
	if !ok || !r.OK() || mode == state.Closed || mode == state.ReadOnly && !req.ReadOnly ||
		mode >= state.Hidden && !c.seesMirror(&req, mode) || c.isAhead(zxid.Zxid(req.LastZxidSeen)) ||
		!c.admitsSession(&req) || !c.letsIn(req.SessionID != 0, local) { // last, because it takes a token
		c.closeGracefully()
		return c.end()
	}
	c.in.skip(c.in.need)
	c.hasReadOnly, c.command, c.hidden = req.HasReadOnly, req.Operator, mode == state.Hidden
	c.hello = &hello{session: uint64(req.SessionID), timeoutMs: c.s.clampTimeout(req.TimeoutMs), mode: mode}
	if len(req.Password) == wire.PasswordBytes {
		copy(c.hello.password[:], req.Password)
	}
	c.deadline.Store(0)
	c.waitsUntil.Store(int64(c.s.host.Now() + min(leaderSoon, time.Duration(c.hello.timeoutMs)*time.Millisecond/4)))
	c.phase = attaching
	return worker.Again
}

// awaitLeader lets a client wait for the next leader, because many clients pause for up to a second before they connect again.
func (c *Conn) awaitLeader() worker.State {
	c.deadline.Store(0)
	c.awaitsLeader.Store(true) // before the mode is read, so that SetMode finds it
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.stage >= draining:
		return c.end()
	case c.s.state.Mode() != state.Closed:
		return worker.Again
	}
	return c.wait()
}

// retryConnect handles the request of a client in awaitLeader once more.
func (c *Conn) retryConnect() {
	if c.awaitsLeader.Swap(false) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.resume()
	}
}

// seesMirror reports whether a client may connect while the tree is a copy of another cluster's. Sessions of
// that cluster must stay there. A hidden copy is only for operators who ask for a read-only session, which
// distinguishes them from other clients on their machine. Their commands may still have to log in; see mayAsk.
func (c *Conn) seesMirror(req *wire.ConnectRequest, mode state.Mode) bool {
	return c.s.beganHere(uint64(req.SessionID)) && (mode == state.Mirrored || req.Operator || req.ReadOnly && c.may(auth.Manage))
}

// beganHere reports whether a session began in this cluster. Here the first byte of its id is 0, except for local
// sessions. In ZooKeeper it is the number of a server, which can be 0 too.
func (s *Service) beganHere(session uint64) bool {
	if !tree.IsLocalSession(session) && session>>56 != 0 {
		return false
	}
	s.state.RLock()
	defer s.state.RUnlock()
	return !s.state.Current().Tree.FromOriginal(session)
}

// forward passes the client on to the cluster that this one copies, or that is taking its place. It returns false if
// the client cannot get there. The copy answers nothing itself (decision 11).
func (c *Conn) forward() bool {
	c.s.state.RLock()
	m := c.s.state.Current().Tree.Mirror()
	_, moved, _ := m.Successor()
	servers := strings.FieldsFunc(m.Forward, func(r rune) bool { return r == ',' })
	c.s.state.RUnlock()
	if !moved && len(servers) == 0 || c.in.err != nil {
		return false
	}
	c.isForwarded.Store(true)
	c.phase = forwarded
	c.socket.Forward(c.in.bytes(), servers)
	return true
}

// awaitsOtherCluster reports whether the client was forwarded, and no server of the other cluster has answered yet.
func (c *Conn) awaitsOtherCluster() bool { return c.isForwarded.Load() && c.deadline.Load() != 0 }

// Forwarded reports whether a server of the other cluster has answered the client. If not, that cluster may have ended,
// and this one is about to take over. So the client waits here, and is not sent away: many clients pause for up to a second
// before they connect again.
func (c *Conn) Forwarded(answered bool) {
	if answered {
		c.deadline.Store(0)
		c.in.drop()
		c.in.received(0, nil) // returns the buffer
		return
	}
	c.isForwarded.Store(false)
	c.phase = connecting
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage >= draining {
		c.phase = ending
	}
}

func (s *Service) clampTimeout(ms int32) int32 {
	return min(max(ms, s.opt.MinSessionMs), s.opt.MaxSessionMs)
}

// attach creates the session, or takes it over from an earlier connection. It is called again until that has
// succeeded or failed.
func (c *Conn) attach() worker.State {
	if c.sessionMustWait(c.hello) {
		return worker.Parked
	}
	if !c.hello.submitted && c.abandonedByClient() {
		c.abort()
		return c.end()
	}
	if !c.hello.submitted && c.attachLocal(c.hello) == localUnknown {
		c.submitSession(c.hello)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.stage >= draining:
		return c.end()
	case !c.connected:
		return c.wait()
	}
	c.hello, c.phase = nil, inSession
	return worker.Again
}

// abandonedByClient reports whether a client has asked to continue its session here, and has then hung up. It may be using the
// session elsewhere by now, so its request must not be carried out (rule no-attach-for-a-client-that-left). A server that was
// frozen finds such requests when it wakes up.
func (c *Conn) abandonedByClient() bool {
	return c.hello.session != 0 && c.hungUp()
}

// submitSession submits a transaction that creates a session, or attaches an existing one to this connection.
func (c *Conn) submitSession(h *hello) {
	h.submitted = true
	c.lease.begin(c.s.host.Now(), h.timeoutMs)
	txn := tree.Transaction{Op: tree.OpAttachSession, Origin: c.s.opt.Server, Session: h.session}
	if h.session == 0 {
		txn.Op = tree.OpCreateSession
		c.s.host.Random(h.password[:])
	}
	txn.Body = tree.AppendSessionBody(nil, h.timeoutMs, h.password, c.id)
	c.mu.Lock()
	c.queue.sequence++
	txn.Request, txn.Identities = tree.RequestNumber(c.id, c.queue.sequence), c.reader.Identities
	c.s.loop.Submit(tree.AppendFramed(nil, &txn))
	c.mu.Unlock()
	c.s.loop.Wake(false) // many clients may connect at once; let the loop order them together
}

// established handles the result of submitSession or of an upgrade. The state is locked, and mu is held.
func (c *Conn) established(res *tree.Result) {
	switch {
	case c.stage >= draining:
	case c.connected && res.Failed():
		c.closeWhenSent() // the upgrade failed, and so does the write that needed it
	case c.connected:
	case res.Failed():
		c.refuse()
	case c.lease.ending(c.s.host.Now()):
		c.cutUnconfirmed()
	default:
		c.welcome(&res.Session)
	}
}

// welcome sends the client its session. mu is held.
func (c *Conn) welcome(s *tree.Session) {
	c.session.Store(s.ID)
	c.timeoutMs, c.password, c.reader.Session = s.TimeoutMs, s.Password, s.ID
	c.connected = true
	c.heard.Store(true) // its lease began before the session did
	c.s.logClient(c, "client connected")
	c.answerConnect(&wire.ConnectResponse{TimeoutMs: s.TimeoutMs, SessionID: int64(s.ID),
		Password: s.Password, ReadOnly: c.readOnly})
	c.resume()
}

// refuse answers the connect request with zeros and closes the connection. mu is held.
func (c *Conn) refuse() {
	c.answerConnect(&wire.ConnectResponse{})
	c.closeWhenSent()
}

func (c *Conn) answerConnect(answer *wire.ConnectResponse) {
	answer.HasReadOnly = c.hasReadOnly
	c.out.grow()
	start := len(c.out.buf)
	c.out.buf = wire.EndFrame(answer.Append(wire.BeginFrame(c.out.buf)), start)
	c.stats.traffic.Received++
	c.stats.traffic.answered(len(c.out.buf)-start, int64(c.s.host.Now()))
}
