package election

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Servers 1 and 4 of four have both won, and server 2 follows server 1.
func TestSplitWinnersDoNotWait(t *testing.T) {
	for name, c := range map[string]struct {
		thirdFollows zxid.ServerID
		rivalLast    zxid.Zxid
		gives        bool
	}{
		"two against two":              {4, 5, true},
		"the rival has a lower rank":   {4, 4, false},
		"this server has more of them": {1, 5, false},
	} {
		v := newVoter(4)
		local := v.local
		local.Role, local.Leader, local.Live = Leading, 1, true
		v.SetLocal(local)
		for i, leader := range []zxid.ServerID{1, c.thirdFollows, 4} {
			m := v.others[i]
			if m.Role, m.Leader, m.Live = Following, leader, true; leader == m.From {
				m.Role, m.Last = Leading, c.rivalLast
			}
			v.Step(&m)
		}
		if s := v.Ready().Suggestion; (s != nil && s.Follow == 4) != c.gives {
			t.Errorf("%s: suggestion %+v", name, s)
		}
	}
}

// A server that got the leadership by a hand-over has shown that it can lead, and may be needed in the next election.
func TestLeadingEndsThePenalty(t *testing.T) {
	v := newVoter(3)
	v.LeaderFailed()
	if v.LeaderEstablished(); !v.eligible() {
		t.Error("the server may not stand")
	}
}

// Server 1 has won after a cut. Then the heartbeats arrive that server 3 sent as a leader.
func TestWinnerOutlastsLateHeartbeats(t *testing.T) {
	for name, c := range map[string]struct {
		epoch         zxid.Epoch
		secondFollows zxid.ServerID
		gives         bool
	}{
		"the former leader":            {1, 0, false},
		"which still has its follower": {1, 3, true},
		"a later leader":               {2, 0, true},
	} {
		v := newVoter(3)
		local := v.local
		local.Role, local.Leader, local.Live, local.Last = Leading, 1, true, zxid.New(1, 5)
		v.SetLocal(local)
		second, third := v.others[0], v.others[1]
		if c.secondFollows != 0 {
			second.Role, second.Leader, second.Live = Following, c.secondFollows, true
		}
		third.Role, third.Leader, third.LeaderEpoch, third.Established, third.Live = Leading, 3, c.epoch, true, true
		v.Step(&second)
		v.Step(&third)
		if s := v.Ready().Suggestion; (s != nil && s.Follow == 3) != c.gives {
			t.Errorf("%s: suggestion %+v", name, s)
		}
	}
}
