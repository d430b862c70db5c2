package migration

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMovesSayWhenCuratorCannotFollow(t *testing.T) {
	t.Parallel()
	const setting = "advertise_client_addresses = true"
	old := strings.Join(addresses(newEnsemble(t, "")), ",")
	file := filepath.Join(t.TempDir(), "ensemble")
	require.NoError(t, os.WriteFile(file, []byte("server.1=127.0.0.2:1:2;3"), 0o600))
	for _, advertises := range []bool{false, true} {
		settings := strings.Replace(clusterSettings, setting, "", 1)
		if advertises {
			settings = clusterSettings
		}
		to := processes.NewWith(t, 3, settings).Addresses()[0]
		out, err := exec.CommandContext(t.Context(), processes.Binary, "migrate", "--dry-run", old, to).CombinedOutput()
		require.NoError(t, err, string(out))
		require.Equal(t, !advertises, strings.Contains(string(out), setting), string(out))

		// The ports are taken, so the command ends before it waits for ZooKeeper servers.
		_, port, _ := strings.Cut(to, ":")
		out, err = exec.CommandContext(t.Context(), processes.Binary, "lead", "--hand-over", "--at", to+":"+port, file, to).CombinedOutput()
		require.Error(t, err)
		require.Equal(t, !advertises, strings.Contains(string(out), setting), string(out))
	}
}
