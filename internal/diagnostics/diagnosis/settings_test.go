package diagnosis

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
	"github.com/zabkeeper/zabkeeper/wire"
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

func TestOtherPasswordsAreANotice(t *testing.T) {
	var servers []Server
	settings := map[uint32][]inforce.Setting{}
	for i, password := range []string{"old", "new", "new"} {
		number := uint32(i + 1)
		servers = append(servers, Server{ID: number, Role: role.Follower, Self: &Self{ServerStatus: wire.ServerStatus{Number: number}}})
		settings[number] = []inforce.Setting{{Key: "sasl.users", Value: "(secret)", Hidden: password}, {Key: "sasl.jaas_file", Value: password}}
	}
	settings[3] = append(settings[3], inforce.Setting{Key: "backup_users", Value: "[]"})
	NoteOtherLogins(servers, inforce.Compare(settings))
	verdict := Diagnose(servers)
	require.Equal(t, OK, verdict.Level)
	require.Len(t, verdict.Findings, 1)
	require.Equal(t, "server 1", verdict.Findings[0].Subject())
	require.Equal(t, "it has another value of sasl.users than server 2", verdict.Findings[0].Evidence)
}
