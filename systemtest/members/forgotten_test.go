package members

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// awaitOmission waits until a server is up to date, but serves no clients, and names this line of the settings.
func awaitOmission(t *testing.T, s *processes.Server, line string) {
	t.Helper()
	processes.Eventually(t, "the server names "+line, func() bool {
		status, err := client.Status(t.Context(), client.DefaultDialer, s.Client)
		return err == nil && status.Phase == "broadcast" && strings.Contains(status.Why, line)
	})
	require.Empty(t, s.Mode())
}

func TestForgottenSettingOpensNothing(t *testing.T) {
	t.Parallel()
	const users, login = "read_only_mode = true\nsasl.users.app = 'long password'\n", "--auth=sasl:app:long password"
	rules := filepath.Join(t.TempDir(), "access.toml")
	require.NoError(t, os.WriteFile(rules, []byte("['/']\nwrite = ['sasl:app']\n"), 0o644))
	for name, setting := range map[string]struct{ on, off string }{
		"logins": {"enforce_auth = ['sasl']", "enforce_auth = []"},
		"rules":  {"access_file = '" + rules + "'", `access_file = ""`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := processes.NewWith(t, 3, users)
			restart := func(s *processes.Server, settings string) {
				s.Kill()
				c.Configure(users + settings)
				c.Start(s)
			}
			// Servers with data go on serving while the others, and their leader, get the setting.
			for _, s := range c.Servers {
				restart(s, setting.on)
				c.AwaitServing(c.Servers...)
			}
			leader, followers := c.AwaitLeader(), c.Followers()
			replaced := followers[0]
			run(t, "create", login, "--server", leader.Client, "/secret")

			replaced.Kill()
			require.NoError(t, os.RemoveAll(replaced.Data))
			restart(replaced, "")
			awaitOmission(t, replaced, setting.off)
			restart(replaced, "")
			awaitOmission(t, replaced, setting.off)
			status, _ := processes.Run("status", "--server", leader.Client)
			require.NotContains(t, status, "admits clients")

			processes.Eventually(t, "the replaced server has its vote", func() bool {
				// Ask only about the quorum: all servers share the file that omits the setting.
				_, err := processes.Run("status", "--may-stop", strconv.Itoa(followers[1].ID), "--for-good", "--server", leader.Client)
				return err == nil
			})
			followers[1].Kill()
			run(t, "create", login, "--server", leader.Client, "/later")
			restart(followers[1], "")
			awaitOmission(t, followers[1], setting.off)

			restart(followers[1], setting.on)
			restart(replaced, setting.off)
			c.AwaitServing(c.Servers...)
			require.Contains(t, run(t, "ls", "--server", replaced.Client, "/"), "later")
		})
	}
}

// Otherwise a script that waits for its turn could never restart that leader with the right settings.
func TestLeaderWithoutClientsCountsAsLeader(t *testing.T) {
	t.Parallel()
	const users, logins = "four_letter_words = ['*']\nsasl.users.app = 'long password'\n", "enforce_auth = ['sasl']"
	c := processes.NewWith(t, 3, users+logins)
	leader, others := c.AwaitLeader(), c.Followers()
	restart := func(s *processes.Server, settings string) {
		s.Kill()
		c.Configure(users + settings)
		c.Start(s)
	}
	status := func(flags ...string) (string, error) {
		return processes.Run(append([]string{"status", "--server", leader.Client}, flags...)...)
	}
	closed := others[0]
	restart(closed, "")
	awaitOmission(t, closed, "enforce_auth")
	c.Configure(users + logins)
	processes.Eventually(t, "status names the leader that serves no clients", func() bool {
		// The server may be unable to take over yet, so only the status counts.
		_, _ = processes.Run("elect-leader", "--auth=sasl:app:long password", "--server", leader.Client, "--to", strconv.Itoa(closed.ID))
		text, err := status()
		return err == nil && strings.Contains(text, closed.Client+" leads epoch")
	})
	processes.Eventually(t, "it may stop", func() bool {
		_, err := status("--may-stop", strconv.Itoa(closed.ID))
		return err == nil
	})

	restart(others[1], "")
	awaitOmission(t, others[1], "enforce_auth")
	require.Contains(t, closed.Word("ruok"), "enforce_auth")
	require.Equal(t, "imok", leader.Word("ruok"))
	text, _ := processes.Run("ls", "--auth=sasl:app:long password", "--server", closed.Client, "--timeout=1h", "/")
	require.Contains(t, text, "enforce_auth")
	last := strconv.Itoa(leader.ID)
	processes.Eventually(t, "status names the last server that serves", func() bool {
		text, _ := status()
		return strings.Contains(text, "Only server "+last+" serves clients.")
	})
	for _, command := range [][]string{{"status", "--may-stop", last, "--for-good"}, {"node", "remove", last}} {
		text, err := processes.Run(append(command, "--auth=sasl:app:long password", "--server", leader.Client)...)
		require.Error(t, err)
		require.Contains(t, text, "the last server that serves clients")
	}
	processes.Eventually(t, "a server may stop to be corrected", func() bool {
		_, err := status("--may-stop", strconv.Itoa(others[1].ID))
		return err == nil
	})

	restart(leader, "")
	awaitOmission(t, leader, "enforce_auth")
	text, err := status()
	require.Error(t, err)
	require.Contains(t, text, "no server serves clients")
	require.NotContains(t, text, "no_leader")
	text, _ = processes.Run("backup", "create", "--server", leader.Client, t.TempDir())
	require.Contains(t, text, "enforce_auth")
}

func TestRemovedServerGetsNothingByItsOldRow(t *testing.T) {
	t.Parallel()
	const why = "a row from before its removal"
	c := processes.New(t, 3)
	leader, removed := c.AwaitLeader(), c.Followers()[0]
	removed.Kill()
	run(t, "node", "remove", "--server", leader.Client, strconv.Itoa(removed.ID))
	run(t, "create", "--server", leader.Client, "/later")
	c.Start(removed)
	require.Less(t, parseZxid(t, awaitRefusal(t, removed, why)), leader.Zxid())

	removed.Kill()
	require.NoError(t, os.RemoveAll(removed.Data))
	c.Start(removed)
	require.Zero(t, parseZxid(t, awaitRefusal(t, removed, why)))

	run(t, "node", "add", "--server", leader.Client, removed.Client)
	c.AwaitServing(removed)
	require.Contains(t, run(t, "ls", "--server", removed.Client, "/"), "later")
}

// TestCallStopsAnEmptiedFirstServer has lost the file of the members too. It then follows the refusal's advice.
func TestCallStopsAnEmptiedFirstServer(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	c.foundByCommands()
	run(t, "create", "--server", c.two.Client, "/kept")
	c.one.lose()
	c.one.serve("--client-address", c.one.Client)
	processes.Eventually(t, "the first server stops", c.one.Ended)
	require.Contains(t, c.one.ReadLog(), "start it with --join and --id 1")

	c.one.serve(c.one.joinFlags(c.two, "--id=1")...)
	c.one.awaitAnswer()
	run(t, "node", "replace", "--timeout=1m", "--server", c.two.Client, c.one.Client)
	c.one.awaitServing()
	require.Contains(t, run(t, "ls", "--server", c.one.Client, "/"), "kept")
}

// TestCallSparesAServerWithZnodes resets the first server on purpose. Its earlier cluster returns afterwards.
func TestCallSparesAServerWithZnodes(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	c.foundByCommands()
	c.two.End(time.Minute)
	c.three.End(time.Minute)
	c.one.lose()
	c.one.serve("--client-address", c.one.Client)
	c.one.awaitServing()
	run(t, "create", "--server", c.one.Client, "/new")

	c.two.cluster.Start(c.two.Server)
	processes.Eventually(t, "the call is refused", func() bool { return strings.Contains(c.one.ReadLog(), "belongs to cluster") })
	require.Contains(t, run(t, "ls", "--server", c.one.Client, "/"), "new")
}

func TestStatusNamesAForgottenPassword(t *testing.T) {
	t.Parallel()
	c := processes.NewWith(t, 3, "sasl.users.app = 'the old password'\n")
	forgotten := c.AwaitLeader()
	status := func() string { return run(t, "status", "--server", forgotten.Client) }
	require.NotContains(t, status(), "settings_differ")
	c.Configure("sasl.users.app = 'the new password'\n")
	for _, s := range c.Followers() {
		s.Kill()
		c.Start(s)
		c.AwaitServing(c.Servers...)
	}
	processes.Eventually(t, "status names the key and the server", func() bool {
		text, err := processes.Run("status", "--server", forgotten.Client)
		return err == nil && strings.Contains(text, "server "+strconv.Itoa(forgotten.ID)+": it has another value of sasl.users")
	})
}
