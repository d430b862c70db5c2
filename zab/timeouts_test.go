package zab

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// timeUntilFalse ticks and calls afterTick until holds is false, and returns how long that took; at most a minute.
func timeUntilFalse(c *Core, holds func() bool, afterTick func()) clock.Millis {
	start := c.now
	for holds() && c.now-start < 60_000 {
		c.Tick(c.now + 10)
		afterTick()
	}
	return c.now - start
}

func wantBetween(t *testing.T, what string, got, least, most clock.Millis) {
	t.Helper()
	if got < least || got > most {
		t.Errorf("%s: %d ms, want %d to %d", what, got, least, most)
	}
}

// servingFollower returns server 2, which follows server 1 on link 1.
func servingFollower(t *testing.T) *scriptedServer {
	t.Helper()
	s := &scriptedServer{t: t, Core: newTestCore(2)}
	s.Follow(1)
	s.LinkUp(1, 1, Incarnation{1})
	s.Step(1, &Message{Kind: NewEpoch, Epoch: 1})
	s.run()
	s.Step(1, &Message{Kind: Proposal, Epoch: 1})
	s.Step(1, &Message{Kind: UpToDate, Epoch: 1})
	if s.run(); !s.Serving() {
		t.Fatal("the follower does not serve")
	}
	return s
}

func TestSilenceOfALeader(t *testing.T) {
	for _, test := range []struct {
		name                   string
		roundTrip, least, most clock.Millis
		afterTick              func(*scriptedServer)
	}{
		{"near", 0, 600, 860, func(*scriptedServer) {}},
		{"far", 500, 2100, 2360, func(*scriptedServer) {}},
		{"beyond the limit", 9000, 10_000, 10_010, func(*scriptedServer) {}},
		{"with heartbeats", 0, 1800, 2560, func(s *scriptedServer) { s.Alive(1) }},
		{"with another server's heartbeats", 0, 600, 860, func(s *scriptedServer) { s.Alive(3) }},
		{"in a long message", 0, 60_000, 60_000, func(s *scriptedServer) { s.Step(1, &Message{Kind: Arriving}) }},
	} {
		s := servingFollower(t)
		s.SetRoundTrip(1, test.roundTrip)
		wantBetween(t, test.name, timeUntilFalse(s.Core, s.Serving, func() { test.afterTick(s) }), test.least, test.most)
	}
}

func TestSilenceOfFollowers(t *testing.T) {
	for _, test := range []struct {
		name                   string
		roundTrip, least, most clock.Millis
		afterTick              func(*scriptedServer)
	}{
		{"near", 0, 500, 510, func(*scriptedServer) {}},
		{"far", 500, 2000, 2010, func(*scriptedServer) {}},
		{"with heartbeats", 0, 1490, 1510, func(s *scriptedServer) { s.Alive(2) }},
		{"with late pongs", 0, 60_000, 60_000, func(s *scriptedServer) { s.Step(2, &Message{Kind: Pong, Time: 1}) }},
		{"with another leader's pings", 0, 500, 510, func(s *scriptedServer) { s.Step(2, &Message{Kind: Ping}) }},
	} {
		s := servingLeader(t)
		s.SetRoundTrip(2, test.roundTrip)
		wantBetween(t, test.name, timeUntilFalse(s.Core, s.Serving, func() { test.afterTick(s) }), test.least, test.most)
	}
}

// The leader's pings wait behind a long message, so the follower answers without one.
func TestArrivingBytesAreAnswered(t *testing.T) {
	s := servingFollower(t)
	s.Step(1, &Message{Kind: Arriving})
	if pongs := sent(s.run(), Pong); len(pongs) != 1 || pongs[0].Seq != 0 {
		t.Errorf("got %v, want one pong that confirms no ping", pongs)
	}
}

func TestFollowerThatSleptKeepsItsLeader(t *testing.T) {
	s := servingFollower(t)
	if s.Tick(s.now + 5000); !s.Serving() {
		t.Error("it blames its leader for its own pause")
	}
	if s.Tick(s.now + s.opt.Timing.SyncLimit + 1); s.Serving() {
		t.Error("it serves after a pause beyond the limit")
	}
}

// A silent follower may only have paused. It does not count as synced, but keeps its link up to the limit.
func TestASilentFollowerLosesItsLink(t *testing.T) {
	s := servingLeader(t)
	answer := func() { s.Step(2, &Message{Kind: Pong, Time: s.now}) }
	wantBetween(t, "synced", timeUntilFalse(s.Core, func() bool { return s.Synced(3) }, answer), 500, 510)
	if s.HandOver(3, "") {
		t.Fatal("the leader hands over to a silent server")
	}
	wantBetween(t, "linked", timeUntilFalse(s.Core, func() bool { return s.lead.link(3) != nil }, answer), 9490, 9510)
	if !s.Serving() || !s.Synced(2) {
		t.Error("the leader has lost the follower that answers")
	}
}

// A leader that only pings has lost the follower_info.
func TestFollowerStartsOverWithoutProgress(t *testing.T) {
	c := newTestCore(2)
	c.Follow(1)
	c.LinkUp(1, 1, Incarnation{1})
	c.Ready()
	wantBetween(t, "discovery", timeUntilFalse(c, c.Linked, func() { c.Step(1, &Message{Kind: Ping}) }), 19_900, 20_100)
	if rd := c.Ready(); rd.Dial != 1 || len(rd.Close) != 1 {
		t.Errorf("it dials %d and closes %v", rd.Dial, rd.Close)
	}
}

// A second link ends the first one at the leader. If that caused a third, the follower would never keep one.
func TestReplacedLinkCausesNoDial(t *testing.T) {
	s := servingFollower(t)
	s.LinkDown(1)
	s.LinkUp(2, 1, Incarnation{1})
	if rd := s.Ready(); rd.Dial != 0 || !s.Linked() {
		t.Errorf("it dials %d; linked: %v", rd.Dial, s.Linked())
	}
}

func TestAttemptsToLeadGetLonger(t *testing.T) {
	s := servingLeader(t)
	for _, want := range []clock.Millis{5000, 10_000, 20_000, 20_000} {
		s.Leave("")
		s.Lead()
		s.LinkUp(9, 2, Incarnation{2})
		s.Step(9, &Message{Kind: FollowerInfo})
		s.run()
		wantBetween(t, "attempt", timeUntilFalse(s.Core, s.IsLeader, func() {}), want, want)
	}
}

// A leader whose quorum needs a follower must wait while that one receives its history.
func TestTransferIsProgress(t *testing.T) {
	for pong, want := range map[clock.Millis]clock.Millis{0: 60_000, 1: 5000} {
		c := leaderWithHistory(t)
		took := timeUntilFalse(c, c.IsLeader, func() { c.Step(2, &Message{Kind: Pong, Time: pong}) })
		wantBetween(t, "synchronization", took, want, want)
	}
}

// A server that has not answered this epoch may have promised a later one, whose leader already commits.
func TestServersOutsideTheEpochDoNotConfirmReads(t *testing.T) {
	s := servingLeader(t)
	s.LinkUp(9, 2, Incarnation{2})
	s.ReadIndex(1)
	for _, ping := range sent(s.run(), Ping) {
		s.Step(9, &Message{Kind: Pong, Seq: ping.Seq, Time: ping.Time})
	}
	if grants := s.Ready().Grants; len(grants) != 0 {
		t.Errorf("got %v", grants)
	}
}

func TestStuckLeader(t *testing.T) {
	for _, congested := range []bool{false, true} {
		s := servingLeader(t)
		for s.Propose(write); congested && !s.Congested(); {
			s.Propose(write)
		}
		commit := func() {
			s.Ready()
			s.Step(2, &Message{Kind: Acknowledge, Epoch: 3, Zxid: s.Last()})
			s.Step(3, &Message{Kind: Acknowledge, Epoch: 3, Zxid: s.Last()})
		}
		wantBetween(t, "not stuck", timeUntilFalse(s.Core, func() bool { return !s.Stuck() }, commit), 2000, 2100)
		want := map[bool]clock.Millis{false: s.opt.Timing.SyncLimit}[congested]
		wantBetween(t, "not held up", timeUntilFalse(s.Core, func() bool { return !s.HeldUpByDisk() }, commit), want, want)
	}
}

// A disk that was slow before gets more time, and a pause of the process is not the disk's fault.
func TestSlowDiskIsNotStuck(t *testing.T) {
	s := servingFollower(t)
	s.addPersist(PersistOp{Kind: PersistMark})
	if s.Tick(s.now + 5000); s.Stuck() {
		t.Error("the disk is stuck after a pause")
	}
	ping := func() { s.Step(1, &Message{Kind: Ping}) }
	timeUntilFalse(s.Core, func() bool { return s.DiskWait() < 1500 }, ping)
	s.run()
	s.addPersist(PersistOp{Kind: PersistMark})
	wantBetween(t, "not stuck", timeUntilFalse(s.Core, func() bool { return !s.Stuck() }, ping), 5000, 5010)
}

func TestFollowerWithoutADiskIsNotSynced(t *testing.T) {
	s := servingLeader(t)
	s.Propose(write)
	s.run()
	pongs := func() {
		s.Step(2, &Message{Kind: Pong, Time: s.now})
		s.Step(3, &Message{Kind: Pong, Time: s.now})
	}
	wantBetween(t, "synced", timeUntilFalse(s.Core, func() bool { return s.Synced(3) }, pongs), 4000, 4020)
	if !s.WritesWait() {
		t.Error("no follower acknowledges, but writes do not wait")
	}
	s.acknowledgeFrom(s.Last(), 2, 3)
	if s.Tick(s.now + 10); !s.Synced(3) || s.WritesWait() {
		t.Errorf("after the acknowledgements: synced %v, writes wait %v", s.Synced(3), s.WritesWait())
	}
}

func TestFollowerFarBehindServesNoClients(t *testing.T) {
	for stuck, want := range map[bool]clock.Millis{false: 10_000, true: 2000} {
		s := servingFollower(t)
		if stuck {
			s.addPersist(PersistOp{Kind: PersistMark})
		}
		ping := func() { s.Step(1, &Message{Kind: Ping, Commit: zxid.New(1, 9)}) }
		wantBetween(t, "serving", timeUntilFalse(s.Core, s.Serving, ping), want, want+50)
		if s.checkServing(); s.Serving() || !s.Linked() {
			t.Errorf("serving %v, linked %v", s.Serving(), s.Linked())
		}
		s.run()
		s.Step(1, &Message{Kind: Ping})
		if s.Tick(s.now + 10); !s.Serving() {
			t.Error("it does not serve although it lacks nothing")
		}
	}
}

func TestFollowerLeavesOnADenial(t *testing.T) {
	chosen, named, serving := newTestCore(2), newTestCore(2), servingFollower(t).Core
	chosen.Follow(1)
	named.FollowSuccessor(1) // which may not know yet
	for c, want := range map[*Core]Role{chosen: Looking, named: Following, serving: Following} {
		if c.Disagrees(3); c.Role() != Following {
			t.Error("a third server's heartbeat has counted")
		}
		if c.Disagrees(1); c.Role() != want {
			t.Errorf("got %v, want %v", c.Role(), want)
		}
	}
}
