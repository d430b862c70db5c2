package upgrades_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestCheckBeforeAnUpgrade runs today's 'config check' with the files of a server of the last release, while that server runs.
func TestCheckBeforeAnUpgrade(t *testing.T) {
	t.Parallel()
	dir, port := t.TempDir(), processes.FreePorts(t, 1)[0]
	file := filepath.Join(dir, "server.toml")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "data = '%s/data'\nclient_address = '127.0.0.1:%d'\n", dir, port), 0o600))
	start := func(program string) *processes.Server {
		s := processes.NewServer(1, dir, processes.Spec{})
		s.Args, s.Client = []string{program, "serve", "--config", file}, fmt.Sprint("127.0.0.1:", port)
		require.NoError(t, s.Launch())
		t.Cleanup(s.Kill)
		processes.Eventually(t, "the server serves", func() bool { return s.Mode() != "" })
		return s
	}
	old := start(releases.Program(t, releases.Last(t)))
	said, err := processes.Run("config", "check", "--config", file)
	require.NoError(t, err, said)
	require.NotContains(t, said, "upgrade")
	old.End(timeout)
	start(processes.Binary)
}
