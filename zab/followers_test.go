package zab

import (
	"errors"
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// commitWithoutServer3 commits n records with server 2 only, so that server 3 lags.
func (s *scriptedServer) commitWithoutServer3(n int) {
	for range n {
		s.Propose(write)
		s.run()
		s.acknowledgeFrom(s.Last(), 2)
	}
}

// A follower that is nearly up to date may serve clients. A configuration that needs a
// follower that lags is refused.
func TestLaggingFollower(t *testing.T) {
	s := servingLeader(t)
	s.opt.HistoryBytes = 1 << 20
	s.commitWithoutServer3(upToDateLag + 10)
	if err := s.CheckReconfigure(members(1, 3)); !errors.Is(err, ErrReconfigNoQuorum) {
		t.Errorf("a configuration that needs a lagging server: %v", err)
	}
	followerLast := zxid.New(3, 0)
	s.LinkDown(3)
	s.LinkUp(3, 3, Incarnation{3})
	s.Step(3, &Message{Kind: FollowerInfo, Accepted: 3, Zxid: followerLast})
	s.run()
	s.Step(3, &Message{Kind: AckEpoch, Epoch: 3, Seq: s.lead.link(3).offer, Vote: true, Zxid: followerLast,
		Spans: []record.Span{{Epoch: 2, Last: 1}, {Epoch: 3}}})
	s.run()
	if s.acknowledgeFrom(followerLast, 3); s.lead.link(3).stage == upToDate {
		t.Error("a follower that lacks 2,010 records may serve clients")
	}
	for l := s.lead.link(3); l.matched < l.sent; {
		s.acknowledgeFrom(l.sent, 3)
	}
	if s.lead.link(3).stage != upToDate {
		t.Error("a follower that has everything may not serve clients")
	}
}

// Leadership goes to the follower with the most records.
func TestMostAdvancedFollowerTakesOver(t *testing.T) {
	s := servingLeader(t)
	s.commitWithoutServer3(3)
	if !s.HandOver(0, "test") {
		t.Fatal("no server takes over")
	}
	for _, m := range sent(s.run(), HandOver) {
		if m.Seq != 2 {
			t.Errorf("server %d takes over, want 2", m.Seq)
		}
	}
}

// An operator may choose another follower, if it can take over.
func TestChosenFollowerTakesOver(t *testing.T) {
	s := servingLeader(t)
	s.commitWithoutServer3(3)
	if s.HandOver(9, "test") || s.Role() != Leading {
		t.Error("a server that does not follow takes over")
	}
	if !s.HandOver(3, "test") {
		t.Fatal("server 3 does not take over")
	}
	for _, m := range sent(s.run(), HandOver) {
		if m.Seq != 3 {
			t.Errorf("server %d takes over, want 3", m.Seq)
		}
	}
}

// A new epoch frees a server that promised a higher epoch to another leader. But the leader renews
// its epoch only at intervals, whatever such servers do.
func TestStuckFollowersAreFreedAtIntervals(t *testing.T) {
	s := servingLeader(t)
	s.lead.nextStuckRenewal = s.now + 100
	s.Step(3, &Message{Kind: NackEpoch, Accepted: 5})
	if s.Phase() != Broadcast {
		t.Error("the epoch is renewed again immediately")
	}
	s.Tick(s.now + 100)
	s.Step(3, &Message{Kind: NackEpoch, Accepted: 5})
	if s.Phase() != Discovery || s.lead.nextStuckRenewal <= s.now {
		t.Errorf("phase %v, next renewal in %d ms", s.Phase(), s.lead.nextStuckRenewal-s.now)
	}
}

// A server adopts a configuration from another server only if both belong to the same cluster.
func TestMembersOfAnotherClusterAreIgnored(t *testing.T) {
	for _, cluster := range []byte{0, 9} {
		c := newTestCore(1)
		c.members.learn(configAt{1, threeVoters()})
		other := threeVoters()
		other.Cluster[0] = cluster
		learned := c.learnFrom(&Message{ConfigZxid: 7, Config: AppendConfiguration(nil, other)})
		if learned != (cluster == 0) || c.Configuration().Cluster != [16]byte{} {
			t.Errorf("cluster %d: learned %v", cluster, learned)
		}
	}
}

// A few large records take long on a slow link. Operators must not stop the next server in the meantime.
func TestReturningFollowerIsNotSyncedYet(t *testing.T) {
	s := servingLeader(t)
	s.commitWithoutServer3(10)
	followerLast := zxid.New(3, 0)
	s.LinkDown(3)
	s.LinkUp(3, 3, Incarnation{3})
	s.Step(3, &Message{Kind: FollowerInfo, Accepted: 3, Zxid: followerLast})
	s.run()
	s.Step(3, &Message{Kind: AckEpoch, Epoch: 3, Seq: s.lead.link(3).offer, Vote: true, Zxid: followerLast,
		Spans: []record.Span{{Epoch: 2, Last: 1}, {Epoch: 3}}})
	s.run()
	if s.acknowledgeFrom(followerLast, 3); s.lead.link(3).stage != upToDate || s.Synced(3) {
		t.Errorf("without its last ten records: stage %v, synced %v", s.lead.link(3).stage, s.Synced(3))
	}
	if s.acknowledgeFrom(s.Last(), 3); !s.Synced(3) {
		t.Error("a follower that has everything is not synced")
	}
}
