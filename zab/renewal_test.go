package zab

import (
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

// A server may dial an earlier leader that follows another by now. It must not wait for that one's silence.
func TestFollowerSaysThatItDoesNotLead(t *testing.T) {
	c := newTestCore(1)
	c.Follow(2)
	c.LinkUp(7, 3, Incarnation{3})
	if got := sent(c.Ready(), Goodbye); len(got) != 1 {
		t.Errorf("%d goodbyes, want one", len(got))
	}
}
