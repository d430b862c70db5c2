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
