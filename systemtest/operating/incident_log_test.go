package operating

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// awaitLogLine waits for a line that has all these parts, and that comes after the given text. It returns the log.
func awaitLogLine(t *testing.T, s *processes.Server, before string, parts ...string) (log string) {
	t.Helper()
	processes.Eventually(t, fmt.Sprint("the log has ", parts), func() bool {
		log = s.ReadLog()
		for line := range strings.Lines(log[len(before):]) {
			hasAll := true
			for _, part := range parts {
				hasAll = hasAll && strings.Contains(line, part)
			}
			if hasAll {
				return true
			}
		}
		return false
	})
	return log
}

func TestLeaderLogsWhoLeavesAndReturns(t *testing.T) {
	t.Parallel()
	c := processes.NewWith(t, 3, "snapshots_kept = 4\nsuper_digest = \"super:secret\"\n")
	leader, follower := c.AwaitLeader(), c.Followers()[0]
	named := fmt.Sprintf(`"server":%d`, follower.ID)
	log := awaitLogLine(t, leader, "", "differ from the defaults", "snapshots_kept=4", "super_digest")
	require.NotContains(t, log, "super:secret")

	follower.Kill()
	log = awaitLogLine(t, leader, log, named, "a member has left", "the connection")
	c.Start(follower)
	log = awaitLogLine(t, leader, log, named, "in sync again")
	awaitLogLine(t, follower, "", "did not shut down cleanly")
	require.NotContains(t, log, "did not shut down cleanly")

	follower.Signal(syscall.SIGSTOP)
	log = awaitLogLine(t, leader, log, named, "no longer in sync", "does not answer", `"lag_ms":`)
	follower.Signal(syscall.SIGCONT)
	awaitLogLine(t, leader, log, named, "in sync again")

	before := map[*processes.Server]string{}
	for _, s := range c.Followers() {
		before[s] = s.ReadLog()
	}
	leader.Kill()
	next := c.AwaitLeader()
	awaitLogLine(t, next, before[next], fmt.Sprintf(`"server":%d`, leader.ID), "a member is missing")
}

func TestCheckAgreesWithTheStart(t *testing.T) {
	t.Parallel()
	dir, ports := t.TempDir(), processes.FreePorts(t, 2)
	settings := filepath.Join(dir, "server.toml")
	check := func(lines string) (string, error) {
		text := fmt.Sprintf("data = \"%s/data\"\nclient_address = \"127.0.0.1:%d\"\n%s\n", dir, ports[0], lines)
		require.NoError(t, os.WriteFile(settings, []byte(text), 0o600))
		out, err := exec.Command("timeout", "60", processes.Binary, "config", "check", "--config", settings).CombinedOutput()
		return string(out), err
	}
	require.NoError(t, syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600))
	for _, key := range []string{"log.file", "audit_log"} {
		for file, refusal := range map[string]string{"": "this is a folder", "server.toml/log": "not a directory", "pipe": "", "new/log": ""} {
			out, err := check(fmt.Sprintf("%s = %q", key, filepath.Join(dir, file)))
			require.Equal(t, refusal != "", err != nil, out)
			require.Contains(t, out, refusal)
		}
	}
	out, err := check(fmt.Sprintf("log.file = \"%s/new/log\"\nsasl.users.admin = \"\"", dir))
	require.NoError(t, err, out)
	require.Contains(t, out, "empty password")
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, entries, 2, "the check leaves nothing behind")

	server := exec.CommandContext(t.Context(), processes.Binary, "serve", "--config", settings)
	require.NoError(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // the end of the test kills it
	processes.Eventually(t, "the server serves, and logs into the new folder", func() bool {
		log, _ := os.ReadFile(filepath.Join(dir, "new", "log")) // it may not exist yet
		return strings.Contains(string(log), "empty password") && strings.Contains(string(log), "serving clients")
	})

	taken, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", ports[1]))
	require.NoError(t, err)
	defer taken.Close()
	out, err = check(fmt.Sprintf("http_address = %q", taken.Addr()))
	require.NoError(t, err, out)
	require.Equal(t, 1, strings.Count(out, "the port is in use"), out)
	require.Contains(t, out, taken.Addr().String())
}
