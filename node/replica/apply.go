package replica

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

// backlog holds the committed records that wait to be applied, in order. The replica reports its size to zab.Core,
// whose flow control bounds it.
type backlog struct {
	records []record.Record
	bytes   int // their encoded size
}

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
	if len(b.records) == 0 {
		b.records = reuse.EmptiedBatch(b.records)
	}
}

func (r *Replica) updateCoreBacklog() { r.core.SetBacklog(r.state.Zxid, r.backlog.bytes) }

// applyCostMax limits the work of one Apply to about 5 ms, because the server must handle the clock and
// messages in between.
const applyCostMax = 25_000

// Apply applies committed records until their total cost reaches applyCostMax, and reports whether more are left. The
// caller holds the tree's lock.
func (r *Replica) Apply(sink Sink) (more bool) {
	costMax := cmp.Or(r.opt.ApplyCostMax, applyCostMax)
	cost := 0
	done := 0
	for done < len(r.backlog.records) && cost < costMax {
		if done%tree.PrefetchMax == 0 {
			r.state.Prefetch(r.backlog.records[done:])
		}
		cost += r.applyRecord(&r.backlog.records[done], sink)
		done++
		if r.state.Zxid == r.comparison.wanted {
			r.reportDigest()
		}
	}
	r.backlog.drop(done)
	r.updateCoreBacklog()
	r.startExpiryIfReady()
	return len(r.backlog.records) > 0
}

// applyRecord applies one record, tells the sink about the result, and returns the cost of both.
func (r *Replica) applyRecord(rec *record.Record, sink Sink) (cost int) {
	txn, result := r.state.applyAndExportChanges(rec, sink)
	if txn == nil {
		return 1
	}
	// Reply first, because the end of the session may close the client's connection.
	if txn.Origin == r.opt.Zab.Self {
		r.removeAppliedFromOutbox(txn)
		sink.Reply(txn.Request, rec.Zxid, txn, result)
	}
	r.updateSessions(txn, result, sink)
	// Rearranging the tree's memory, and the sink's replies and events, take time too.
	return result.Cost + r.state.Tree.Repacked() + sink.TakeReplyCost()
}
