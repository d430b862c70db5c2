package election

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A link that was down needs several heartbeats to count as up again.
func TestFlappingLinkComesUpSlowly(t *testing.T) {
	server := newVoter(3)
	receiveHeartbeat := func() { server.hear(looks(3)) }
	if receiveHeartbeat(); !server.up(3) {
		t.Fatal("the first contact does not bring the link up")
	}
	server.others = nil
	server.run(2 * server.opt.Timing.LinkTimeout)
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

// Rule sleep-is-not-silence.
func TestAPauseTakesNoLinkDown(t *testing.T) {
	server := newVoter(3)
	server.hear(looks(3))
	server.Tick(server.now + 5000)
	require.True(t, server.Connected())
}

// Refusals go on while a server is down, or while a firewall rejects its packets. Only a refusal that ends a working link
// shows a restart.
func TestRefusalsDoNotExcuseALinkThatWasDown(t *testing.T) {
	server := newVoter(3)
	server.hear(looks(3))
	server.others = nil
	server.run(400)
	server.Refused(3)
	server.hear(looks(3))
	require.False(t, server.Connected())
}

// The others decide by these facts whether to stand, so they must not wait for the next periodic heartbeat.
func TestAChangeIsAnnouncedAtOnce(t *testing.T) {
	for name, test := range map[string]struct {
		edit      func(*Local)
		announced bool
	}{
		"it loses its vote":           {func(l *Local) { l.Role = Observing }, true},
		"it follows a successor":      {func(l *Local) { l.Leader = 2 }, true},
		"it loses contact":            {func(l *Local) { l.Live = false }, true},
		"its leader is established":   {func(l *Local) { l.Established = true }, true},
		"it may no longer lead":       {func(l *Local) { l.Eligible = false }, true},
		"its disk is full":            {func(l *Local) { l.Full = true }, true},
		"but not for a further write": {func(l *Local) { l.Last++ }, false},
	} {
		server := newVoter(3)
		server.join(3, 0)
		server.change(test.edit)
		require.Equal(t, test.announced, server.sends(Heartbeat), name)
	}
}

// Only an election is in a hurry to learn that a link has come up.
func TestANewLinkIsAnnouncedAtOnceWithoutALeader(t *testing.T) {
	for _, hasLeader := range []bool{false, true} {
		server := newVoter(3)
		if hasLeader {
			server.join(3, 7)
		}
		server.hear(Message{Kind: Heartbeat, From: 2})
		require.True(t, server.sends(Heartbeat), "the peer must learn that it is heard")
		server.hear(looks(2))
		require.Equal(t, !hasLeader, server.sends(Heartbeat))
	}
}

// The caller may report on a server that is no longer a peer, or not yet.
func TestAnUnknownServerCountsForNothing(t *testing.T) {
	const unknown = 9
	server := newVoter(3)
	server.hear(leads(unknown, 7), Message{Kind: Coordinator, From: unknown})
	server.Refused(unknown)
	server.FollowFailed(unknown)
	server.Followed(unknown)
	server.SetRoundTrip(unknown, 100)
	require.Equal(t, Ready{}, server.Ready())
	require.False(t, server.Knows(unknown))
	require.False(t, server.Fit(unknown))
	require.False(t, server.Hears(unknown, 1))
	require.Zero(t, server.RoundTrip(unknown))
}

// A removed member is missing from the peers for a moment, until the caller lists it again as a guest.
func TestOnlyASilentFormerPeerIsForgotten(t *testing.T) {
	server := newVoter(3)
	server.addObserver(4)
	server.addObserver(5)
	server.others = []Message{looks(4)}
	server.run(400)
	server.change(func(l *Local) { l.Peers = []zxid.ServerID{2, 3} })
	require.True(t, server.Knows(2), "it is silent, but still a peer")
	require.True(t, server.Knows(4), "it is still heard")
	require.False(t, server.Knows(5))
}

// Rule timeouts-follow-round-trips. A distant server that has died must not slow the election of the others.
func TestOnlyTheRoundTripsOfLiveServersCount(t *testing.T) {
	server := newVoter(3)
	server.hear(looks(3))
	server.SetRoundTrip(3, 200)
	require.EqualValues(t, 200, server.RoundTrip(3))
	server.Refused(3)
	require.Zero(t, server.RoundTrip(3))
}

// The clock may begin at any reading. The time before the first Tick is no pause that would excuse a peer's silence.
func TestAFormerPeerThatWasNeverHeardIsForgottenAtOnce(t *testing.T) {
	server := newVoter(3)
	server.change(func(l *Local) {
		l.Peers = l.Peers[:1]
		l.Electorates[0] = l.Electorates[0][:2]
	})
	require.False(t, server.Knows(3))
}

// A restarted process first sends a heartbeat that lists no server. That is no failure of the link.
func TestARestartedServerIsLinkedAfterOneExchange(t *testing.T) {
	server := newVoter(3)
	server.hear(looks(3))
	server.Refused(3)
	server.hear(Message{Kind: Heartbeat, From: 3})
	require.False(t, server.Connected())
	server.hear(looks(3))
	require.True(t, server.Connected())
}

// Rule observers-ignore-each-other. Servers 2 and 3 vote, as far as server 1 knows.
func TestObserversExchangeNoHeartbeats(t *testing.T) {
	for name, test := range map[string]struct {
		local Local
		want  []zxid.ServerID
	}{
		"it observes":                      {Local{Role: Observing, Leader: 2, Established: true}, []zxid.ServerID{2, 3}},
		"it takes its leader for observer": {Local{Role: Observing, Leader: 4, Established: true}, []zxid.ServerID{2, 3, 4}},
		"its leader is not established":    {Local{Role: Observing, Leader: 2}, []zxid.ServerID{2, 3, 4, 5}},
		"it has no leader":                 {Local{}, []zxid.ServerID{2, 3, 4, 5}},
		"it votes":                         {Local{Role: Following, Leader: 2, Established: true}, []zxid.ServerID{2, 3, 4, 5}},
	} {
		server := newVoter(5)
		test.local.Peers, test.local.Electorates = server.local.Peers, [][]quorum.Voter{{{ID: 2}, {ID: 3}}}
		server.SetLocal(test.local)
		server.Ready()
		server.Tick(server.now + server.opt.Timing.Heartbeat)
		var got []zxid.ServerID
		for _, o := range server.Ready().Send {
			got = append(got, o.To)
		}
		require.Equal(t, test.want, got, name)
	}
}

// An observer has missed the promotion of server 4.
func TestObserverFindsALeaderThatItTakesForAnObserver(t *testing.T) {
	server := newVoter(4)
	server.change(func(l *Local) { l.Eligible, l.Electorates = false, [][]quorum.Voter{{{ID: 2}, {ID: 3}}} })
	server.others = []Message{leads(4, 7)}
	require.Equal(t, "follow 4", server.run(100))
}
