package diagnosis

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
)

func TestAdviceForARestoredServer(t *testing.T) {
	const (
		bothCases = "If the other servers still serve clients, leave them alone"
		mistake   = "Leave the servers that still serve clients alone"
		noTable   = "Keep the restored data"
	)
	for name, c := range map[string]struct {
		role    role.Role
		cluster string
		want    string
	}{
		"the old leader serves":           {role.Leader, "old", mistake},
		"an old follower serves":          {role.Follower, "old", mistake},
		"a new machine has no node table": {role.Standalone, "its own", noTable},
		"an old server has no quorum":     {NotServing, "old", bothCases},
		"an old server only serves reads": {role.ReadOnly, "old", bothCases},
		"the recovery has just ended":     {role.Follower, "restored", bothCases},
		"the other server is down":        {Down, "", bothCases},
	} {
		servers := healthy()[1:]
		servers[0].Role = c.role
		servers[0].Self.Cluster = c.cluster
		servers[1].Role = NotServing
		servers[1].Self.Cluster = "restored"
		observe(&servers[1], VotersMissing)

		first := Diagnose(servers).Findings[0]
		require.Equal(t, VotersMissing, first.Code, name)
		require.True(t, strings.HasPrefix(first.Next, c.want), "%s: %s", name, first.Next)
	}
}
