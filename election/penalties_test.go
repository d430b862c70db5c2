package election

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A leader whose port does not answer is not suggested again for a while, even if it announces itself.
func TestUnreachableLeaderIsNotSuggested(t *testing.T) {
	for _, m := range []Message{{Kind: Heartbeat, Role: Leading, Established: true, LeaderEpoch: 2, Leader: 3,
		Heard: []zxid.ServerID{1}}, {Kind: Coordinator, Last: 9}} {
		m.From = 3
		server := newVoter(3)
		server.FollowFailed(3)
		if server.Step(&m); server.Ready().Suggestion != nil {
			t.Errorf("%s: suggested again immediately", m.Kind)
		}
		server.now += server.opt.Timing.PenaltyMax
		if server.Step(&m); server.Ready().Suggestion == nil {
			t.Errorf("%s: never suggested again", m.Kind)
		}
	}
}

// Whichever server wins an election, the failures to follow another server in it do not count in the next one.
func TestFollowFailuresEndWithTheElection(t *testing.T) {
	for name, end := range map[string]func(*Core){
		"another server leads": func(c *Core) { c.Followed(2) },
		"this server leads":    (*Core).LeaderEstablished,
	} {
		server := newVoter(3)
		for range 6 {
			server.FollowFailed(3)
		}
		end(server.Core)
		server.now += server.opt.Timing.PenaltyMax
		server.FollowFailed(3)
		if wait := server.peers[3].suspendedUntil - server.now; wait > 2*server.opt.Timing.Heartbeat {
			t.Errorf("%s: server 3 is suspended for %d ms after one failure to follow it", name, wait)
		}
	}
}

// Failures before a success do not count: a leader that fails again is suspended as briefly as the first time.
func TestSuccessEndsPenalties(t *testing.T) {
	server := newVoter(3)
	for range 6 {
		server.FollowFailed(3)
	}
	for range 20 {
		server.countUnusedVeto(3)
	}
	server.Followed(3)
	server.now += 2 * server.opt.Timing.PenaltyMax
	server.FollowFailed(3)
	if wait := server.peers[3].suspendedUntil - server.now; wait > 2*server.opt.Timing.Heartbeat {
		t.Errorf("suspended for %d ms after one failure to follow it", wait)
	}
	server.countUnusedVeto(3)
	server.countUnusedVeto(3)
	if wait := server.peers[3].suspendedUntil - server.now; wait > 2*server.opt.Timing.PenaltyMin {
		t.Errorf("suspended for %d ms after one unused veto", wait)
	}
}

// Rule failed-leader-waits: after a series of failed elections, all followers may have long penalties. These must end soon,
// because the new leader may fail at any time.
func TestPenaltyEndsUnderAWorkingLeader(t *testing.T) {
	for _, followed := range []bool{false, true} {
		server := newVoter(3)
		for range 10 {
			server.LeaderFailed()
		}
		if followed {
			server.Followed(2)
		}
		if server.run(2000); server.campaigned() != followed {
			t.Errorf("followed a leader: %t; stood for election within 2 s: %t", followed, server.campaigned())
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

// Rule failed-leader-waits. The last heartbeat of a winner that has died must not extend the wait for ever.
func TestADeadWinnerExtendsNoPenalty(t *testing.T) {
	server := newVoter(3)
	server.LeaderFailed()
	server.hear(leads(3, 0))
	server.Refused(3)
	server.others = []Message{looks(2)}
	server.run(2000)
	require.True(t, server.campaigned())
}

// Rule unused-veto-lapses. A veto counts as used only by a win that this server can follow.
func TestAWinMakesUpForAnUnusedVeto(t *testing.T) {
	for _, followsAnother := range []bool{false, true} {
		server := newVoter(3)
		server.others = []Message{outranks(3)}
		server.run(600)
		if followsAnother {
			server.join(2, 0)
		}
		server.hear(Message{Kind: Coordinator, From: 3, Last: 9})
		if !followsAnother {
			server.join(3, 0)
		}
		server.leave()
		server.run(600)
		require.Equal(t, followsAnother, server.campaigned())
	}
}

// A member can be removed while this server waits for it.
func TestAServerStopsWaitingForAFormerPeer(t *testing.T) {
	server := newVoter(3)
	server.hear(outranks(3))
	server.others = []Message{looks(2)}
	without3 := func(l *Local) {
		l.Peers = l.Peers[:1]
		l.Electorates[0] = l.Electorates[0][:2]
	}
	server.change(without3)
	for range 60 {
		server.run(10)
		server.change(without3)
	}
	require.False(t, server.Knows(3))
	require.True(t, server.campaigned())
}

// Rule failed-leader-waits: only failures in a row lengthen the penalty.
func TestAFailureAfterASuccessCostsTheShortestPenalty(t *testing.T) {
	server := newVoter(3)
	for range 10 {
		server.LeaderFailed()
	}
	server.LeaderEstablished()
	server.LeaderFailed()
	server.run(2 * server.opt.Timing.PenaltyMin)
	require.True(t, server.campaigned())
}

// Rule failed-leader-waits: a long penalty lasts as long as other servers use the time, and a few seconds more.
func TestPenaltyEndsIfNoServerTriesToLead(t *testing.T) {
	server := newVoter(3)
	for range 10 {
		server.LeaderFailed()
	}
	server.others = []Message{looks(2), leads(3, 0)}
	server.run(5000)
	server.others = []Message{looks(2), looks(3)}
	server.run(2900)
	require.False(t, server.campaigned())
	server.run(300)
	require.True(t, server.campaigned())
}

func TestCallingAnElectionEndsThePenalty(t *testing.T) {
	server := newVoter(3)
	server.LeaderFailed()
	server.hear(server.others...)
	require.False(t, server.sends(Election))
	server.CallElection()
	require.True(t, server.sends(Election))
}
