package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestCommandsCanBeRepeated(t *testing.T) {
	at := embedded.Start(t)
	for _, step := range []struct {
		line   string
		status int
		output string
	}{
		{"create -p --if-missing /app/x 1", 0, "Created /app/x\n"},
		{"create -p --if-missing /app/x 2", 0, ""},
		{"create --if-missing -o json /app/x 3", 0, `{"created":false,"path":"/app/x"}` + "\n"},
		{"create --if-missing -o json /app/y", 0, `{"created":true,"path":"/app/y"}` + "\n"},
		{"get /app/x", 0, "1\n"},
		{"create -p /app/x 4", 1, "create /app/x: node already exists\n"},
		{"create --if-missing /none/x", 1, "create /none/x: parent /none does not exist; add -p to create it too\n"},
		{"delete --if-exists -o json /app/y", 0, `{"deleted":1,"path":"/app/y"}` + "\n"},
		{"delete --if-exists -o json /app/y", 0, `{"deleted":0,"path":"/app/y"}` + "\n"},
		{"delete --if-exists /none/x", 0, ""},
		{"deleteall --if-exists /app", 0, "Deleted 2 nodes in one transaction\n"},
		{"deleteall --if-exists /app", 0, ""},
		{"deleteall --if-exists --limit 5 /app", 0, ""},
		{"deleteall --if-exists -b 5 -o json /app", 0, `{"atomic":true,"deleted":0}` + "\n"},
		{"deleteall /app", 1, "deleteall /app: node does not exist\n"},
	} {
		require.Equal(t, step.output, runAt(t, at, step.status, "", step.line), step.line)
	}
}

// Servers check the parent's ACL before they look whether the znode exists.
func TestRepeatingNeedsNoPermissionAndHidesNoRefusal(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "create -p /closed/x\ncreate -p /open/x\nsetAcl /closed world:anyone:r\n", "cli")
	for line, status := range map[string]int{
		"create --if-missing /closed/x":         0,
		"create --if-missing /closed/y":         1,
		"delete --if-exists /closed/y":          0,
		"delete --if-exists /closed/x":          1,
		"deleteall --if-exists /closed/y":       0,
		"deleteall --if-exists /closed/x":       1,
		"delete --if-exists /open":              1,
		"delete --if-exists -v 7 /open/x":       1,
		"deleteall --if-exists --limit 1 /open": 1,
	} {
		runAt(t, at, status, "", line)
	}
}

func TestRepeatingIsRefusedWhereItHasNoMeaning(t *testing.T) {
	at := embedded.Start(t)
	for _, test := range []struct{ input, line string }{
		{"", "create --if-missing -e /a"},
		{"", "create --if-missing -s /a"},
		{"create /b\ncreate --if-missing /a\n", "multi"},
		{"create /b\ndelete --if-exists /a\n", "multi"},
	} {
		require.Contains(t, runAt(t, at, 2, test.input, test.line), "--if-")
	}
	require.Equal(t, "[zookeeper]\n", runAt(t, at, 0, "", "cli ls /"))
}

func TestTTLTakesATimeOrMilliseconds(t *testing.T) {
	at := embedded.Start(t)
	zk, err := client.Dial(t.Context(), client.Options{Servers: []string{at}})
	require.NoError(t, err)
	defer zk.Close(t.Context())
	for text, want := range map[string]time.Duration{"500000": 500 * time.Second, "500s": 500 * time.Second, "1.5h": 90 * time.Minute, "2d": 48 * time.Hour} {
		runAt(t, at, 0, "", "create --ttl "+text+" /"+text)
		_, ttl, err := zk.Kind(t.Context(), "/"+text)
		require.NoError(t, err)
		require.Equal(t, want, ttl)
	}
	for _, text := range []string{"500us", "1.5", "2w", "-5s", "18446744073710"} {
		runAt(t, at, 2, "", "create --ttl="+text+" /refused")
	}
	require.Contains(t, runAt(t, at, 2, "", "create --ttl 0s /lasting"), "the znode does not expire")
}

func TestACLsAndQuotasNeedNoPrefix(t *testing.T) {
	at := embedded.Start(t)
	runAt(t, at, 0, "", "create /a")
	for _, line := range []string{"setAcl /a world:anyone:cdra", "getAcl /a", "setquota -N 3 /a", "listquota /a", "whoami", "delquota /a"} {
		require.Equal(t, runAt(t, at, 0, "", line), runAt(t, at, 0, "", "cli "+line), line)
	}
}

func TestImportDoesNotDenyThatAFolderExists(t *testing.T) {
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "workers"), []byte("8"), 0o600))
	require.Contains(t, runAt(t, "127.0.0.1:9", 1, "", "import "+folder), "contains no ZooKeeper data")
	require.Contains(t, runAt(t, "127.0.0.1:9", 1, "", "import "+filepath.Join(folder, "none")), "there is no file or directory")
}

func TestGetIfExistsExcusesOnlyAMissingZnode(t *testing.T) {
	at := embedded.Start(t)
	run("create /open value\ncreate /closed value ip:192.0.2.1:r\n", "cli", at)
	for _, tt := range []struct {
		line, output string
		succeeds     bool
	}{
		{"/open", "value\n", true},
		{"/missing", "", true},
		{"/missing/child -s", "", true},
		{"/missing -o json", "", true},
		{"/closed", "", false},
		{"/missing --auth sasl:nobody:wrong", "", false},
		{"/missing -w --linearizable", "", false},
	} {
		status, stdout, stderr := run("", strings.Fields("get --if-exists --server "+at+" "+tt.line)...)
		require.Equal(t, tt.succeeds, status == 0, "%s: %s", tt.line, stderr)
		require.Equal(t, tt.succeeds, stderr == "", "%s: %s", tt.line, stderr)
		require.Equal(t, tt.output, stdout, tt.line)
	}
}
