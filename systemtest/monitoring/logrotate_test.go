package monitoring

import (
	"compress/gzip"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/audit"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var rotationRule = regexp.MustCompile(`(?ms)^/var/log/zabkeeper/audit\.log \{$.*?^\}$`)

// TestTheManualsRuleRotatesTheAuditLog: the log is written before, during and after each rotation, and loses no entry.
func TestTheManualsRuleRotatesTheAuditLog(t *testing.T) {
	logrotate := processes.NeedProgram(t, "logrotate")
	page, err := os.ReadFile("../../docs/operate/security.md")
	require.NoError(t, err)
	me, err := user.Current()
	require.NoError(t, err)
	group, err := user.LookupGroupId(me.Gid)
	require.NoError(t, err)
	logs, work := t.TempDir(), t.TempDir()
	rule := strings.NewReplacer("/var/log/zabkeeper", logs, "su zabkeeper zabkeeper", "su "+me.Username+" "+group.Name).
		Replace(rotationRule.FindString(string(page)))
	require.NotEmpty(t, rule)
	require.NoError(t, os.WriteFile(filepath.Join(work, "rule"), []byte(rule+"\n"), 0o600))

	log, err := audit.Open(filepath.Join(logs, "audit.log"), false, func(err error) { t.Error(err) })
	require.NoError(t, err)
	const rotations, entries = 3, 5000
	for range rotations {
		require.Eventually(t, func() bool {
			log.Add(audit.ServerEntry("wait", clients.Success))
			info, err := os.Stat(log.Path())
			return err == nil && info.Size() > 0
		}, time.Minute, 10*time.Millisecond)
		rotation := exec.CommandContext(t.Context(), logrotate, "--force", "--state", filepath.Join(work, "state"), filepath.Join(work, "rule"))
		rotation.Stderr = t.Output()
		require.NoError(t, rotation.Start())
		for range entries {
			log.Add(audit.ServerEntry("create", clients.Success))
		}
		require.NoError(t, rotation.Wait())
	}
	log.Add(audit.ServerEntry("serverStop", "invoked"))
	require.NoError(t, log.Close())

	found := 0
	for _, name := range []string{"audit.log.3.gz", "audit.log.2.gz", "audit.log.1", "audit.log"} {
		found += strings.Count(readLog(t, filepath.Join(logs, name)), "operation=create")
	}
	require.Equal(t, rotations*entries, found)
}

func readLog(t *testing.T, path string) string {
	t.Helper()
	file, err := os.Open(path)
	require.NoError(t, err)
	defer file.Close()
	var r io.Reader = file
	if strings.HasSuffix(path, ".gz") {
		r, err = gzip.NewReader(file)
		require.NoError(t, err)
	}
	text, err := io.ReadAll(r)
	require.NoError(t, err)
	return string(text)
}
