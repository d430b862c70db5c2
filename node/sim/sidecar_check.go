package sim

import (
	"bytes"
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/sidecar/conntrack"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A client behind a sidecar checks its replies and events like any other client. It sees one connection, even while its
// sidecar moves between servers. This file compares that connection with what the servers have done for it
// (rule moves-are-invisible).

// sidecarHistory is what the checker knows about a sidecar's connection.
type sidecarHistory struct {
	attached   zxid.Zxid // the record that first gave the session to this connection
	replaced   zxid.Zxid // the record that then gave the session to another connection; 0 if there is none
	regained   zxid.Zxid // the record that gave the session back after that; 0 if there is none
	lastWrite  zxid.Zxid
	unanswered []appliedWrite // the applied writes whose replies the client has not got, in order

	holdsLock   bool // the client has seen on this connection that it holds the lock, and has not begun to release it
	lostLate    bool // see socket.mayDetectLossLate
	lostByDrain bool
	outlives    bool // its session has expired, and its server has an excuse for not having closed the connection
	mustLast    bool // the current test has only a single fault, which the connection must survive
}

// appliedWrite is a successful write.
type appliedWrite struct {
	zxid    zxid.Zxid
	request []byte
	reply   []byte
}

// hasResumableConnection reports whether the client's connection goes through a sidecar that can move it to another server.
func (c *client) hasResumableConnection() bool { return c.sidecar != nil && c.sidecar.ledger != nil }

// noteSidecarAttach notes that a server has applied a transaction that gives a session to a connection.
func (ch *checker) noteSidecarAttach(s *server, session uint64, connection request) {
	if s.outsider != 0 {
		return
	}
	z, owner := s.state.Current().Zxid, ch.sidecarOf[connection]
	for _, sc := range ch.sidecarsOfSession[session] {
		if sc != owner && sc.replaced == 0 && z > sc.attached {
			sc.replaced = z
		}
	}
	switch {
	case owner == nil:
	case owner.attached == 0:
		owner.attached = z
		ch.sidecarsOfSession[session] = append(ch.sidecarsOfSession[session], owner)
	case owner.replaced != 0 && z > owner.replaced && owner.sock != nil && owner.sock.conn.ID() == connection.number:
		owner.regained = z
	}
}

// checkMoveWasAllowed checks a move that is complete. A connection must not resume after another connection has taken its
// session, because the client relies on the old connection's writes never being applied.
func (sc *sidecar) checkMoveWasAllowed() {
	sc.c.w.check.moves++
	if sc.hasClient() && sc.c.tenancy().refused {
		sc.c.w.fail("client %d moves, although a rule has refused it, and its server owes it a reconnect (moves-are-invisible)", sc.c.n)
	}
	if sc.regained != 0 {
		sc.c.w.fail("a sidecar of client %d continues its connection from %s, although another one has got the session in %s "+
			"(moves-are-invisible)", sc.c.n, sc.regained, sc.replaced)
	}
}

// noteSidecarWrite notes a successful write that a server has applied.
func (ch *checker) noteSidecarWrite(s *server, txn *tree.Transaction, res *tree.Result) {
	z, sc := s.state.Current().Zxid, ch.sidecarOf[request{txn.Origin, tree.RequestConnection(txn.Request)}]
	if sc == nil || s.outsider != 0 || z <= sc.lastWrite {
		return
	}
	sc.lastWrite = z
	if sc.hasClient() {
		sc.unanswered = append(sc.unanswered, appliedWrite{z, slices.Clone(txn.Body), res.AppendReply(nil, requestOf(txn))})
	}
}

// requestOf returns the operation with which a client has asked for a transaction.
func requestOf(txn *tree.Transaction) wire.OpCode {
	if txn.Op != tree.OpMulti {
		for step := range txn.Steps {
			return step.Op
		}
	}
	return wire.OpCode(txn.Op)
}

// checkReply checks that each applied write gets its own reply, and that no earlier reply reflects that write. So no
// write is applied twice, and no read sees a write that the client sent later.
func (sc *sidecar) checkReply(q *call, h wire.ReplyHeader, body []byte) {
	c, z := sc.c, zxid.Zxid(h.Zxid)
	if len(sc.unanswered) == 0 || sc.unanswered[0].zxid > z {
		return
	}
	write := sc.unanswered[0]
	sc.unanswered = sc.unanswered[1:]
	switch {
	case write.zxid != z || !bytes.Equal(write.request, q.body):
		c.w.fail("client %d gets the reply to a %s as of %s, but has none to its write in %s (moves-are-invisible)", c.n, q.kind, z, write.zxid)
	case h.Err != wire.OK || !bytes.Equal(write.reply, body):
		c.w.fail("client %d gets a reply to its %s in %s that is not the true one (moves-are-invisible)", c.n, q.kind, z)
	}
}

// isStalled reports whether the server cannot close the connection now, or could not until a moment ago.
func (sock *socket) isStalled() bool {
	s, now := sock.s, sock.c.w.sched.now
	return sock.excusedByStall(now) || s.isStalled(eventLoop) || now-s.resumedAt <= 100_000+3*s.w.slowness[s.id-1]
}

// mayDetectLossLate reports whether a sidecar that loses this connection now may have less time left than its ledger counts on.
func (sock *socket) mayDetectLossLate() bool {
	if sock.ended {
		return sock.endedStalled || sock.repliesDelayed
	}
	return sock.isStalled() || sock.repliesDelayed
}

// checkExpiryNotHidden is called when the client's session has expired. It checks that the sidecar is not still hiding the loss
// of its server from the client.
func (sc *sidecar) checkExpiryNotHidden() {
	c := sc.c
	if sc.isLookingForServer() && !sc.lostLate {
		c.w.fail("session %x has expired, but client %d is still connected to its sidecar (leave-before-expiry)", uint64(c.session), c.n)
	}
	sc.outlives = true
}

// checkMutualExclusion checks a client that has just seen itself as the holder of the lock. No earlier holder behind a
// sidecar may still believe that it holds the lock.
func (c *client) checkMutualExclusion() {
	for _, o := range c.w.clients {
		if o.hasResumableConnection() && o.sidecar.holdsLock && !o.sidecar.outlives && !o.closing && o.lock.held && o.lock.token < c.lock.token {
			c.w.fail("clients %d and %d both hold the lock (leave-before-expiry)", o.n, c.n)
		}
	}
	if c.hasResumableConnection() && !c.lock.busy {
		c.sidecar.holdsLock = true
	}
}

// checkGivingUp checks why a sidecar disconnects its client.
func (sc *sidecar) checkGivingUp(why conntrack.Reason) {
	c := sc.c
	switch {
	case c.closing:
	case why == conntrack.Limit, why == conntrack.LoginRefused, (why == conntrack.AccessRule || why == conntrack.SASL) && !c.tenancy().trespasses:
		c.w.fail("client %d has given no cause, but is disconnected, because %s (moves-are-invisible)", c.n, why)
	case why == conntrack.OutOfStep:
		orderly := sc.mustLast && sc.lostByDrain
		mayHaveOvertaken := c.w.params.sidecars.pipelineWrites && !orderly
		if !c.mayHaveRefusedWrite() && !mayHaveOvertaken {
			c.w.fail("client %d is disconnected, because %s (moves-are-invisible)", c.n, why)
		}
	case sc.mustLast:
		c.w.fail("client %d is disconnected after a single fault, because %s (moves-are-invisible)", c.n, why)
	}
}

// mayHaveRefusedWrite reports whether a server may have refused an unanswered write without a transaction. Such a
// refusal leaves no result in the history from which the sidecar could recover the reply.
func (c *client) mayHaveRefusedWrite() bool {
	return c.w.params.throttle.RefuseWait > 0 || c.tenancy().trespasses ||
		slices.ContainsFunc(c.calls, func(q call) bool { return q.kind == malformedCreate })
}

// requireSidecarsHideServerLoss gives one server of a healthy cluster a fault. The clients that have sidecars and long sessions
// must get all their replies, on the same connections.
func (w *World) requireSidecarsHideServerLoss(r *rand.Rand) {
	if w.err != nil || w.mode == Liveness || !w.hasEnoughResultHistory() {
		return
	}
	patient := slices.DeleteFunc(slices.Concat(w.clients, w.others), func(c *client) bool {
		renews := slices.ContainsFunc(c.calls, func(q call) bool { return q.kind == renewal })
		return !c.hasResumableConnection() || c.timeoutMs < patientTimeoutMs || c.closing || renews || c.tenancy().mayBeUnmovable()
	})
	if len(patient) == 0 {
		return
	}
	victim := patient[0].conn.s
	takesOver := func(s *server) bool {
		return s != victim && s.serving() && s.mustKeepClients() && s.resultHistoryBytes() > 0
	}
	if !slices.ContainsFunc(w.servers, takesOver) || !w.quorumWithout(map[*server]bool{victim: true}) {
		return
	}
	var sidecars []*sidecar
	for _, c := range patient {
		c.sidecar.mustLast = true
		sidecars = append(sidecars, c.sidecar)
		for range 5 {
			c.user.next()
		}
	}
	w.run(r.Int64N(3_000))
	began := w.sched.now
	w.killOrTerminate(victim, r)
	w.run(failoverUsMax + 500_000)
	for _, sc := range sidecars {
		sc.mustLast = false
		// The reply to a close cannot be recovered, so that client waits until its sidecar gives up.
		if c := sc.c; sc.hasClient() && !c.closing && len(c.calls) > 0 && c.calls[0].sentAt <= began {
			w.fail("client %d still waits for the answer to a %s after a single fault (moves-are-invisible)", c.n, c.calls[0].kind)
		}
	}
	victim.broken = false
	w.healedAt = w.sched.now
	if w.err == nil {
		w.repairUntilServing(w.servers, r)
	}
}

// killOrTerminate ends a server as SIGKILL or SIGTERM does. Sometimes the server first hangs for long enough that the sidecars
// of busy clients notice.
func (w *World) killOrTerminate(s *server, r *rand.Rand) {
	kind := r.IntN(4)
	w.trace("server %d is taken away, kind %d", s.id, kind)
	s.broken = true
	switch kind {
	case 0:
		drained := false
		s.engine.Drain(func(bool) { drained = true })
		for !drained && w.err == nil {
			w.run(10_000)
		}
	case 1:
		const hungUs = 4_000_000
		s.pause(w.sched.now + hungUs)
		w.run(hungUs - 100_000)
	}
	s.stop()
	s.fs.SimulateProcessDeath()
	w.network.onCrash(s)
}

// requireSidecarLeavesIsolatedServer picks a client that has a sidecar, and cuts both the client and its server off from a healthy
// cluster. The sidecar must disconnect the client before the session expires. This needs a healthy cluster: during
// other faults the session would rarely expire on time, so a sidecar that waits too long would go unnoticed.
func (w *World) requireSidecarLeavesIsolatedServer(r *rand.Rand) {
	c := w.clientToCutOff(r)
	if c == nil || w.err != nil || w.mode == Liveness || !w.quorumWithout(map[*server]bool{c.conn.s: true}) {
		return
	}
	s := c.conn.s
	s.broken = true
	w.isolateClientWithServer(c, r.IntN(2) == 0)
	w.run(c.cutOffUntil - w.sched.now)
	s.broken = false
	w.healedAt = w.network.lastDelayedArrival()
	w.endFaults()
	w.run(1_000_000) // let the connections that are still closing finish
	if w.err == nil {
		w.repairUntilServing(w.servers, r)
	}
}
