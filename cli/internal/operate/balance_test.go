package operate

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/balancer"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
)

func TestEachFlagOfBalanceSetsItsOption(t *testing.T) {
	nodes := filepath.Join(t.TempDir(), "nodes.txt")
	require.NoError(t, os.WriteFile(nodes, []byte("1 127.0.0.1 1 2 3\n"), 0o600))
	env := &cluster.Environment{Stderr: io.Discard, Cluster: new(cluster.Flags)}
	for flags, want := range map[balanceFlags]balancer.Options{
		{keep: true}:     {KeepConnections: true},
		{pipeline: true}: {PipelineWrites: true},
		{proxy: true}:    {ProxyProtocol: true},
		{encrypt: true}:  {Encrypt: true},
		{expect: 1}:      {Expected: 1},
		{clientsMax: 7}:  {ClientsMax: 7},
	} {
		flags.nodes = nodes
		got, err := balancerOptions(t.Context(), env, flags)
		require.NoError(t, err)
		want.Servers = []balancer.Server{{ID: 1, Address: "127.0.0.1:3"}}
		got.Dialer = nil // that of the machine's own settings, if it has any
		require.Equal(t, want, got)
	}
}

func TestASidecarFollowsItsJAASFile(t *testing.T) {
	login := &jaasLogin{file: filepath.Join(t.TempDir(), "jaas.conf")}
	check := func(want string) {
		user, password := login.current(zerolog.Nop())
		require.Equal(t, "app:"+want, user+":"+password)
	}
	for _, password := range []string{"first", "second"} {
		text := `Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="app" password="` + password + `"; };`
		require.NoError(t, os.WriteFile(login.file, []byte(text), 0o600))
		check(password)
	}
	require.NoError(t, os.Remove(login.file))
	check("second")
}
