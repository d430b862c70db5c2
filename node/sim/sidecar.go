package sim

import (
	"encoding/binary"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/sidecar/conntrack"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// sidecar relays one connection of a client through the production conntrack.Ledger, as the balancer does with
// --keep-connections. When its server fails, it moves the connection to another server. It runs on the client's
// machine, so bytes between the two take no time. While a client has a sidecar, client.conn is the latest socket that
// has got the session.
type sidecar struct {
	c       *client
	request wire.ConnectRequest
	ledger  *conntrack.Ledger // nil until the server has replied, and if that server does not support moves
	sock    *socket           // the connection to the server that has the session or is being asked to take it; nil between servers
	search  *search           // nil unless it looks for another server
	ended   bool

	reply   []byte // the beginning of the reply to a connect request
	waiting []byte // the client's bytes that the ledger has not taken yet
	movedAt int64  // when a server last accepted a move

	breaksIn int // its connection breaks after this many more bytes from the server
	steeringState
	sidecarHistory
}

// search is an attempt to find another server.
type search struct {
	tried   []*server // the servers that were tried in this round
	refused []*server
}

// searchPauseUs is the pause after all servers were tried.
const searchPauseUs = 40_000

// sidecarMemoryBytes is more than the ledger of a simulated client needs.
const sidecarMemoryBytes = 1 << 20

// ledgerMemory implements conntrack.Memory.
type ledgerMemory struct{ bytes int }

func (m *ledgerMemory) Add(bytes int) (fits bool) {
	m.bytes += bytes
	return m.bytes <= sidecarMemoryBytes
}

func (c *client) ledgerOptions() conntrack.Options {
	o := conntrack.Options{
		Memory:         &ledgerMemory{},
		PipelineWrites: c.w.params.sidecars.pipelineWrites,
		AsLogged:       tree.AsLogged,
	}
	if t, isTenant := c.user.(*tenant); isTenant {
		o.Credentials = credentialsOf(t.team)
	}
	return o
}

// connectThroughSidecar begins a connection of a client that has a sidecar.
func (c *client) connectThroughSidecar(request wire.ConnectRequest) {
	sc := &sidecar{c: c, request: request, breaksIn: c.w.bytesUntilBreak()}
	c.sidecar = sc
	sc.startHandshake(c.conn, conntrack.Offer(request))
}

func (sc *sidecar) startHandshake(sock *socket, hello []byte) {
	sock.reader = sc
	sc.sock = sock
	sc.reply = nil
	sc.c.w.check.sidecarOf[request{sock.s.id, sock.conn.ID()}] = sc
	sock.write(hello)
}

func (sc *sidecar) nowMs() int64 { return sc.c.w.sched.now / 1000 }

// hasClient reports whether the client still uses this sidecar. It is false once the client has left, even if the
// sidecar has not noticed.
func (sc *sidecar) hasClient() bool { return sc.c.sidecar == sc }

// isLookingForServer reports whether there is a sidecar, and it has no server.
func (sc *sidecar) isLookingForServer() bool { return sc != nil && sc.search != nil }

// fromClient takes the client's bytes.
func (sc *sidecar) fromClient(b []byte) {
	sc.waiting = append(sc.waiting, b...)
	sc.forward()
}

// forward sends all that the ledger allows now.
func (sc *sidecar) forward() {
	if len(sc.waiting) > 0 {
		n, _ := sc.ledger.FromClient(sc.waiting, sc.nowMs())
		sc.waiting = sc.waiting[n:]
	}
	unsent := slices.Clone(sc.ledger.Unsent())
	if len(unsent) == 0 || sc.sock == nil {
		return
	}
	sc.beginWait()
	n, breaks := sc.requestBytesUntilBreak(len(unsent))
	sc.sock.write(unsent[:n])
	if breaks {
		sc.breakConnection()
	}
}

// onBytes handles bytes from the server.
func (sc *sidecar) onBytes(sock *socket, b []byte) {
	sc.waitsSinceMs = 0
	sc.receivedAtMs = sc.nowMs()
	if sc.ledger == nil || sc.search != nil {
		sc.reply = append(sc.reply, b...)
		if len(sc.reply) < wire.FrameHeaderBytes {
			return
		}
		n := wire.FrameHeaderBytes + int(binary.BigEndian.Uint32(sc.reply))
		if len(sc.reply) < n {
			return
		}
		frame := sc.reply[:n]
		b = sc.reply[n:]
		if sc.ledger == nil {
			sc.onConnectResponse(frame, b)
		} else {
			sc.onResumeResponse(frame)
		}
	}
	if sc.sock != sock || sock.clientGone {
		return
	}
	n, breaks := sc.replyBytesUntilBreak(len(b))
	sc.relayReplies(b[:n])
	if breaks {
		sc.breakConnection()
	}
}

// onConnectResponse handles the reply to the client's connect request. If the server does not support moves, the sidecar steps
// aside, and the client uses the socket directly.
func (sc *sidecar) onConnectResponse(frame, rest []byte) {
	c := sc.c
	l, reply := conntrack.Open(sc.request, frame, c.ledgerOptions(), sc.nowMs())
	if l == nil {
		sc.sock.reader = c
		sc.sock = nil
		c.sidecar = nil
		c.onBytes(c.conn, append(reply, rest...))
		return
	}
	sc.ledger = l
	sc.home = sc.sock.s
	c.onBytes(c.conn, reply)
	sc.scheduleMoveChecks()
	sc.injectRareFaults()
}

func (sc *sidecar) relayReplies(b []byte) {
	for len(b) > 0 && !sc.ended {
		wasMoving := sc.ledger.Moving()
		n := copy(sc.ledger.Space(), b)
		b = b[n:]
		replies, why := sc.ledger.FromServer(n)
		if wasMoving && !sc.ledger.Moving() && why == conntrack.None {
			sc.checkMoveWasAllowed()
		}
		if sc.hasClient() {
			sc.c.onBytes(sc.c.conn, replies)
		}
		if why != conntrack.None {
			sc.giveUp(why)
		}
	}
	if !sc.ended {
		sc.forward()
	}
}

// onDisconnect handles the end of the connection to a server.
func (sc *sidecar) onDisconnect(sock *socket) {
	c := sc.c
	switch {
	case sc.sock != sock:
		return
	case sc.ledger == nil:
		c.onDisconnect(sock)
		return
	case sc.search != nil:
		sc.hangUpOnServer()
		sc.tryNextServer()
		return
	}
	if sc.hasClient() {
		if mayHaveForgotten := sc.ledger.Moving() && !c.w.hasEnoughResultHistory(); !mayHaveForgotten {
			c.checkDisconnectIsExcused(sock)
		}
		c.w.check.droppedConns = append(c.w.check.droppedConns, droppedConn{sock: sock, session: c.session})
	}
	sc.lost = sock.s
	sc.lostByDrain = sock.s.drainResult != nil
	sc.lostLate = sock.mayDetectLossLate()
	sc.hangUpOnServer()
	sc.failOver()
}

// hangUpOnServer closes the connection to the server.
func (sc *sidecar) hangUpOnServer() {
	if sc.sock != nil {
		sc.sock.hangUp()
		sc.sock = nil
	}
}

// failOver looks for another server, for as long as the ledger allows.
func (sc *sidecar) failOver() {
	w := sc.c.w
	untilMs, why := sc.ledger.Lose(sc.nowMs())
	if why != conntrack.None {
		sc.giveUp(why)
		return
	}
	w.trace("the sidecar of client %d looks for another server", sc.c.n)
	s := &search{}
	sc.search = s
	w.sched.after(untilMs*1000-w.sched.now, func() {
		if sc.search == s {
			sc.giveUp(conntrack.NoServer)
		}
	})
	sc.tryNextServer()
}

func (sc *sidecar) tryNextServer() {
	w, s := sc.c.w, sc.search
	for to := sc.chooseServer(); to != nil; to = sc.chooseServer() {
		s.tried = append(s.tried, to)
		if sock := sc.c.dial(to); sock != nil {
			sc.startHandshake(sock, sc.ledger.Hello())
			return
		}
	}
	if len(s.tried) == 0 && len(s.refused) > 0 {
		sc.giveUp(conntrack.Refused)
		return
	}
	s.tried = nil
	w.sched.after(searchPauseUs, func() {
		if sc.search == s {
			sc.tryNextServer()
		}
	})
}

// mayTryServer reports whether the sidecar tries a server. While faults happen, its probes may be out of date.
func (sc *sidecar) mayTryServer(s *server) bool {
	if !s.up || sc.c.isCutOff() {
		return false
	}
	return sc.c.w.faulty || sc.hasClient() && s.resultHistoryBytes() > 0 && s.drainResult == nil && !s.paused()
}

// onResumeResponse handles a server's reply to the request to resume the connection.
func (sc *sidecar) onResumeResponse(frame []byte) {
	c, sock := sc.c, sc.sock
	if !sc.ledger.Greet(frame) {
		sc.search.refused = append(sc.search.refused, sock.s)
		sc.hangUpOnServer()
		sc.tryNextServer()
		return
	}
	c.w.trace("the sidecar of client %d moves to server %d", c.n, sock.s.id)
	sc.search = nil
	sc.movedAt = c.w.sched.now
	sc.beginCooldown()
	if sc.hasClient() {
		c.conn = sock
		c.w.check.noteSessionMoved(c, c.w.check.committed.zxid)
		if l, isListener := c.user.(*watchWorkload); isListener {
			l.trackShortReplaysOn(sock.s)
		}
	}
	sc.forward()
}

// giveUp disconnects the client.
func (sc *sidecar) giveUp(why conntrack.Reason) {
	if sc.ended {
		return
	}
	c := sc.c
	c.w.trace("the sidecar of client %d gives up: %s", c.n, why.Name())
	sc.hangUpOnServer()
	if sc.hasClient() {
		sc.checkGivingUp(why)
		c.onDisconnect(c.conn)
	}
	sc.end()
}

// end ends the sidecar's work. A server that it was asking learns of that.
func (sc *sidecar) end() {
	if sc.search != nil {
		sc.hangUpOnServer()
	}
	sc.ended = true
	sc.sock = nil
	sc.search = nil
}
