package election

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// With five voters, a candidate has a quorum while the last follower still waits for the silent leader.
func TestFollowerOfASilentLeaderIsDoubtedForAWhile(t *testing.T) {
	server := newVoter(3)
	server.leaveLeader()
	server.others = server.others[:1] // the leader sends no more heartbeats
	leaderIs := func() {
		server.Step(&Message{Kind: LeaderIs, From: 2, Leader: 3, LeaderEpoch: 7, Established: true})
		server.collectReady()
	}

	server.run(DefaultTiming().LinkTimeout * 2)
	leaderIs()
	require.Empty(t, server.suggestions, "the follower may not have noticed yet")

	server.run(DefaultTiming().LinkTimeout * 2)
	leaderIs()
	require.Len(t, server.suggestions, 1, "the leader works, and only its server_port is cut")
	require.Equal(t, zxid.ServerID(3), server.suggestions[0].Follow)
}
