package diagnosis

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
)

func TestDifferentLimitsAreANotice(t *testing.T) {
	with := func(number uint32, r role.Role, settings map[string]string) Server {
		return Server{ID: number, Role: r, Self: &Self{Settings: settings}}
	}
	verdict := Diagnose([]Server{
		with(1, role.Leader, map[string]string{"skip_acl": "true", "max_connections": "0", "only_here": "1"}),
		with(2, role.Follower, map[string]string{"skip_acl": "false", "max_connections": "0"}),
		with(3, role.Follower, map[string]string{"skip_acl": "false", "max_connections": "0"}),
		with(4, role.Follower, nil),
	})
	require.Equal(t, OK, verdict.Level)
	require.Len(t, verdict.Findings, 1)
	require.Equal(t, "server 1", verdict.Findings[0].Subject())
	require.Equal(t, "it has skip_acl = true (server 2: false)", verdict.Findings[0].Evidence)
}
