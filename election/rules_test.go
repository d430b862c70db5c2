package election

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// voter is one of several servers. The test plays the others.
type voter struct {
	*Core
	others      []Message // the heartbeats of the others, repeated periodically
	sent        []Outbound
	suggestions []Suggestion
	answer      func(to zxid.ServerID, m *Message) // how another server reacts to a message
}

// newVoter returns server 1 of n. It has no leader and hears the others.
func newVoter(n int) *voter {
	server := &voter{Core: New(Options{Self: 1, Timing: DefaultTiming(), Random: rand.New(rand.NewPCG(1, 2))})}
	local := Local{Last: 5, Eligible: true, Electorates: [][]quorum.Voter{{{ID: 1}}}}
	for id := zxid.ServerID(2); int(id) <= n; id++ {
		local.Electorates[0], local.Peers = append(local.Electorates[0], quorum.Voter{ID: id}), append(local.Peers, id)
		server.others = append(server.others, Message{Kind: Heartbeat, From: id, Last: 1, Connected: true,
			Heard: []zxid.ServerID{1}})
	}
	server.SetLocal(local)
	server.now = 1000
	return server
}

// collectReady records what the server sends and suggests, and lets the other servers answer.
func (v *voter) collectReady() {
	rd := v.Ready()
	v.sent = append(v.sent, rd.Send...)
	if rd.Suggestion != nil {
		v.suggestions = append(v.suggestions, *rd.Suggestion)
	}
	for _, o := range rd.Send {
		if v.answer != nil {
			v.answer(o.To, &o.M)
		}
	}
}

// run lets ms milliseconds pass, with heartbeats from the others. It stops early at the first suggestion.
func (v *voter) run(ms clock.Millis) {
	for end := v.now + ms; v.now < end && len(v.suggestions) == 0; {
		v.Tick(v.now + 10)
		if v.now%50 == 0 {
			for i := range v.others {
				m := v.others[i]
				v.Step(&m)
			}
		}
		v.collectReady()
	}
}

func (v *voter) campaigned() bool {
	return slices.ContainsFunc(v.sent, func(o Outbound) bool { return o.M.Kind == Election })
}

// A server that objects to every candidate but never leads loses its veto. It may be unable to
// lead, and must not block the others.
func TestUnusedVetoLapses(t *testing.T) {
	server := newVoter(3)
	server.others[1].Last, server.others[1].Eligible = 9, true
	server.answer = func(to zxid.ServerID, m *Message) {
		if m.Kind == Election {
			kind := LowerID
			if to == 3 {
				kind = HigherID
			}
			server.Step(&Message{Kind: kind, From: to, Round: m.Round})
		}
	}
	server.run(10_000)
	if len(server.suggestions) != 1 || !server.suggestions[0].Lead {
		t.Errorf("after 10 s of vetoes: %+v, want this server to lead", server.suggestions)
	}
}

// A link that was down needs several heartbeats to count as up again.
func TestFlappingLinkComesUpSlowly(t *testing.T) {
	server := newVoter(3)
	receiveHeartbeat := func() { m := server.others[1]; server.Step(&m) }
	if receiveHeartbeat(); !server.up(3) {
		t.Fatal("the first contact does not bring the link up")
	}
	server.Tick(server.now + 2*server.opt.Timing.LinkTimeout)
	for n := 1; n <= 3; n++ {
		if receiveHeartbeat(); server.up(3) != (n == 3) {
			t.Errorf("up after %d heartbeats: %v", n, server.up(3))
		}
	}
	if server.Refused(3); server.up(3) {
		t.Error("a server whose process does not run counts as up")
	}
	if receiveHeartbeat(); !server.up(3) {
		t.Error("a restarted process is treated as a flapping link")
	}
}

// The supporter of a candidate stands as soon as that candidate gives up.
func TestCandidateWithdraws(t *testing.T) {
	for _, withdraws := range []bool{true, false} {
		server := newVoter(3)
		server.run(50)
		server.becomeProbing(0)
		server.Step(&Message{Kind: Election, From: 3, Last: 9, Round: 1})
		server.collectReady()
		if withdraws {
			server.Step(&Message{Kind: Withdraw, From: 3, Round: 1})
		}
		server.sent = nil
		if server.run(150); server.campaigned() != withdraws {
			t.Errorf("withdrawn: %v; stood: %v", withdraws, server.campaigned())
		}
	}
}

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

// Support for an earlier round does not count in this one.
func TestSupportCountsForOneRound(t *testing.T) {
	server := newVoter(3)
	for server.run(10); server.phase != campaigning; server.run(10) {
		if server.now > 5000 {
			t.Fatal("the server never stands")
		}
	}
	server.Step(&Message{Kind: LowerID, From: 2, Round: server.round - 1})
	server.Step(&Message{Kind: LowerID, From: 3, Round: server.round + 1})
	if server.collectReady(); len(server.suggestions) != 0 {
		t.Errorf("won with answers to other rounds: %+v", server.suggestions)
	}
	server.Step(&Message{Kind: LowerID, From: 2, Round: server.round})
	server.Step(&Message{Kind: LowerID, From: 3, Round: server.round})
	if server.collectReady(); len(server.suggestions) != 1 {
		t.Error("did not win with the answers to this round")
	}
}

// A leader that has named its successor still seems to lead until its next heartbeat arrives. The successor must not
// follow it.
func TestSuccessorDoesNotFollowTheLeaderThatLeft(t *testing.T) {
	server := newVoter(3)
	server.others[1].Role, server.others[1].Leader, server.others[1].LeaderEpoch, server.others[1].Established = Leading, 3, 4, true
	local := server.local
	local.Role = Following
	server.SetLocal(local)
	server.Step(&server.others[1])
	server.LeaderLeft(4)
	local.Role = Leading
	server.SetLocal(local)
	if server.collectReady(); len(server.suggestions) > 0 {
		t.Errorf("the successor was advised: %+v", server.suggestions)
	}
}

// A server with a full disk campaigns only if those with disk space are not a quorum. So reads are served even if all disks
// are full.
func TestServerWithFullDiskCampaignsOnlyIfNeeded(t *testing.T) {
	for withSpace := range 3 {
		server := newVoter(3)
		local := server.local
		local.Full, local.Eligible = true, false
		server.SetLocal(local)
		server.Ready()
		for i := range server.others {
			m := &server.others[i]
			m.Eligible = i < withSpace
			server.Step(m)
		}
		local.Eligible = true
		server.SetLocal(local)
		server.run(2000)
		if campaigned := server.campaigned(); campaigned != (withSpace < 2) {
			t.Errorf("%d others have disk space: it stood for election: %v", withSpace, campaigned)
		}
		if slices.ContainsFunc(server.sent, func(o Outbound) bool { return o.M.Eligible }) {
			t.Error("it claims to have disk space")
		}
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
		if server.run(3000); server.campaigned() != followed {
			t.Errorf("followed a leader: %t; stood for election within 3 s: %t", followed, server.campaigned())
		}
	}
}

// leaveLeader makes the server follow server 3 in epoch 7, with server 2, and then lose it. The others have yet to say so.
func (v *voter) leaveLeader() {
	looking := v.local
	following := looking
	following.Role = Following
	following.Leader = 3
	following.LeaderEpoch = 7
	following.Established = true
	following.Live = true
	v.SetLocal(following)
	for i := range v.others[:2] {
		m := &v.others[i]
		m.Role = Following
		m.Leader = 3
		m.LeaderEpoch = 7
		m.Established = true
		m.Live = true
	}
	v.others[1].Role = Leading
	v.run(100)
	v.SetLocal(looking)
	v.collectReady()
}

func TestLeaderThatWasLeftNeedsAFreshHeartbeat(t *testing.T) {
	server := newVoter(3)
	server.leaveLeader()
	server.Step(&Message{Kind: LeaderIs, From: 2, Leader: 3, LeaderEpoch: 7, Established: true})
	server.run(50)
	require.Empty(t, server.suggestions, "these reports may be older than the leader's goodbye")
	server.run(50)
	require.Len(t, server.suggestions, 1, "the leader still works")
	require.Equal(t, zxid.ServerID(3), server.suggestions[0].Follow)
}

// The highest rank may notice the loss of the leader only after it has answered a candidate.
func TestCandidateYieldsToAHigherRankThatNoticesLate(t *testing.T) {
	server := newVoter(3)
	late := &server.others[1]
	late.Last = 9
	late.Eligible = true
	late.Role = Following
	server.run(50)
	require.True(t, server.campaigned())
	server.Step(&Message{Kind: LowerID, From: 2, Round: server.round})
	late.Role = Looking
	server.run(200)
	require.Empty(t, server.suggestions)
}

// A write that reaches the disk during an election raises a rank.
func TestServerStandsOnceItOutranksTheExpectedWinner(t *testing.T) {
	server := newVoter(3)
	server.others[1].Last = 6
	server.others[1].Eligible = true
	server.Step(&server.others[1])
	require.Equal(t, standingBy, server.phase)
	local := server.local
	local.Last = 7
	server.SetLocal(local)
	server.Step(&Message{Kind: Election, From: 3, Last: 6, Round: 1})
	server.collectReady()
	require.True(t, server.campaigned())
}

func TestAQuorumDecidesTheRoomForTheTree(t *testing.T) {
	for rooms, want := range map[[3]int64]int64{
		{10, 20, 30}: 20,
		{30, 10, 10}: 10,
		{5, 60, 60}:  60,
		{10, 0, 30}:  30, // 0 is a server that gives no number
		{0, 10, 20}:  20,
		{10, 0, 0}:   0,
	} {
		server := newVoter(3)
		for i := range server.others {
			server.others[i].TreeRoom = rooms[1+i]
			server.Step(&server.others[i])
		}
		if got := server.QuorumTreeRoom(rooms[0]); got != want {
			t.Errorf("rooms %v: got %d, want %d", rooms, got, want)
		}
	}
}
