package main

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// disk imitates a data directory.
type disk struct {
	unsynced []zab.PersistOp // a crash loses these

	log        []record.Record
	promised   zxid.Epoch // the server follows no leader of an earlier epoch
	promisedTo zxid.ServerID
	members    zxid.Zxid // the last committed record that lists the members
}

func (d *disk) write(op zab.PersistOp) {
	// Copy the records, because zab.Core reuses the slices in its Ready.
	op.Records = slices.Clone(op.Records)
	d.unsynced = append(d.unsynced, op)
}

// sync makes the writes durable in their order, and returns their numbers.
func (d *disk) sync() (durable []uint64) {
	for _, op := range d.unsynced {
		switch op.Kind {
		case zab.PersistAppend:
			d.log = append(d.log, op.Records...)
		case zab.PersistTruncate:
			d.log = slices.DeleteFunc(d.log, func(r record.Record) bool { return r.Zxid > op.Zxid })
		case zab.PersistPromise:
			d.promised, d.promisedTo = op.Epoch, op.To
		case zab.PersistMark:
			d.members = op.Zxid
		case zab.PersistBarrier, zab.PersistInstall: // a barrier writes nothing; install is for snapshots
		}
		durable = append(durable, op.Seq)
	}
	d.unsynced = nil
	return durable
}

func (d *disk) losePower() { d.unsynced = nil }

// recover returns what a starting server finds. It applies none of the log, because only a leader
// can tell which records are committed.
func (d *disk) recover() zab.Recovered {
	found := zab.Recovered{Accepted: d.promised, PromisedTo: d.promisedTo, Tail: d.log}
	for _, r := range d.log {
		found.Last, found.LastChain = r.Zxid, r.Chain
		found.Spans = record.ExtendSpans(found.Spans, r.Zxid)
		if r.Zxid == d.members {
			// Decoding cannot fail, because zab.Core has encoded the record.
			found.Committed, _ = zab.DecodeConfiguration(r.Body())
			found.CommittedAt = r.Zxid
		}
	}
	return found
}
