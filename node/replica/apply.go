package replica

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

// backlog holds the committed records that wait to be applied, in order. The broadcast keeps it from growing without a bound.
type backlog struct {
	records []record.Record
	bytes   int // their encoded size
}

// backlogKeep is the largest number of records for which an empty backlog keeps room.
const backlogKeep = 1 << 15

func (b *backlog) add(records []record.Record) {
	b.records = append(b.records, records...)
	for i := range records {
		b.bytes += len(records[i].Raw)
	}
}

// drop removes the first n records.
func (b *backlog) drop(n int) {
	for i := range n {
		b.bytes -= len(b.records[i].Raw)
	}
	b.records = slices.Delete(b.records, 0, n)
	if len(b.records) == 0 && cap(b.records) > backlogKeep {
		b.records = nil
	}
}

func (r *Replica) reportBacklog() { r.core.SetBacklog(r.state.Zxid, r.backlog.bytes) }

// applyCostMax limits the work of one Apply to about 5 ms, because the server must handle the clock and
// messages in between.
const applyCostMax = 25_000

// Apply applies committed records up to applyCostMax and reports whether more are left. The caller holds the
// tree's lock.
func (r *Replica) Apply(sink Sink) (more bool) {
	done, costMax := 0, cmp.Or(r.opt.ApplyCostMax, applyCostMax)
	for cost := 0; done < len(r.backlog.records) && cost < costMax; done++ {
		i, rec := done, r.backlog.records[done]
		if i%tree.PrefetchMax == 0 {
			r.state.Prefetch(r.backlog.records[i:])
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
	r.backlog.drop(done)
	r.reportBacklog()
	r.considerExpiry()
	return len(r.backlog.records) > 0
}

// considerExpiry lets a leader begin to expire sessions when it has applied its epoch record, however many later records wait. A
// copy of another cluster expires sessions only from the moment it takes over.
func (r *Replica) considerExpiry() {
	_, epoch := r.core.Leader()
	leads := r.core.Role() == zab.Leading && r.core.Serving()
	copied := !r.state.Tree.Mirror().InCharge()
	tookOver := r.copied && !copied
	r.copied = copied
	switch {
	case !leads:
	case r.expiry == nil && r.state.Zxid.Epoch() != epoch: // the table of sessions is not complete yet
	case r.expiry == nil, tookOver:
		r.startExpiry()
	}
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
