package zab

import (
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestRenewalAdoptsNothing(t *testing.T) {
	s := servingLeader(t)
	other := zxid.New(4, 1)
	s.renew()
	s.Step(2, &Message{Kind: FollowerInfo, Accepted: 4, Zxid: other})
	s.run()
	s.Step(2, &Message{Kind: AckEpoch, Epoch: 5, Seq: s.lead.link(2).offer, Vote: true, Zxid: other,
		Spans: []record.Span{{Epoch: 2, Last: 1}, {Epoch: 3}, {Epoch: 4, Last: 1}}})
	if s.Role() != Looking {
		t.Error("the leader keeps its links and its queue although another server has led")
	}
}

// Another server has led epoch 4, and a third one has tried epoch 5, so server 2 answers without a vote.
func TestRenewalConfirmsNoReads(t *testing.T) {
	s := servingLeader(t)
	other := zxid.New(4, 1)
	s.ReadIndex(1)
	s.run()
	s.renew()
	s.ReadIndex(2)
	s.Step(2, &Message{Kind: FollowerInfo, Accepted: 4, Zxid: other})
	s.run()
	s.Step(2, &Message{Kind: AckEpoch, Epoch: 5, Seq: s.lead.link(2).offer, Zxid: other,
		Spans: []record.Span{{Epoch: 2, Last: 1}, {Epoch: 3}, {Epoch: 4, Last: 1}}})
	s.Step(2, &Message{Kind: Pong, Seq: s.lead.pingSeq})
	if g := s.Ready().Grants; len(g) > 0 {
		t.Errorf("granted %v, although %s may be committed", g, other)
	}
}

// stuckFollower makes server 3 reconnect to a leader that may not renew its epoch yet. It has accepted a later epoch.
func stuckFollower(s *scriptedServer) {
	s.lead.nextStuckRenewal = s.now + 1
	s.LinkUp(7, 3, Incarnation{3})
	s.Step(7, &Message{Kind: FollowerInfo, Accepted: 4})
	s.Step(7, &Message{Kind: NackEpoch, Accepted: 4})
}

// The ping for a read must not begin a renewal that is due, or the read would keep its index of the old epoch.
func TestReadBeginsNoRenewal(t *testing.T) {
	s := servingLeader(t)
	s.Tick(s.now)
	stuckFollower(s)
	s.Tick(s.now + 1)
	s.ReadIndex(1)
	s.run()
	if s.Phase() != Broadcast {
		t.Errorf("phase %v after a read, which waits with %+v", s.Phase(), s.lead.reads)
	}
}

func TestReadsDoNotPostponeARenewal(t *testing.T) {
	s := servingLeader(t)
	s.Tick(s.now)
	stuckFollower(s)
	for round := range uint64(s.opt.Timing.Ping) {
		s.ReadIndex(round + 1)
		s.run()
		s.Tick(s.now + 1)
	}
	if !s.lead.renewing {
		t.Error("the stuck follower is still waiting")
	}
}

func TestReadsAreAnsweredAfterARenewal(t *testing.T) {
	s := servingLeader(t)
	s.ReadIndex(1)
	s.run()
	last := s.Last()
	s.renew()
	s.Step(2, &Message{Kind: FollowerInfo, Accepted: 3, Zxid: last})
	s.run()
	s.Step(2, &Message{Kind: AckEpoch, Epoch: 4, Seq: s.lead.link(2).offer, Vote: true, Zxid: last, Spans: slices.Clone(s.spans)})
	s.run()
	s.acknowledgeFrom(s.Last(), 2)
	s.Step(2, &Message{Kind: Pong, Seq: s.lead.pingSeq})
	if g := s.Ready().Grants; len(g) != 1 || g[0] != (Grant{1, zxid.New(4, 0)}) {
		t.Errorf("grants %v, want round 1 at the new epoch's first record", g)
	}
}

// A server may dial an earlier leader that follows another by now. It must be told so at once, instead of waiting for a
// timeout.
func TestFollowerSaysThatItDoesNotLead(t *testing.T) {
	c := newTestCore(1)
	c.Follow(2)
	c.LinkUp(7, 3, Incarnation{3})
	if got := sent(c.Ready(), Goodbye); len(got) != 1 {
		t.Errorf("%d goodbyes, want one", len(got))
	}
}
