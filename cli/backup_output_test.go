package cli

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestResultsAsJSON(t *testing.T) {
	t.Chdir(t.TempDir())
	server, err := embedded.New(embedded.Options{Dir: "data"})
	require.NoError(t, err)
	defer server.Close()
	t.Setenv("ZABKEEPER_SERVERS", server.Address())
	run("create /a one\ncreate /b two\ncreate /c\u202e", "cli")
	for _, c := range []struct{ line, want string }{
		{"backup create -o json --data data backups", `"nodes":`},
		{"backup list -o json backups", `"current_as_of":`},
		{"backup verify -o json backups", `"digest":`},
		{"backup show backups", `/c\u202e`},
		{"diff -o json /a /b", `"difference":`},
		{"put -o json /a three", `"version":1`},
		{"backup restore -o json --path /a backups", `"set":1`},
		{"backup restore -o json --replace --dry-run backups", `"replaced_nodes":`},
	} {
		_, stdout, stderr := run("", strings.Fields(c.line)...)
		require.Contains(t, stdout, c.want, "%s: %s", c.line, stderr)
		for line := range strings.Lines(stdout) {
			require.True(t, json.Valid([]byte(line)), "%s: %s", c.line, line)
		}
	}
}

func TestRestoreOfAnArchiveSaysToUnpackIt(t *testing.T) {
	t.Chdir(t.TempDir())
	_, address := newServer(t)
	require.NoError(t, os.WriteFile("backups.tgz", nil, 0o600))
	_, _, stderr := run("", "backup", "restore", "backups.tgz", address)
	require.Contains(t, stderr, "unpack it first")
}

func TestBackupOfZooKeepersDirectorySaysWhoseItIs(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.MkdirAll("data/version-2", 0o700))
	require.NoError(t, os.WriteFile("data/version-2/snapshot.0", []byte("ZKSN"), 0o600))
	status, _, stderr := run("", "backup", "create", "--data", "data", "backups")
	require.Equal(t, 1, status)
	require.Contains(t, stderr, "only ZooKeeper's files")

	// After the switch, those files are outdated, even if the server has lost its own snapshots.
	require.NoError(t, os.WriteFile("data/identity", nil, 0o600))
	status, _, stderr = run("", "backup", "create", "--data", "data", "backups")
	require.Equal(t, 1, status)
	require.NotContains(t, stderr, "only ZooKeeper's files")
}
