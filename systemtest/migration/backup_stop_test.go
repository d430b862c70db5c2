package migration

import (
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// Only the cluster can confirm that an archive has every write.
func TestStoppingABackupFailsWithoutItsCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	command := exec.Command(processes.Binary, "backup", "create", "--continuous", t.TempDir(), c.Addresses()[0])
	p, err := process.Start(command, filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer p.Kill()
	processes.Eventually(t, "the folder has the snapshot", func() bool { return strings.Contains(p.LogTail(), "up to") })

	for _, s := range c.Servers {
		s.Kill()
	}
	p.Signal(syscall.SIGTERM)
	p.Wait()
	require.Equal(t, 1, command.ProcessState.ExitCode(), p.LogTail())
	require.Contains(t, p.LogTail(), "the last transactions may be missing")
}
