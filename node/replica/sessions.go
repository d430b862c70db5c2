package replica

import (
	"encoding/binary"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
)

// TouchSessions reports the sessions whose clients were active on this server since the last call.
func (r *Replica) TouchSessions(sessions []uint64) {
	if r.expiry != nil {
		for i, s := range sessions {
			r.takeSessionReport(s, i > 0 && sessions[i-1] == tree.LoginRefusedMark)
		}
		return
	}
	var payload []byte
	for _, s := range sessions {
		payload = binary.LittleEndian.AppendUint64(payload, s)
	}
	r.core.SendToLeader(zab.Message{Kind: SessionTouch, Payload: payload})
}

// touchEncodedSessions is TouchSessions for the payload of a follower's message.
func (r *Replica) touchEncodedSessions(b []byte) {
	if r.expiry == nil {
		return
	}
	for isRefused := false; len(b) >= 8; b = b[8:] {
		s := binary.LittleEndian.Uint64(b)
		r.takeSessionReport(s, isRefused)
		isRefused = s == tree.LoginRefusedMark
	}
}

func (r *Replica) takeSessionReport(session uint64, isRefused bool) {
	r.touchSession(session)
	if d := r.expiry.sessions[session]; isRefused && d != nil {
		d.refusedAt = r.now
	}
}

// touchSession restarts a session's timeout, even if a new leader has not reached that session in its table yet.
func (r *Replica) touchSession(session uint64) {
	exists := r.expiry.touch(session, r.now)
	if exists {
		return
	}
	if s, ok := r.state.Tree.Session(session); ok {
		r.expiry.add(session, clock.Millis(s.TimeoutMs), r.now)
	}
}

// expireMax limits the sessions that one tick expires. The next ticks expire the rest.
const expireMax = 1000

// expireSessions proposes to close the sessions whose clients have been silent for too long.
func (r *Replica) expireSessions() {
	if !r.core.CanPropose() {
		return
	}
	if _, handedOver, _ := r.state.Tree.Mirror().Successor(); handedOver {
		return // another cluster is in charge now, and decides when sessions expire
	}
	for _, due := range r.expiry.takeExpired(r.now, expireMax) {
		s := due.session
		if _, exists := r.state.Tree.Session(s); !exists || r.state.Tree.FromOriginal(s) {
			continue // copying has removed the session, or it is up to the original cluster to end it
		}
		r.expiry.silences[s] = due
		closing := tree.Transaction{Op: tree.OpCloseSession, Session: s, Identities: r.state.IdentitiesOf(s)}
		r.proposeOrQueue(tree.AppendTransaction(nil, &closing))
	}
}

// startExpiryIfReady starts session expiry on a leader as soon as it has applied the record that begins its epoch, even if
// later records are still unapplied. When a cluster that was a copy of another cluster takes charge, startExpiryIfReady
// restarts the timeouts of all sessions.
func (r *Replica) startExpiryIfReady() {
	wasCopy := r.wasCopy
	r.wasCopy = !r.state.Tree.Mirror().InCharge()
	if r.core.Role() != zab.Leading || !r.core.Serving() {
		return
	}
	if r.expiry != nil {
		if wasCopy && !r.wasCopy {
			r.resetSessionTrackerAndReaper()
		}
		return
	}
	if _, epoch := r.core.Leader(); r.state.Zxid.Epoch() == epoch { // the table of sessions is complete
		r.resetSessionTrackerAndReaper()
	}
}

// resetSessionTrackerAndReaper restarts the timeout of every session. It runs once the epoch record is applied, when the
// session table is complete.
func (r *Replica) resetSessionTrackerAndReaper() {
	r.expiry = newSessionTracker(r.opt.ExpiryGranule, r.opt.ReportPeriod, r.now)
	r.reaper = reaper{nextScan: r.now + r.opt.Reaping.Interval} // give clients of the old leader time to reconnect
}

// updateSessions keeps deadlines and connections up to date with the session table.
func (r *Replica) updateSessions(txn *tree.Transaction, res *tree.Result, sink Sink) {
	if txn.Op == tree.OpAttachSession && r.expiry != nil && r.state.Tree.MayAttach(txn) {
		r.touchSession(txn.Session)
		r.expiry.addPendingAttach(txn.Session, -1)
		r.expiry.noteAttached(txn.Session, r.state.Zxid)
	}
	if res.Failed() {
		return
	}
	switch txn.Op {
	case tree.OpCreateSession, tree.OpAttachSession:
		if r.expiry != nil {
			r.expiry.add(res.Session.ID, clock.Millis(res.Session.TimeoutMs), r.now)
			r.expiry.noteAttached(res.Session.ID, r.state.Zxid) // a follower that lacks this record does not know the timeout
		}
		sink.SessionMoved(res.Session.ID, txn.Origin, txn.Request)
	case tree.OpCloseSession:
		r.queueExpiryReport(txn, res)
		if r.expiry != nil {
			r.expiry.remove(res.Session.ID)
		}
		sink.SessionClosed(res)
	default:
		if txn.Origin == r.opt.Zab.Self {
			// Close the sessions that a restore has made outdated. This uses ordinary transactions, which servers of
			// every version apply in the same way (design note "A restore uses ordinary transactions").
			for _, s := range res.Outdated {
				r.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCloseSession, Origin: txn.Origin, Session: s}))
			}
		}
		sink.OnWriteApplied(txn, res)
	}
}
