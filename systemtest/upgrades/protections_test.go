package upgrades_test

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/protection"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestRequiredLoginsInAMixedCluster replaces a follower by an empty one of the other release, in both directions, and rolls back.
func TestRequiredLoginsInAMixedCluster(t *testing.T) {
	t.Parallel()
	const login = "--auth=sasl:app:long password"
	old := releases.Program(t, releases.Last(t))
	c := processes.Prepare(t, processes.Loopback(t, 3), "enforce_auth = ['sasl']\nsasl.users.app = 'long password'\n")
	c.Program = old
	c.StartAll()
	processes.Must(t, processes.Binary, "create", login, "--server", c.AwaitLeader().Client, "/kept")
	for _, program := range []string{processes.Binary, old} {
		c.Program = program
		emptied := c.Followers()[0]
		emptied.Kill()
		require.NoError(t, os.RemoveAll(emptied.Data))
		c.StartAll()
		for _, s := range c.Servers {
			processes.Eventually(t, "the server may stop", func() bool {
				_, err := processes.Run("status", "--may-stop", strconv.Itoa(s.ID), "--server", s.Client)
				return err == nil
			})
			c.Restart(s)
			processes.Must(t, processes.Binary, "stat", login, "--server", s.Client, "/kept")
			if s != emptied {
				require.FileExists(t, filepath.Join(s.Data, protection.File))
			}
		}
	}
}
