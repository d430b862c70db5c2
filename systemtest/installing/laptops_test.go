package installing

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// 'make files' is 'make install' without the user and the settings, which would change this machine.
func TestPrefixWithASpace(t *testing.T) {
	buildPackages(t) // it writes to the same files in bin, so it must have ended
	home := t.TempDir()
	prefix := filepath.Join(home, "Ann's tools & more")
	processes.Prepared(t, "make", "-C", "../..", "files", "PREFIX="+prefix)

	entries, err := os.ReadDir(home)
	require.NoError(t, err)
	require.Len(t, entries, 1)
	processes.Must(t, filepath.Join(prefix, "share/doc/zabkeeper/bin/zabkeeper"), "version")
	for _, file := range []string{
		"lib/systemd/system/zabkeeper.service",
		"lib/systemd/system/zabkeeper-zookeeper.service",
		"share/zabkeeper/replace.conf",
	} {
		require.Contains(t, readFile(t, filepath.Join(prefix, file)), `ExecStart="`+prefix+`/bin/zabkeeper" serve`)
	}
}

// Git for Windows sets core.autocrlf, and scripts with carriage returns do not run in WSL.
func TestCheckoutByGitForWindows(t *testing.T) {
	for _, file := range []string{"Makefile", "tools/tests.sh", "test_scripts/input.txt", "main.go"} {
		text, err := processes.Command("", "git", "-C", "../..", "-c", "core.autocrlf=true", "cat-file", "--filters", "HEAD:"+file)
		require.NoError(t, err)
		require.NotContains(t, text, "\r", file)
	}
}

// The README's scripts put their data beside it, where 'make install' later updates the manual.
func TestUpdateOfTheManualKeepsDataPrivate(t *testing.T) {
	manual := t.TempDir()
	data := filepath.Join(manual, "run")
	require.NoError(t, os.Mkdir(data, 0o700))
	processes.Must(t, "../../packaging/copy-manual.sh", manual)

	info, err := os.Stat(data)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o700), info.Mode().Perm())
}
