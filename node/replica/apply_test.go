package replica

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// store completes the disk work without applying anything, and returns the newest acknowledgement.
func (o *testFollower) store() (acknowledged zxid.Zxid) {
	for range 2 {
		rd := o.Ready()
		for i := range rd.Persist {
			o.core.Persisted(rd.Persist[i].Seq)
		}
		for i := range rd.Send {
			if m := &rd.Send[i].M; m.Kind == zab.Acknowledge {
				acknowledged = m.Zxid
			}
		}
	}
	return acknowledged
}

func TestFullBacklogIsNotAcknowledged(t *testing.T) {
	follower := newTestFollower(t)
	large := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpDelete, Origin: 2, Body: make([]byte, 500_000)})
	acknowledged := zxid.Zxid(0)
	for range 100 {
		follower.propose(follower.last.Zxid+1, record.Transaction, large)
		acknowledged = max(acknowledged, follower.store())
	}
	if n := acknowledged.Counter(); n < 60 || n > 70 {
		t.Errorf("%d records of 500 KB were acknowledged and not applied, want 32 MiB", n)
	}
	for follower.Apply(follower) {
	}
	if acknowledged = follower.store(); acknowledged != follower.last.Zxid {
		t.Errorf("after all is applied, %s is acknowledged, want %s", acknowledged, follower.last.Zxid)
	}
}

func TestFollowerThatAppliesSlowlyLags(t *testing.T) {
	follower := newTestFollower(t)
	follower.propose(follower.last.Zxid+1, record.Transaction, createTransaction(2, "/a"))
	for now := clock.Millis(1000); now < 1200+follower.core.SyncLimit(); now += 50 {
		follower.HandleMessage(follower.link, &zab.Message{Kind: zab.Ping, Commit: follower.last.Zxid})
		follower.core.Tick(now)
		follower.store()
	}
	if !follower.core.Lagging() || follower.core.Serving() {
		t.Errorf("lagging: %t, serving: %t, although a committed record has waited for longer than sync_limit",
			follower.core.Lagging(), follower.core.Serving())
	}
}

func TestBacklogDelaysNeitherSyncsNorExpiry(t *testing.T) {
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	leader.opt.ApplyCostMax = 1
	leader.ReadIndex(1)
	leader.expiry = nil // as in a leader that has only just applied its epoch record
	answered := uint64(0)
	for range 10 {
		leader.Submit(createTransaction(1, "/a"))
		leader.Submit(createTransaction(1, "/b"))
		for range 2 {
			rd := leader.Ready()
			for i := range rd.Persist {
				leader.core.Persisted(rd.Persist[i].Seq)
			}
			answered = max(answered, rd.ReadIndex)
		}
		if more := leader.Apply(leader); !more {
			t.Fatal("the backlog is empty")
		}
		leader.ReadIndex(leader.lastReadRound + 1)
	}
	if answered < 3 || leader.expiry == nil {
		t.Errorf("%d rounds of syncs were answered; sessions expire: %t", answered, leader.expiry != nil)
	}
}
