package accesscontrol_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestRefusedBackupSaysWhy(t *testing.T) {
	c, dir := processes.NewWith(t, 1, "operators = []"), t.TempDir()
	log := filepath.Join(dir, "log")
	p, err := process.Start(exec.Command(processes.Binary, "backup", "create", filepath.Join(dir, "backups"), c.Addresses()[0]), log)
	require.NoError(t, err)
	defer p.Kill()
	processes.Eventually(t, "the command names the refusal", func() bool {
		output, _ := os.ReadFile(log)
		return strings.Contains(string(output), "permission denied")
	})
}
