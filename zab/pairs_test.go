package zab

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// distantLeader leads servers 2 and 3, which are far away.
func distantLeader(t *testing.T) *scriptedServer {
	t.Helper()
	s := servingLeader(t)
	for id := zxid.ServerID(2); id <= 5; id++ {
		s.SetRoundTrip(id, 30)
	}
	return s
}

func (s *scriptedServer) write() zxid.Zxid {
	return s.Propose(func(b []byte) []byte { return append(b, "write"...) })
}

func TestLeaderAcknowledgesToPairsOnly(t *testing.T) {
	for name, test := range map[string]struct {
		prepare func(*scriptedServer)
		want    int
	}{
		"three voters":    {func(*scriptedServer) {}, 2},
		"a near follower": {func(s *scriptedServer) { s.SetRoundTrip(2, pairRoundTripMin-1) }, 1},
		"an observer":     {func(s *scriptedServer) { s.addGuest(4) }, 2},
		"four voters":     {func(s *scriptedServer) { s.addGuest(4); s.acknowledgeFrom(s.reconfigure(1, 2, 3, 4), 2, 3, 4) }, 0},
		"members change":  {func(s *scriptedServer) { s.reconfigure(1, 2) }, 0},
		"weights": {func(s *scriptedServer) {
			heavy := members(1, 2, 3)
			heavy[0].Vote.Weight, heavy[1].Vote.Weight, heavy[2].Vote.Weight = 1, 3, 1
			require.NoError(t, s.Reconfigure(heavy, 0, 0))
			s.run()
			s.acknowledgeFrom(s.Last(), 2, 3)
		}, 1},
	} {
		s := distantLeader(t)
		test.prepare(s)
		s.write()
		rd := s.Ready()
		if early := sent(rd, Acknowledge); len(early) != 0 {
			t.Errorf("%s: acknowledged %v before the sync", name, early)
		}
		if got := sent(persisted(s.Core, rd), Acknowledge); len(got) != test.want {
			t.Errorf("%s: %d followers got the leader's acknowledgement, want %d", name, len(got), test.want)
		}
	}
}

func TestFollowerCommitsWhatBothHave(t *testing.T) {
	history := leaderWithHistory(t).tail.records
	old, epoch := zxid.New(2, 1), zxid.New(3, 0)
	for name, test := range map[string]struct {
		leaderAcked zxid.Zxid
		synced      bool
		want        zxid.Zxid
	}{
		"both":             {epoch, true, epoch},
		"only the leader":  {epoch, false, 0},
		"an earlier epoch": {old, true, 0},
	} {
		for _, leaderFirst := range []bool{true, false} {
			follower := followerOf(t, 3)
			follower.Step(1, &Message{Kind: Proposal, Epoch: 3, Runs: runs(history)})
			rd, ack := follower.Ready(), &Message{Kind: Acknowledge, Epoch: 3, Zxid: test.leaderAcked}
			if leaderFirst {
				follower.Step(1, ack)
			}
			if test.synced {
				persisted(follower, rd)
			}
			if !leaderFirst {
				follower.Step(1, ack)
			}
			if follower.Committed() != test.want {
				t.Errorf("%s, the leader first %v: committed %s, want %s", name, leaderFirst, follower.Committed(), test.want)
			}
		}
	}
}

// A follower may have answered a write that its leader has not committed yet. A later sync at any server must see it.
func TestReadIndexCoversWhatFollowersMayCommit(t *testing.T) {
	s := distantLeader(t)
	z := s.write()
	s.run()
	s.ReadIndex(1)
	for _, m := range sent(s.Ready(), Ping) {
		s.Step(3, &Message{Kind: Pong, Seq: m.Seq, Time: m.Time})
	}
	if g := s.Ready().Grants; s.Committed() >= z || len(g) != 1 || g[0].Zxid != z {
		t.Errorf("grants %v with %s committed, want one at %s", g, s.Committed(), z)
	}
}
