package sim

import (
	"slices"
	"sort"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// entry is a record of a log. Its chain hash covers the whole history up to it.
type entry struct {
	zxid  zxid.Zxid
	chain uint64
}

// entries are the records of a log in order, including those that the log has dropped at its
// beginning.
type entries []entry

func (e entries) last() entry {
	if len(e) == 0 {
		return entry{}
	}
	return e[len(e)-1]
}

// at returns the record with zxid z and whether there is one.
func (e entries) at(z zxid.Zxid) (entry, bool) {
	i := sort.Search(len(e), func(i int) bool { return e[i].zxid >= z })
	if i < len(e) && e[i].zxid == z {
		return e[i], true
	}
	return entry{}, false
}

// contains reports whether these entries contain the given record, with the same history before it.
func (e entries) contains(want entry) bool {
	have, ok := e.at(want.zxid)
	return ok && have.chain == want.chain
}

// through returns the entries up to z.
func (e entries) through(z zxid.Zxid) entries {
	return e[:sort.Search(len(e), func(i int) bool { return e[i].zxid > z })]
}

// diskHistory records what a server's disk must hold, because the log writer reported it as durable, and
// what is still being written.
type diskHistory struct {
	written  entries // everything passed to the log writer
	durable  entries // what the log writer has reported as durable
	accepted zxid.Epoch
	promised zxid.ServerID
	marked   zxid.Zxid // the newest configuration that the log writer has noted as committed
	queue    []zab.PersistOp
	// configurations are the records in written that contain a configuration.
	configurations []zxid.Zxid
}

// noteQueued records an operation that was passed to the log writer.
func (l *diskHistory) noteQueued(op *zab.PersistOp, installed entry) {
	l.queue = append(l.queue, *op)
	l.written = applyOp(l.written, op, installed)
	if op.Kind == zab.PersistTruncate || op.Kind == zab.PersistInstall {
		l.configurations = slices.DeleteFunc(l.configurations, func(z zxid.Zxid) bool { return z > op.Zxid })
	}
	l.noteConfigurations(op.Records)
}

func (l *diskHistory) noteConfigurations(recs []record.Record) {
	for _, r := range recs {
		if isConfigurationRecord(r) {
			l.configurations = append(l.configurations, r.Zxid)
		}
	}
}

func isConfigurationRecord(r record.Record) bool {
	return r.Kind != record.Transaction && len(r.Body()) > 0
}

// applyOp returns the entries that a log has after op. If op is a PersistInstall, the argument 'installed' is the last
// record of its snapshot.
func applyOp(e entries, op *zab.PersistOp, installed entry) entries {
	switch op.Kind {
	case zab.PersistAppend:
		for _, r := range op.Records {
			e = append(e, entry{r.Zxid, r.Chain})
		}
	case zab.PersistTruncate:
		e = slices.Clip(e.through(op.Zxid))
	case zab.PersistInstall:
		if !e.contains(installed) {
			e = append(entries{}, installed)
		}
		e = slices.Clip(e.through(op.Zxid))
	case zab.PersistPromise, zab.PersistBarrier, zab.PersistMark:
	}
	return e
}

// markDurableThrough records that the operations up to seq were reported as durable.
func (l *diskHistory) markDurableThrough(seq uint64) {
	for len(l.queue) > 0 && l.queue[0].Seq <= seq {
		op := &l.queue[0]
		installed, _ := l.written.at(op.Zxid)
		l.durable = applyOp(l.durable, op, installed)
		if op.Kind == zab.PersistPromise {
			l.accepted, l.promised = op.Epoch, op.To
		}
		if op.Kind == zab.PersistMark {
			l.marked = max(l.marked, op.Zxid)
		}
		l.queue = l.queue[1:]
	}
}

// truncationPoint returns the last record that is certain to survive the unfinished operations. A truncation or the
// installation of a snapshot may have taken effect before the log writer has reported it. The second result is false if
// no unfinished operation removes records.
func (l *diskHistory) truncationPoint() (lowest zxid.Zxid, found bool) {
	for i := range l.queue {
		op := &l.queue[i]
		if (op.Kind == zab.PersistTruncate || op.Kind == zab.PersistInstall) && (!found || op.Zxid < lowest) {
			lowest, found = op.Zxid, true
		}
	}
	return lowest, found
}

// resetAfterRestart resets the history to what a server found on its disk when it started: the applied state
// and the tail of the log.
func (l *diskHistory) resetAfterRestart(applied entry, rec *zab.Recovered) {
	kept := l.written.through(applied.zxid)
	if !kept.contains(applied) {
		kept = kept[:0]
		if applied.zxid != 0 {
			kept = entries{applied}
		}
	}
	l.durable = slices.Clone(kept)
	for _, r := range rec.Tail {
		l.durable = append(l.durable, entry{r.Zxid, r.Chain})
	}
	l.written = slices.Clone(l.durable)
	l.accepted, l.promised, l.queue = rec.Accepted, rec.PromisedTo, nil
	l.configurations = slices.DeleteFunc(l.configurations, func(z zxid.Zxid) bool { return z > applied.zxid })
	l.noteConfigurations(rec.Tail)
}
