package election

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Servers 1 and 4 of four have both won, and server 2 follows server 1.
func TestSplitWinnersDoNotWait(t *testing.T) {
	for name, test := range map[string]struct {
		thirdFollows zxid.ServerID
		rivalLast    zxid.Zxid
		givesUp      bool
	}{
		"two against two":              {4, 5, true},
		"the rival has a lower rank":   {4, 4, false},
		"this server has more of them": {1, 5, false},
	} {
		server := newVoter(4)
		local := server.local
		local.Role, local.Leader, local.Live = Leading, 1, true
		server.SetLocal(local)
		for i, leader := range []zxid.ServerID{1, test.thirdFollows, 4} {
			m := server.others[i]
			if m.Role, m.Leader, m.Live = Following, leader, true; leader == m.From {
				m.Role, m.Last = Leading, test.rivalLast
			}
			server.Step(&m)
		}
		if s := server.Ready().Suggestion; (s != nil && s.Follow == 4) != test.givesUp {
			t.Errorf("%s: suggestion %+v", name, s)
		}
	}
}

// A server that got the leadership by a hand-over has shown that it can lead, and may be needed in the next election.
func TestLeadingEndsThePenalty(t *testing.T) {
	server := newVoter(3)
	server.LeaderFailed()
	if server.LeaderEstablished(); !server.eligible() {
		t.Error("the server may not stand")
	}
}

// Server 1 has won after a partition. Then the heartbeats arrive that server 3 sent as a leader.
func TestWinnerOutlastsLateHeartbeats(t *testing.T) {
	for name, test := range map[string]struct {
		epoch         zxid.Epoch
		secondFollows zxid.ServerID
		givesUp       bool
	}{
		"the former leader":            {1, 0, false},
		"which still has its follower": {1, 3, true},
		"a later leader":               {2, 0, true},
	} {
		server := newVoter(3)
		local := server.local
		local.Role, local.Leader, local.Live, local.Last = Leading, 1, true, zxid.New(1, 5)
		server.SetLocal(local)
		second, third := server.others[0], server.others[1]
		if test.secondFollows != 0 {
			second.Role, second.Leader, second.Live = Following, test.secondFollows, true
		}
		third.Role, third.Leader, third.LeaderEpoch, third.Established, third.Live = Leading, 3, test.epoch, true, true
		server.Step(&second)
		server.Step(&third)
		if s := server.Ready().Suggestion; (s != nil && s.Follow == 3) != test.givesUp {
			t.Errorf("%s: suggestion %+v", name, s)
		}
	}
}
