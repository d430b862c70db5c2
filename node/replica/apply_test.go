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
func (o *origin) store() (acknowledged zxid.Zxid) {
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
	o := newOrigin(t, true)
	large := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpDelete, Origin: 2, Body: make([]byte, 500_000)})
	acknowledged := zxid.Zxid(0)
	for range 100 {
		o.propose(o.last.Zxid+1, record.Transaction, large)
		acknowledged = max(acknowledged, o.store())
	}
	if n := acknowledged.Counter(); n < 60 || n > 70 {
		t.Errorf("%d records of 500 KB were acknowledged and not applied, want 32 MiB", n)
	}
	for o.Apply(o) {
	}
	if acknowledged = o.store(); acknowledged != o.last.Zxid {
		t.Errorf("after all is applied, %s is acknowledged, want %s", acknowledged, o.last.Zxid)
	}
}

func TestFollowerThatAppliesSlowlyLags(t *testing.T) {
	o := newOrigin(t, true)
	o.propose(o.last.Zxid+1, record.Transaction, creation(2, "/a"))
	for now := clock.Millis(1000); now < 1200+o.core.SyncLimit(); now += 50 {
		o.Message(o.link, &zab.Message{Kind: zab.Ping, Commit: o.last.Zxid})
		o.core.Tick(now)
		o.store()
	}
	if !o.core.Lagging() || o.core.Serving() {
		t.Errorf("lagging: %t, serving: %t, although a committed record has waited for longer than sync_limit",
			o.core.Lagging(), o.core.Serving())
	}
}

func TestBacklogDelaysNeitherSyncsNorExpiry(t *testing.T) {
	s := newSolo(t, zab.DefaultCounterLimit)
	s.opt.ApplyCostMax = 1
	s.ReadIndex(1)
	s.expiry = nil // as in a leader that has only just applied its epoch record
	answered := uint64(0)
	for range 10 {
		s.Submit(creation(1, "/a"))
		s.Submit(creation(1, "/b"))
		for range 2 {
			rd := s.Ready()
			for i := range rd.Persist {
				s.core.Persisted(rd.Persist[i].Seq)
			}
			answered = max(answered, rd.ReadIndex)
		}
		if more := s.Apply(s); !more {
			t.Fatal("the backlog is empty")
		}
		s.ReadIndex(s.asked + 1)
	}
	if answered < 3 || s.expiry == nil {
		t.Errorf("%d rounds of syncs were answered; sessions expire: %t", answered, s.expiry != nil)
	}
}
