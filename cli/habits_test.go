package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestDryRunOfDeleteAllDeletesNothing(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	run("", "create", "-p", "/a/b")
	for range 2 {
		status, stdout, stderr := run("", "deleteall", "--dry-run", "/a")
		require.Zero(t, status, stderr)
		require.Equal(t, "/a\n/a/b\nWould delete 2 nodes; nothing was deleted\n", stdout)
		_, stdout, stderr = run("deleteall /a --dry-run\n", "cli")
		require.Contains(t, stdout, "Would delete 2 nodes", stderr)
	}
	for _, refused := range [][]string{{"--limit", "1", "/a"}, {"/missing"}, {"/"}, {"/zookeeper"}} {
		status, stdout, _ := run("", append([]string{"deleteall", "--dry-run"}, refused...)...)
		require.Equal(t, 1, status, refused)
		require.Empty(t, stdout)
	}
	status, _, stderr := run("", "deleteall", "--dry-run", "--if-exists", "/missing")
	require.Zero(t, status, stderr)
}

func TestUnreadableZnodesAreNotTakenForAbsent(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	run("create -p /secret/a\nsetAcl /secret world:anyone:a\n", "cli")
	status, stdout, _ := run("", "deleteall", "--dry-run", "/secret")
	require.Equal(t, 1, status)
	require.Contains(t, stdout, "Would delete at least 1 node")

	status, _, stderr := run("", "watch", "--initial", "--once", "--max-wait", "1m", "/secret")
	require.Equal(t, 1, status, stderr)
	require.Contains(t, stderr, "permission denied")
}

func TestWatchEndsAfterOneChange(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	run("create /a 1\ncreate /a/b 2\n", "cli")
	status, stdout, stderr := run("", "watch", "-r", "--initial", "--once", "--max-wait", "1d", "/a")
	require.Zero(t, status, stderr)
	require.Equal(t, "created /a 1\n", stdout)

	status, stdout, _ = run("", "watch", "--initial", "--once", "--max-wait", "20ms", "/missing")
	require.Equal(t, 124, status)
	require.Empty(t, stdout)

	_, stdout, stderr = run("watch -i --once /a\nset /a 3\nget /a\n", "cli")
	require.Equal(t, "created /a 1\n3\n", stdout, stderr)

	printed := make(chan string, 1)
	go func() {
		_, stdout, _ := run("", "watch", "--once", "--max-wait", "1m", "/a")
		printed <- stdout
	}()
	processes.Eventually(t, "the watch ends", func() bool { run("", "set", "/a", "4"); return len(printed) > 0 })
	require.Regexp(t, `^changed /a .*\n$`, <-printed)
}

func TestWatchOnceFailsWithItsCommand(t *testing.T) {
	processes.NeedProgram(t, "sh")
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	status, _, stderr := run("", "watch", "--initial", "--once", "/", "--", "sh", "-c", "exit 3")
	require.Equal(t, 1, status)
	require.Contains(t, stderr, "sh failed after / was created")
}
