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
	s.acks(s.Last(), 2)
	s.Step(2, &Message{Kind: Pong, Seq: s.lead.pingSeq})
	if g := s.Ready().Grants; len(g) != 1 || g[0] != (Grant{1, zxid.New(4, 0)}) {
		t.Errorf("grants %v, want round 1 at the new epoch's first record", g)
	}
}

// A server may dial an earlier leader that follows another by now. It must not wait for that one's silence.
func TestFollowerSaysThatItDoesNotLead(t *testing.T) {
	c := newTestCore(1)
	c.Follow(2)
	c.LinkUp(7, 3, Incarnation{3})
	if got := sent(c.Ready(), Goodbye); len(got) != 1 {
		t.Errorf("%d goodbyes, want one", len(got))
	}
}
