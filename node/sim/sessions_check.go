package sim

import (
	"encoding/binary"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
)

// The checker knows when the leader last heard of each session. It compares that with what servers and clients conclude.

// noteSessionReport notes the sessions in a report that reaches a leader.
func (ch *checker) noteSessionReport(m *zab.Message) {
	if m.Kind != replica.SessionTouch {
		return
	}
	for b := m.Payload; len(b) >= 8; b = b[8:] {
		ch.noteSessionActive(binary.LittleEndian.Uint64(b))
	}
}

// forgetReusedLocalSession notes a new session. A server that has lost its data directory may give a new local session the id of a
// session that has ended.
func (ch *checker) forgetReusedLocalSession(session uint64) {
	if tree.IsLocalSession(session) {
		delete(ch.reportedAt, session)
		delete(ch.expiredAt, session)
	}
}

func (ch *checker) noteSessionActive(session uint64) {
	if _, global := ch.reportedAt[session]; global {
		ch.reportedAt[session] = ch.w.sched.now
	}
}

// checkLeaseStartsNotTooLate checks that a server never counts a connection's lease from a time after the leader last heard of its
// session. The lease is the time for which the server assumes that the session cannot expire.
func (ch *checker) checkLeaseStartsNotTooLate(s *server) {
	for _, sock := range s.sockets {
		c := sock.c
		reportedAt, global := ch.reportedAt[uint64(c.session)]
		if c.conn != sock || !c.hasSession || !global {
			continue
		}
		const roundingUs = 10
		if start := ch.w.sched.now + s.microsecondsUntil(sock.conn.LeaseStart()); start > reportedAt+roundingUs {
			ch.w.fail("server %d counts the lease of client %d from %.6f s, but the last report reached a leader at %.6f s "+
				"(leave-before-expiry)", s.id, c.n, float64(start)/1e6, float64(reportedAt)/1e6)
		}
	}
}

// activity is an answered request of a global session.
type activity struct {
	session uint64
	sent    int64
}

// checkActiveSessionsReported checks that a server has reported the sessions of all requests that it has answered, even if their
// connections have ended.
func (ch *checker) checkActiveSessionsReported(s *server) {
	if !s.serving() {
		return
	}
	for _, a := range s.answered {
		if s.touchedAt[a.session] < a.sent {
			ch.w.fail("server %d has not reported the request that session %x sent at %.6f s (report-every-request)",
				s.id, a.session, float64(a.sent)/1e6)
		}
	}
	s.answered = s.answered[:0]
}

// exchange is a request that was answered: when it was sent, and when the reply arrived.
type exchange struct{ sent, answered int64 }

// checkSessionAfterReply checks what a reply tells a client about its session.
//
// A request that was sent well after the session had expired must get no reply. And the reply to a sync must prove what
// lock holders rely on (design note "The leader confirms that a lock is still held"): the leader has heard of all
// requests that were answered at least a quarter of the timeout before the sync was sent. The election of a new leader
// counts too, because a new leader gives the session a full timeout.
func (c *client) checkSessionAfterReply(q *call) {
	ch, quarter := c.w.check, int64(c.timeoutMs)*1000/4
	if at, expired := ch.expiredAt[uint64(c.session)]; expired && q.sentAt > at+quarter && !c.conn.excusedByStall(q.sentAt) {
		c.w.fail("server %d answers a %s that client %d sent %.3f s after its session had expired (answer-only-with-a-loop-token)",
			c.conn.s.id, q.kind, c.n, float64(q.sentAt-at)/1e6)
	}
	if s := c.conn.s; c.conn.task.alive() && !tree.IsLocalSession(uint64(c.session)) {
		s.answered = append(s.answered, activity{uint64(c.session), q.sentAt})
	}
	if ch.w.sched.now-c.keptAlive.sent < c.timeoutUs() {
		c.keptAlive = exchange{q.sentAt, ch.w.sched.now}
	}
	for len(c.exchanges) > 1 && c.exchanges[1].answered <= q.sentAt-quarter {
		c.exchanges = c.exchanges[1:]
	}
	c.exchanges = append(c.exchanges, exchange{q.sentAt, c.w.sched.now})

	proven := c.exchanges[0]
	reportedAt, global := ch.reportedAt[uint64(c.session)]
	if q.kind != "sync" || !global || proven.answered > q.sentAt-quarter {
		return
	}
	if max(reportedAt, ch.establishedAt) < proven.sent {
		c.w.fail("client %d has the answer to a sync, but the leader has not heard of its request of %.6f s (report-again-after-a-break)",
			c.n, float64(proven.sent)/1e6)
	}
}

// timeoutUs returns how long the session's timeout lasts on the fastest clock of any server.
func (c *client) timeoutUs() int64 {
	fastest := 0.0
	for _, s := range c.w.servers {
		fastest = max(fastest, s.clockRate)
	}
	return int64(float64(c.timeoutMs) * 1000 / fastest)
}

// checkNoEarlyExpiry checks an expiry that a leader proposes. Unless something is broken, a session lasts for its timeout after the
// client's last answered request.
func (w *World) checkNoEarlyExpiry(leader *server, session uint64) {
	for _, c := range slices.Concat(w.clients, w.others) {
		if !c.hasSession || uint64(c.session) != session || !c.conn.s.mustAnswer() || !leader.mustAnswer() {
			continue
		}
		if ago := w.sched.now - c.keptAlive.sent; ago < c.timeoutUs() && c.keptAlive.sent > w.faultFreeSince {
			w.fail("leader %d expires session %x, although client %d sent a request %.3f s ago and got its answer (no-early-expiry)",
				leader.id, session, c.n, float64(ago)/1e6)
		}
	}
}

// checkSilentSessionsExpire checks that a leader which has been undisturbed for long enough has expired the sessions of silent clients.
func (ch *checker) checkSilentSessionsExpire() {
	w := ch.w
	// In these phases the record that ends a session may have to wait, so a late expiry is no violation.
	if w.healedAt == 0 || w.mustStayConnected || w.clientsIdle {
		return
	}
	allowance := int64(1_500_000)
	if w.mode == Lasting {
		allowance = 15_000_000 // the record may wait behind large values and slow disks
	}
	w.withLeader(func(s *server) {
		if s.broken {
			return
		}
		for session := range s.state.Current().Tree.SessionsAfter(0) {
			silence := w.sched.now - max(ch.reportedAt[session.ID], s.leadsSince, w.healedAt)
			if float64(silence-allowance) > 1.06*1000*float64(session.TimeoutMs) {
				w.fail("leader %d keeps session %x, which has been silent for %.3f s (silent-sessions-expire)",
					s.id, session.ID, float64(silence)/1e6)
			}
		}
	})
}

// checkNoAbandonedAttach checks a transaction that a leader proposes. The transaction must not attach a session to a connection
// that the client had already left when its server read the connect request.
func (ch *checker) checkNoAbandonedAttach(txn *tree.Transaction) {
	if txn.Op == tree.OpAttachSession && ch.abandoned[request{txn.Origin, tree.RequestConnection(txn.Request)}] {
		ch.w.fail("server %d attaches session %x to a connection that its client had given up (no-attach-for-a-client-that-left)",
			txn.Origin, txn.Session)
	}
}
