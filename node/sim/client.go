package sim

import (
	"cmp"
	"encoding/binary"
	"math"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// client is a client that speaks the real protocol and behaves badly. It pipelines reads and writes, hangs up with
// requests in flight, resumes its session on any server while its old connection still holds requests, and reads
// slowly. It checks every reply against what it knows.
type client struct {
	w            *World
	n            int // its number, from 0
	user         workload
	address      string
	home         *server   // the only server that it connects to; nil means any server
	candidates   []*server // if home is nil, it picks a serving server from this list; nil means any server
	waitsForever bool      // it has no timeout for replies
	reading      *reading  // how fast it reads; nil means the run's default
	hasSidecar   bool
	cutOffUntil  int64

	timeoutMs             int32
	session               int64
	password              [wire.PasswordBytes]byte
	conn                  *socket  // nil while disconnected
	sidecar               *sidecar // nil unless one relays this connection
	attempt               int      // number of connections so far
	hasSession            bool     // the session is established
	input                 []byte   // the beginning of a frame that has not arrived completely
	xid                   int32
	calls                 []call // in flight, in order
	lastCall              int64  // when the last request was sent
	stopped               bool   // sends no more requests
	answeredCalls         int    // answered requests
	unexpectedDisconnects int    // connections that ended although the client had not closed its session
	lastZxid              zxid.Zxid
	exchanges             []exchange // the recent requests and replies on this connection
	// keptAlive is the last request that got a reply. It is no longer updated once the client has been silent on this
	// connection for a whole session timeout.
	keptAlive     exchange
	pingsManually bool // its user decides when it pings

	clientModel
}

// workload decides which requests a client sends. The client calls begin() at the start of each connection, and next() for
// each further action.
type workload interface {
	begin()
	next()
}

// eventWorkload is a user that handles watch events itself.
type eventWorkload interface {
	onWatchEvent(zxid.Zxid, *wire.Reader)
}

// reading says how fast a client reads.
type reading struct {
	bufferBytes int // the size of its receive buffer
	us          int // the longest time that it takes to read what has arrived
}

func (c *client) readingSpeed() reading {
	if c.reading != nil {
		return *c.reading
	}
	return reading{c.w.params.receiveBufferBytes, c.w.params.readUs}
}

// call is a request that waits for its reply.
type call struct {
	xid     int32
	kind    string
	value   int
	write   bool
	body    []byte
	sentAt  int64     // when it was sent, in µs
	newest  zxid.Zxid // the newest write that had been acknowledged to any client when this request was sent
	onReply func(*call, wire.ReplyHeader, *wire.Reader)
}

// sessionTimeoutMs is the usual timeout of a session.
const sessionTimeoutMs = 4000

// doNextAction does the client's next action: connect, send some requests, or drop the connection.
func (c *client) doNextAction() {
	if c.w.failed() || c.stopped {
		return
	}
	c.w.sched.after(int64(c.w.clientRand.IntN(int(c.pauseUsMax()))), c.doNextAction)
	switch {
	case c.conn == nil:
		c.connect()
	case len(c.calls) > 0 && c.w.sched.now-c.waitsSince() > c.replyTimeoutUs():
		if c.conn.s.mustAnswer() && !c.sidecar.isLookingForServer() {
			c.w.fail("client %d has waited for server %d to answer a %s since %.3f s, although nothing is broken", c.n,
				c.conn.s.id, c.calls[0].kind, float64(c.calls[0].sentAt)/1e6)
		}
		c.disconnect()
	case !c.hasSession:
	case c.w.clientsIdle && c.user == workload(c):
	case c.w.faulty && c != c.w.sessionHolder && c.w.clientRand.IntN(c.w.params.disconnectEvery) == 0:
		c.disconnect()
	case len(c.calls) < c.w.params.pipeline:
		for range 1 + c.w.clientRand.IntN(c.w.params.burst) {
			if c.conn != nil && c.hasSession {
				c.user.next()
			}
		}
	}
}

// waitsSince returns since when the client has been waiting for its oldest reply. Time during faults, or before its
// sidecar's last move, does not count.
func (c *client) waitsSince() int64 {
	since := max(c.calls[0].sentAt, c.w.faultFreeSince)
	if c.sidecar != nil {
		return max(since, c.sidecar.movedAt)
	}
	return since
}

// pauseUsMax returns the longest time between two actions. A client that must find a working server does not idle.
func (c *client) pauseUsMax() int64 {
	if c.candidates != nil {
		return 100_000
	}
	return 2 * c.w.params.thinkUs * int64(c.w.params.burst)
}

// replyTimeoutUs returns how many microseconds the client waits for a reply. Some clients have no timer, like kazoo
// while it sends requests; a timer would hide a server that neither answers nor closes the connection.
func (c *client) replyTimeoutUs() int64 {
	switch {
	case c.conn.repliesDelayed:
		return math.MaxInt64
	case c.w.faultFree || c.w.mode == Lasting || !c.hasSession:
		return int64(c.w.params.sessionMs) * 1000 / 2
	case c.waitsForever:
		return math.MaxInt64
	}
	return int64(c.timeoutMs) * 1000 * 2 / 3
}

// pingPeriodically keeps the session alive.
func (c *client) pingPeriodically() {
	if c.w.failed() || c.stopped {
		return
	}
	timeout := int64(c.timeoutMs) * 1000
	c.w.sched.after(timeout/10, c.pingPeriodically)
	if c.hasSession && !c.pingsManually && c.w.sched.now-c.lastCall > timeout/3 {
		c.send(&call{xid: wire.XidPing, kind: "ping"}, wire.OpPing, nil)
	}
}

// disconnect drops the connection. The server either learns of that after it has received everything that was sent, or
// never learns of it.
func (c *client) disconnect() {
	sock := c.conn
	if c.w.clientRand.IntN(2) == 0 {
		sock.hangUp()
	}
	sock.clientGone = true
	c.onDisconnect(sock)
}

func (c *client) connect() {
	s := cmp.Or(c.home, c.w.servers[c.w.clientRand.IntN(len(c.w.servers))])
	if c.candidates != nil {
		s = c.candidates[c.w.clientRand.IntN(len(c.candidates))]
	}
	// A paused server is not excluded here, because the operating system still accepts connections for its process.
	if !s.up || c.isCutOff() || c.candidates != nil && !s.serving() {
		return
	}
	c.attempt++
	sock := c.dial(s)
	if sock == nil {
		return
	}
	c.conn, c.hasSession, c.input, c.exchanges = sock, false, nil, nil
	req := wire.ConnectRequest{
		LastZxidSeen: int64(c.lastZxid),
		TimeoutMs:    c.timeoutMs,
		SessionID:    c.session,
		Password:     c.password[:],
		HasReadOnly:  true,
		ReadOnly:     c.address == operatorAddress,
	}
	if c.hasSidecar {
		c.connectThroughSidecar(req)
	} else {
		sock.write(wire.EndFrame(req.Append(wire.BeginFrame(nil)), 0))
	}
	c.calls = []call{{kind: "connect", sentAt: c.w.sched.now}}
}

// onDisconnect ends the connection. Requests in flight may or may not have been executed. Any that were not must never
// be executed once the client has resumed its session.
func (c *client) onDisconnect(sock *socket) {
	if c.conn != sock {
		return
	}
	c.checkDisconnectIsExcused(sock)
	if c.sidecar != nil {
		c.sidecar.end()
		c.sidecar = nil
	}
	if c.hasSession && !c.closing {
		c.unexpectedDisconnects++
	}
	if c.hasSession {
		c.w.check.droppedConns = append(c.w.check.droppedConns, droppedConn{sock: sock, session: c.session})
	}
	c.conn, c.hasSession, c.calls = nil, false, nil
	c.forgetConnection()
}

// checkDisconnectIsExcused checks that a server has a reason to close the connection.
func (c *client) checkDisconnectIsExcused(sock *socket) {
	unexpected := c.hasSession && !sock.clientGone && !c.closing
	if unexpected && !sock.leaseEnded && sock.s.mustNotDisconnect() {
		c.w.fail("client %d lost its connection to server %d, although nothing is broken", c.n, sock.s.id)
	}
}

// sessionLeaseMayHaveExpired reports whether the limits in docs/design/connections.md allow the server to close this connection now. The
// lease is the time for which the server knows that the leader will not expire the session. Two thirds of the lease
// must be used up, and there must be a reason why the leader has not renewed it: the leader is broken or has only just
// been replaced, this server still follows a broken leader, the network is too slow for so short a session, or the
// client itself has stayed silent for too long.
func (sock *socket) sessionLeaseMayHaveExpired() bool {
	w, timeoutUs := sock.c.w, int64(sock.c.timeoutMs)*1000
	start := sock.conn.LeaseStart()
	if start == 0 || (sock.s.Now()-start).Microseconds() < timeoutUs*2/3 {
		return false
	}
	if sock.c.pingsManually {
		return true
	}
	if leading := w.check.leaderID; leading != 0 && w.servers[leading-1].broken {
		return true
	}
	if sock.s.up {
		if followed, _ := sock.s.core().Leader(); followed != 0 && w.servers[followed-1].broken {
			return true // this server has not noticed yet that its leader is broken
		}
	}
	return w.sched.now <= w.check.leasesEndUntil || w.conditions.tooSlowFor(timeoutUs)
}

// onBytes handles bytes from the server.
func (c *client) onBytes(sock *socket, b []byte) {
	if c.conn != sock || c.w.failed() {
		return
	}
	c.input = append(c.input, b...)
	for c.conn == sock && len(c.input) >= wire.FrameHeaderBytes {
		n := wire.FrameHeaderBytes + int(binary.BigEndian.Uint32(c.input))
		if len(c.input) < n {
			return
		}
		frame := c.input[wire.FrameHeaderBytes:n]
		c.input = c.input[n:]
		r := wire.NewReader(frame)
		if !c.hasSession {
			c.onConnectResponse(&r)
		} else {
			c.onReply(&r)
		}
		if c.conn == sock && c.shouldDropConnectionNow() {
			c.disconnect()
		}
	}
}

// shouldDropConnectionNow decides whether the connection breaks now. That is likely while the client renews its watches.
func (c *client) shouldDropConnectionNow() bool {
	_, isListener := c.user.(*watchWorkload)
	if !c.w.faulty || c.user != workload(c) && !isListener {
		return false
	}
	if len(c.calls) > 0 && c.calls[0].kind == renewal {
		return c.w.clientRand.IntN(8) == 0
	}
	return c.w.clientRand.IntN(20*c.w.params.disconnectEvery) == 0
}

// onConnectResponse handles the reply to the connect request.
func (c *client) onConnectResponse(r *wire.Reader) {
	var a wire.ConnectResponse
	a.Decode(r)
	c.keptAlive = exchange{c.calls[0].sentAt, c.w.sched.now}
	c.calls = nil
	if a.SessionID == 0 { // the session has expired, or was local to another server
		c.session, c.password = 0, [wire.PasswordBytes]byte{}
		c.forgetSession()
		c.disconnect()
		return
	}
	if c.conn.duringDrain {
		c.w.fail("server %d gives client %d a session while it stops (drain-leaves-no-doubt)", c.conn.s.id, c.n)
	}
	if a.SessionID != c.session {
		c.forgetSession()
		c.w.check.forgetReusedLocalSession(uint64(a.SessionID))
	}
	if a.SessionID == c.session && a.TimeoutMs < c.timeoutMs {
		c.w.fail("server %d shortens the timeout of client %d from %d to %d ms (timeouts-never-shrink-unasked)",
			c.conn.s.id, c.n, c.timeoutMs, a.TimeoutMs)
	}
	c.session, c.password, c.timeoutMs, c.hasSession = a.SessionID, a.Password, a.TimeoutMs, true
	c.w.check.noteSessionMoved(c, c.w.check.committed.zxid)
	c.user.begin()
}

// send sends a request.
func (c *client) send(req *call, op wire.OpCode, body []byte) {
	if req.xid == 0 {
		c.xid++
		req.xid = c.xid
	}
	req.sentAt, req.newest, c.lastCall = c.w.sched.now, c.w.check.newestWrite, c.w.sched.now
	req.write = op.Class() == wire.ClassWrite || op.Class() == wire.ClassReconfig
	req.body = body
	c.calls = append(c.calls, *req)
	b := wire.RequestHeader{Xid: req.xid, Op: op}.Append(wire.BeginFrame(nil))
	c.write(wire.EndFrame(append(b, body...), 0))
}

func (c *client) write(b []byte) {
	if c.sidecar != nil {
		c.sidecar.fromClient(b)
	} else {
		c.conn.write(b)
	}
}

// onReply handles a reply or a watch event.
func (c *client) onReply(r *wire.Reader) {
	var h wire.ReplyHeader
	h.Decode(r)
	if u, ok := c.user.(eventWorkload); ok && h.Xid == wire.XidEvent {
		u.onWatchEvent(zxid.Zxid(h.Zxid), r)
		return
	}
	if h.Xid == wire.XidEvent {
		c.onWatchEvent(r)
		return
	}
	if len(c.calls) == 0 || c.calls[0].xid != h.Xid {
		c.w.fail("client %d got a reply to request %d out of order", c.n, h.Xid)
		return
	}
	req := c.calls[0]
	c.calls = c.calls[1:]
	c.answeredCalls++
	c.w.check.replies++
	z := zxid.Zxid(h.Zxid)
	if req.kind == loggingIn { // its reply has no zxid
		z = c.lastZxid
	}
	if z < c.lastZxid {
		c.w.fail("client %d saw %s after %s (never-backwards)", c.n, z, c.lastZxid)
	}
	if z > c.w.check.committed.zxid {
		c.w.fail("client %d got an answer as of %s, but only %s is committed (answered-is-done)", c.n, z,
			c.w.check.committed.zxid)
	}
	c.checkNoMissedWatchEvents(z, &req)
	if c.sidecar != nil {
		body := *r
		c.sidecar.checkReply(&req, h, body.Rest())
	}
	if l, isListener := c.user.(*watchWorkload); isListener {
		l.checkReplyZxid(z, &req)
	}
	if req.xid != wire.XidPing { // as in the Java client, the reply to a ping does not update lastZxid
		c.lastZxid = z
	}
	c.checkSessionAfterReply(&req)
	if h.Err == wire.ErrThrottledOp && c.w.params.throttle.RefuseWait > 0 {
		c.onThrottled(&req)
	} else if req.onReply != nil {
		req.onReply(&req, h, r)
	}
}

// onThrottled handles a request that had waited too long, and that the server has therefore refused. Like the Java
// client, this client does not notice if the refused request was the renewal of a watch.
func (c *client) onThrottled(req *call) {
	switch req.kind {
	case "lock", "release":
		c.lock.busy = false
	case "sync":
		if len(c.calls) > 0 && c.calls[0].kind == "read after sync" {
			c.calls[0].onReply = nil
		}
	}
}
