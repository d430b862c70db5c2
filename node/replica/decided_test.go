package replica

import (
	"math/rand/v2"
	"testing"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The log of server 2 ends with a record that no other server has. Its leader replaces the record, and the
// others commit the next ones before server 2's disk has done anything. Then a seal must not mark the end of
// the old log as committed.
func TestSealMarksOnlyCommittedRecords(t *testing.T) {
	cfg := zab.AppendConfiguration(nil, &zab.Configuration{Members: []zab.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}}})
	epoch1 := record.View(record.Append(nil, 0, zxid.New(1, 0), record.Epoch, cfg))
	orphan := record.View(record.Append(nil, epoch1.Chain, zxid.New(1, 1), record.Transaction, nil))
	epoch2 := record.View(record.Append(nil, epoch1.Chain, zxid.New(2, 0), record.Epoch, nil))

	r := New(Options{ElectionTiming: election.DefaultTiming(), Random: rand.New(rand.NewPCG(1, 2)),
		Zab: zab.Options{Self: 2, Timing: zab.DefaultTiming(), WindowBytes: 1000, WindowRecords: 10}},
		zab.Recovered{Accepted: 1, PromisedTo: 3, Last: orphan.Zxid, LastChain: orphan.Chain, Spans: []record.Span{{Epoch: 1, Last: 1}},
			Tail: []record.Record{epoch1, orphan}}, NewState())
	r.Tick(1000, 1000)
	r.Core().Follow(1)
	r.core.LinkUp(1, 1, zab.Incarnation{})
	r.HandleMessage(1, &zab.Message{Kind: zab.NewEpoch, Epoch: 2, Seq: 1})
	for _, op := range r.Ready().Persist {
		r.core.Persisted(op.Seq)
	}
	r.HandleMessage(1, &zab.Message{Kind: zab.Truncate, Epoch: 2, Zxid: epoch1.Zxid})
	r.HandleMessage(1, &zab.Message{Kind: zab.Proposal, Epoch: 2, Prev: epoch1.Zxid, Runs: [][]byte{epoch2.Raw}, Commit: epoch2.Zxid})
	if !r.Ready().Apply {
		t.Fatal("nothing to apply")
	}
	r.Apply(&loneLeader{Replica: r})
	if got := r.State().Zxid; got != epoch2.Zxid {
		t.Fatalf("applied %s, want %s", got, epoch2.Zxid)
	}
	if got := r.LastAppliedAndDurable(); got != epoch1.Zxid {
		t.Errorf("a seal may say %s, want %s: the log still ends with %s", got, epoch1.Zxid, orphan.Zxid)
	}
}
