package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func succeed(t *testing.T, args ...string) (stdout, stderr string) {
	t.Helper()
	status, stdout, stderr := run("", args...)
	require.Zero(t, status, stderr)
	return stdout, stderr
}

// twoCopies returns a backup, and a data directory that has two later writes.
func twoCopies(t *testing.T) (backups, data string) {
	t.Helper()
	backups, data = t.TempDir(), t.TempDir()
	server, err := embedded.New(embedded.Options{Dir: data, Address: "127.0.0.1:0"})
	require.NoError(t, err)
	defer func() { require.NoError(t, server.Close()) }()
	succeed(t, "create", "/early", "--server", server.Address())
	succeed(t, "backup", "create", "--data", data, backups)
	succeed(t, "create", "/late", "the later write", "--server", server.Address())
	succeed(t, "create", "/last", "--server", server.Address())
	return backups, data
}

func TestVerifyComparesCopies(t *testing.T) {
	backups, data := twoCopies(t)
	stdout, stderr := succeed(t, "backup", "verify", data)
	require.Regexp(t, `^OK: [^\n]*\n$`, stdout)
	facts := regexp.MustCompile(`^cluster: \w{32}\nlast change: 0x\w+ of 20\S+\nmark: (\S+)\n$`).FindStringSubmatch(stderr)
	require.NotNil(t, facts, stderr)

	_, stderr = succeed(t, "backup", "verify", "--contains", backups, data)
	require.Contains(t, stderr, "contains "+backups+": yes\n")
	stdout, stderr = succeed(t, "backup", "verify", "-o", "json", "--contains", facts[1], "--contains", backups, backups)
	require.Empty(t, stderr)
	var result struct{ Contains []struct{ Answer string } }
	require.NoError(t, json.Unmarshal([]byte(stdout), &result))
	require.Equal(t, []struct{ Answer string }{{"no"}, {"yes"}}, result.Contains)
	for key, want := range map[string]int{`"zxid"`: 1, `"as_of"`: 1, `"loss"`: 0} {
		require.Equal(t, want, strings.Count(stdout, key), "released playbooks search for %s", key)
	}

	status, _, stderr := run("", "backup", "verify", "--contains", "0x100000002", data)
	require.Equal(t, console.StatusUsage, status)
	require.Contains(t, stderr, "not a whole mark")
}

// The search for the last change makes so much garbage that Go's default lets the heap grow to twice the tree.
func TestVerifyCollectsGarbageEarly(t *testing.T) {
	const goDefault = 100
	backups, _ := twoCopies(t)
	t.Setenv("GOGC", "")
	defer debug.SetGCPercent(debug.SetGCPercent(goDefault))
	succeed(t, "backup", "verify", backups)
	require.Less(t, debug.SetGCPercent(goDefault), goDefault)
}

func damageLaterWrite(t *testing.T, data string) {
	t.Helper()
	file := filepath.Join(data, "log", "log.0000000000000000")
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(file, bytes.Replace(content, []byte("later write"), []byte("LATER write"), 1), 0o600))
}

func TestVerifyDescribesADamagedDirectory(t *testing.T) {
	backups, data := twoCopies(t)
	damageLaterWrite(t, data)
	_, ofBackup := succeed(t, "backup", "verify", backups)
	facts, _, _ := strings.Cut(ofBackup, "mark: ")

	status, stdout, stderr := run("", "backup", "verify", "--contains", backups, data)
	require.Equal(t, console.StatusFailed, status)
	require.Empty(t, stdout)
	require.Contains(t, stderr, facts)
	require.Contains(t, stderr, backups+": yes")

	status, stdout, _ = run("", "backup", "verify", "-o", "json", data)
	require.Equal(t, console.StatusFailed, status)
	require.Contains(t, stdout, `"mark"`)
	require.NotContains(t, stdout, `"zxid"`)
}

// Cron mails whatever a job prints.
func TestVerifyIsSilentIfItsOutputIsDiscarded(t *testing.T) {
	backups, data := twoCopies(t)
	damageLaterWrite(t, data)
	stderrOf := func(output string, args ...string) string {
		stdout, err := os.OpenFile(output, os.O_WRONLY|os.O_CREATE, 0o600)
		require.NoError(t, err)
		var stderr bytes.Buffer
		Execute(append([]string{"backup", "verify"}, args...), strings.NewReader(""), stdout, &stderr)
		require.NoError(t, stdout.Close())
		return stderr.String()
	}
	require.Empty(t, stderrOf(os.DevNull, backups))
	require.Contains(t, stderrOf(os.DevNull, data), "mark: ")
	require.Contains(t, stderrOf(os.DevNull, "--contains", backups, backups), ": yes")
	require.Contains(t, stderrOf(filepath.Join(t.TempDir(), "output"), backups), "mark: ")
}

// Scripts run it with '2>&1 | tail -1'.
func TestVerifyEndsWithItsResult(t *testing.T) {
	backups, _ := twoCopies(t)
	var output bytes.Buffer
	require.Zero(t, Execute([]string{"backup", "verify", backups}, strings.NewReader(""), &output, &output))
	require.Regexp(t, `\nmark: \S+\nOK: .*\n$`, output.String())
}

func TestRestoreWarnsOfSavedData(t *testing.T) {
	backups, data := twoCopies(t)
	target := t.TempDir()
	for _, name := range []string{"saved-later", "saved-older", "saved-unreadable"} {
		require.NoError(t, os.CopyFS(filepath.Join(target, name), os.DirFS(data)))
	}
	damageLaterWrite(t, filepath.Join(target, "saved-older"))
	require.NoError(t, os.RemoveAll(filepath.Join(target, "saved-unreadable", "snap")))
	require.NoError(t, os.Truncate(filepath.Join(target, "saved-unreadable", "log", "log.0000000000000000"), 100))

	_, stderr := succeed(t, "backup", "restore", "--data", target, "--id", "1", backups)
	require.Contains(t, stderr, "the restored data ends with transaction 0x1")
	require.Contains(t, stderr, "saved-later has later writes")
	require.Contains(t, stderr, "unknown whether "+filepath.Join(target, "saved-unreadable"))
	require.NotContains(t, stderr, "saved-older has later writes")
	require.Contains(t, stderr, "unknown whether the damage in "+filepath.Join(target, "saved-older")+" hides later writes")
	require.Equal(t, 1, strings.Count(stderr, "hides later writes"))
}
