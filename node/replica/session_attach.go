package replica

import (
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// refuseIfStaleAttach returns what to propose in the place of a transaction that a follower has forwarded, usually the transaction
// itself. followerApplied is the last record that the follower had applied by then.
//
// An attach is the transaction that moves a session to a new connection. While a slow link delays it, the client may
// give up and continue its session on another server. So the leader refuses an attach if the follower had not yet
// applied the session's latest attach (rule no-attach-for-a-client-that-left). The follower asks again if its client is
// still waiting. If followerApplied is 0, it is unknown, and the leader does not refuse.
func (r *Replica) refuseIfStaleAttach(encoded []byte, followerApplied zxid.Zxid) []byte {
	if followerApplied == 0 {
		return encoded
	}
	session, ok := r.sessionAttachedBy(encoded)
	if !ok || !r.expiry.attachedAfter(session, followerApplied) {
		return encoded
	}
	r.touchSession(session)
	return tree.Refuse(encoded, tree.RefusedOvertaken)
}

// holdExpiryDuringAttach checks whether a transaction attaches a session. If so, it keeps the session from expiring until that
// transaction is applied, because the client is only waiting for the reply and must not count as silent.
func (r *Replica) holdExpiryDuringAttach(encoded []byte) {
	if session, ok := r.sessionAttachedBy(encoded); ok {
		r.touchSession(session)
		r.expiry.addPendingAttach(session, 1)
	}
}

// sessionAttachedBy returns the session that a transaction will attach. It returns false for any other transaction, and while
// this server does not keep the deadlines of sessions.
func (r *Replica) sessionAttachedBy(encoded []byte) (session uint64, ok bool) {
	if r.expiry == nil || len(encoded) < tree.TransactionBytesMin || tree.TransactionOp(encoded) != tree.OpAttachSession {
		return 0, false
	}
	var txn tree.Transaction
	if err := tree.DecodeTransaction(encoded, &txn); err != nil {
		return 0, false
	}
	return txn.Session, r.state.Tree.MayAttach(&txn)
}
