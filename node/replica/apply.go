package replica

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
)

// applyCostMax limits the work of one Apply to about 5 ms, because the server must handle the clock and
// messages in between.
const applyCostMax = 25_000

// Apply applies committed records up to applyCostMax and reports whether more are left. The caller holds the
// tree's lock.
func (r *Replica) Apply(sink Sink) (more bool) {
	done := 0
	for cost := 0; done < len(r.deliver) && cost < applyCostMax; done++ {
		i, rec := done, r.deliver[done]
		if i%tree.PrefetchMax == 0 {
			r.state.Prefetch(r.deliver[i:])
		}
		txn, res := r.state.Apply(rec, sink)
		if txn == nil {
			cost++
			continue
		}
		// Reply first, because the end of the session may close the client's connection.
		if txn.Origin == r.opt.Zab.Self {
			r.applied(txn)
			sink.Reply(txn.Request, rec.Zxid, txn, res)
		}
		r.updateSessions(txn, res, sink)
		cost += res.Cost + r.state.Tree.Repacked() + sink.Spent()
	}
	left := copy(r.deliver, r.deliver[done:])
	clear(r.deliver[left:])
	if r.deliver = r.deliver[:left]; left > 0 {
		return true
	}
	// A copy of another cluster expires sessions only from the moment it takes over.
	copied := !r.state.Tree.Mirror().InCharge()
	if r.core.Role() == zab.Leading && r.core.Serving() && (r.expiry == nil || r.copied && !copied) {
		r.startExpiry()
	}
	r.copied = copied
	return false
}

// updateSessions keeps deadlines and connections up to date with the session table.
func (r *Replica) updateSessions(txn *tree.Transaction, res *tree.Result, sink Sink) {
	if txn.Op == tree.OpAttachSession && r.expiry != nil && r.state.Tree.MayAttach(txn) {
		r.heardFrom(txn.Session)
		r.expiry.attaching(txn.Session, -1)
	}
	if res.Failed() {
		return
	}
	switch txn.Op {
	case tree.OpCreateSession, tree.OpAttachSession:
		if r.expiry != nil {
			r.expiry.add(res.Session.ID, clock.Millis(res.Session.TimeoutMs), r.now)
		}
		sink.SessionMoved(res.Session.ID, txn.Origin, txn.Request)
	case tree.OpCloseSession:
		r.noteExpiry(txn, res)
		if r.expiry != nil {
			r.expiry.remove(res.Session.ID)
		}
		sink.SessionClosed(res)
	default:
		if txn.Origin == r.opt.Zab.Self {
			for _, s := range res.Outdated { // ordinary transactions, which servers of every version apply alike (decision 21)
				r.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCloseSession, Origin: txn.Origin, Session: s}))
			}
		}
		sink.Written(txn, res)
	}
}
