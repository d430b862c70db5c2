package election

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// deaf returns the heartbeat of a server that does not hear server 1.
func deaf(m Message) Message {
	m.Heard = nil
	return m
}

// Clients wait at a server without a leader only while no other server could serve them.
func TestAnElectionCanSucceedWithAQuorumAndNoOtherLeader(t *testing.T) {
	for name, test := range map[string]struct {
		heartbeats []Message
		want       bool
	}{
		"a quorum has no leader":          {[]Message{looks(2)}, true},
		"a winner is not established":     {[]Message{looks(2), leads(3, 0)}, true},
		"a server still follows this one": {[]Message{follows(2, 1, 7)}, true},
		"a leader's link does not work":   {[]Message{looks(2), deaf(leads(3, 7))}, true},
		"there is no quorum":              {nil, false},
		"a server has another leader":     {[]Message{follows(2, 3, 7)}, false},
	} {
		server := newVoter(3)
		server.hear(test.heartbeats...)
		require.Equal(t, test.want, server.Electing(), name)
	}
}

// Rule found-together. Operators are told whom an empty server waits for, but only if it would found a cluster with them.
func TestMissingNamesTheVotersThatABootstrapNeeds(t *testing.T) {
	server := newVoter(3)
	require.Empty(t, server.Missing(), "this server has a history")
	server.change(func(l *Local) {
		l.Last = 0
		l.Blank = true
	})
	require.Equal(t, []zxid.ServerID{2, 3}, server.Missing())
	server.join(2, 0)
	require.Empty(t, server.Missing(), "it has a leader")
	server.leave()
	server.change(func(l *Local) { l.Blank = true })
	server.hear(looks(2))
	require.Empty(t, server.Missing(), "server 2 has a history")
}

func TestUnheardNamesTheVotersThatAnElectionLacks(t *testing.T) {
	server := newVoter(5)
	server.addObserver(6)
	server.hear(looks(2))
	require.Equal(t, []zxid.ServerID{3, 4, 5}, server.Unheard())
	server.join(2, 7)
	require.Empty(t, server.Unheard(), "it has a leader")
	server.leave()
	server.hear(looks(3))
	require.Empty(t, server.Unheard(), "it hears a quorum")
}

// A leader hands over only to a server that is fit.
func TestAServerIsFitIfItSaysSoOverAWorkingLink(t *testing.T) {
	server := newVoter(4)
	server.hear(outranks(2), looks(3), deaf(outranks(4)))
	require.True(t, server.Fit(2))
	require.False(t, server.Fit(3))
	require.False(t, server.Fit(4))
	require.True(t, server.Fit(1))
	server.Retire()
	require.False(t, server.Fit(1))
}

func TestHearsRestsOnACurrentHeartbeat(t *testing.T) {
	server := newVoter(3)
	server.hear(looks(2))
	require.True(t, server.Hears(2, 1))
	require.False(t, server.Hears(2, 3))
	server.Refused(2)
	require.False(t, server.Hears(2, 1))
}

// A later version may send a role or a kind that this one does not have.
func TestEveryRoleAndKindHasAName(t *testing.T) {
	require.Equal(t, "observing", Observing.String())
	require.Equal(t, "unknown", (Observing + 1).String())
	require.Equal(t, "withdraw", Withdraw.String())
	require.Equal(t, "unknown", (Withdraw + 1).String())
}

func TestAQuorumDecidesTheLimitOfTheTree(t *testing.T) {
	for limits, want := range map[[3]int64]int64{
		{10, 20, 30}: 20,
		{30, 20, 10}: 20,
		{30, 10, 10}: 10,
		{5, 60, 60}:  60,
		{10, 0, 30}:  30, // 0 is a server that gives no number
		{0, 10, 20}:  20,
		{10, 0, 0}:   0,
	} {
		server := newVoter(3)
		for i := range server.others {
			server.others[i].TreeRoom = limits[1+i]
			server.Step(&server.others[i])
		}
		if got := server.QuorumTreeRoom(limits[0]); got != want {
			t.Errorf("limits %v: got %d, want %d", limits, got, want)
		}
	}
}

// TestAServerThatIsDownKeepsItsLimitOfTheTree: its disk is as small when it returns, and as large.
func TestAServerThatIsDownKeepsItsLimitOfTheTree(t *testing.T) {
	for _, down := range []int64{10, 25, 40} {
		server := newVoter(3)
		server.others[0].TreeRoom, server.others[1].TreeRoom = 30, down
		server.hear(server.others...)
		before := server.QuorumTreeRoom(20)
		for end := server.now + 60_000; server.now < end; {
			server.Tick(server.now + 100)
		}
		require.False(t, server.up(3))
		require.Equal(t, before, server.QuorumTreeRoom(20))
	}
}

func TestBothConfigurationsLimitTheTreeWhileTheMembersChange(t *testing.T) {
	server := newVoter(5)
	require.Zero(t, server.QuorumTreeRoom(10), "servers that have not been heard have no known limit")
	for i, limit := range []int64{50, 60, 20, 30} {
		server.others[i].TreeRoom = limit
	}
	server.hear(server.others...)
	large, small := []quorum.Voter{{ID: 1}, {ID: 2}, {ID: 3}}, []quorum.Voter{{ID: 3}, {ID: 4}, {ID: 5}}
	for _, both := range [][][]quorum.Voter{{large, small}, {small, large}} {
		local := server.local
		local.Electorates = both
		server.SetLocal(local)
		require.EqualValues(t, 30, server.QuorumTreeRoom(40))
	}
}

// The leader must learn at once that a server serves no clients, because it may be asked whether another one may stop.
func TestHeartbeatsSayThatAServerIsClosed(t *testing.T) {
	server := newVoter(3)
	closed := looks(2)
	closed.Closed = true
	server.hear(closed, looks(3))
	require.Equal(t, []bool{false, true, false, false}, []bool{server.Closed(1), server.Closed(2), server.Closed(3), server.Closed(4)})

	server.Ready()
	server.change(func(l *Local) { l.Closed = true })
	require.True(t, server.Closed(1))
	require.True(t, server.Ready().Send[0].M.Closed)
}
