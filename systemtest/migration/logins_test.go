//go:build linux

package migration

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// serverLogins are the logins in a server's files. A user's password is derived from its name.
type serverLogins struct {
	steps   int // how many of the three keys are on
	own     string
	callers []string
	more    string // further lines of the zoo.cfg
}

var requiredLogins = serverLogins{steps: 3, own: "first", callers: []string{"first"}}

// write gives a server its files, with a line for each server that the cluster has so far.
func (l serverLogins) write(t *testing.T, c *processes.Cluster, s *processes.Server) {
	t.Helper()
	const module = "org.apache.zookeeper.server.auth.DigestLoginModule required"
	jaas := fmt.Sprintf(`QuorumLearner { %s username=%q password="s3cret-%[2]s"; };`, module, l.own)
	jaas += "QuorumServer { " + module
	for _, user := range l.callers {
		jaas += fmt.Sprintf(` user_%[1]s="s3cret-%[1]s"`, user)
	}
	text := "dataDir=" + s.Data + "\n4lw.commands.whitelist=*\njava.security.auth.login.config=jaas.conf\n"
	text += fmt.Sprintf("clientPortAddress=%s\nclientPort=%d\n", s.Host, s.Ports[2])
	for _, key := range []string{"enableSasl", "learnerRequireSasl", "serverRequireSasl"}[:l.steps] {
		text += "quorum.auth." + key + "=true\n"
	}
	c.WriteZooCfg(s, text+l.more+processes.ServerLines(c.Servers...))
	require.NoError(t, os.WriteFile(filepath.Join(s.Dir, "jaas.conf"), []byte(jaas+"; };"), 0o600))
}

func (l serverLogins) start(t *testing.T, flags ...string) *processes.Cluster {
	t.Helper()
	c := processes.Empty(t)
	for i, spec := range processes.Loopback(t, 3) {
		c.Add(i+1, spec)
	}
	for _, s := range c.Servers {
		l.write(t, c, s)
		s.Args = s.ZabkeeperArgs(processes.Binary, flags...)
	}
	c.StartAll()
	return c
}

// TestLoginsChangeByRestarts turns logins on, changes the password, and turns them off, as the manual says.
func TestLoginsChangeByRestarts(t *testing.T) {
	t.Parallel()
	c := serverLogins{}.start(t)
	writer := writes.Start(t, c.Connect(t), "/written-", 10*time.Millisecond)
	first, both, second := []string{"first"}, []string{"first", "second"}, []string{"second"}
	for _, next := range []serverLogins{
		{steps: 1, own: "first", callers: first},
		{steps: 2, own: "first", callers: first},
		{steps: 3, own: "first", callers: first},
		{steps: 3, own: "first", callers: both},
		{steps: 3, own: "second", callers: both},
		{steps: 3, own: "second", callers: second},
		{steps: 2, own: "second", callers: second},
		{steps: 1, own: "second", callers: second},
		{},
	} {
		for _, s := range c.Servers {
			next.write(t, c, s)
			c.Restart(s)
			writer.Await(2)
		}
	}
	writes.CheckServers(t, c.Servers, writer)
	for _, s := range c.Servers {
		assert.NotContains(t, s.ReadLog(), "login between servers")
	}
}

func TestLoginsOfANewServer(t *testing.T) {
	t.Parallel()
	c := requiredLogins.start(t)
	member, guest := c.AwaitLeader(), c.Add(4, processes.Loopback(t, 1)[0])
	awaitLog := func(s *processes.Server, text string) {
		processes.Eventually(t, "the log says "+text, func() bool { return strings.Contains(s.ReadLog(), text) })
		assert.NotContains(t, s.ReadLog(), "s3cret")
		assert.Empty(t, guest.Mode())
	}
	ports := fmt.Sprintf("%d,%d,%d", guest.Ports[0], guest.Ports[1], guest.Ports[2])
	guest.Args = []string{processes.Binary, "serve", "--join", member.Client, "--ports", ports, "--data", t.TempDir()}
	c.Start(guest)
	awaitLog(guest, "--zoocfg")

	serverLogins{steps: 3, own: "other", callers: []string{"other"}}.write(t, c, guest)
	guest.Args = guest.ZabkeeperArgs(processes.Binary, "--join", member.Client, "--host", "127.0.0.9")
	guest.Kill()
	c.Start(guest)
	awaitLog(guest, "come from the zoo.cfg")
	awaitLog(guest, "wrong password")
	awaitLog(member, "wrong password")

	requiredLogins.write(t, c, guest)
	guest.Args = guest.ZabkeeperArgs(processes.Binary, "--join", member.Client)
	c.Restart(guest)
}

// TestLoginsOfCommands: the commands are clients, so they need no login between servers, and a right to join gives them nothing.
func TestLoginsOfCommands(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	secret, ensemble := filepath.Join(dir, "secret"), filepath.Join(dir, "ensemble")
	ports := processes.FreePorts(t, 5)
	line := fmt.Sprintf("server.1=127.0.0.1:%d:%d;%d", ports[0], ports[1], ports[2])
	require.NoError(t, os.WriteFile(ensemble, []byte(line), 0o600))
	require.NoError(t, os.WriteFile(secret, []byte("0123456789abcdefghijklmnopqrstuvwxyzABCDEFGH"), 0o600))
	logins := requiredLogins
	logins.more = "operators=\njoinWithoutToken=true\nDigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4=\n"
	member := logins.start(t, "--tls", secret).AwaitLeader()
	at := fmt.Sprintf("127.0.0.1:%d:%d", ports[3], ports[4])
	backup := []string{"backup", "create", "--tls", secret, filepath.Join(dir, "backups"), member.Client}
	lead := []string{"lead", "--tls", secret, "--at", at, ensemble, member.Client}
	for _, args := range [][]string{backup, lead} {
		output, err := processes.Run(args...)
		require.Error(t, err)
		assert.Contains(t, output, "backup_users")
	}

	const login = "--auth=digest:super:secret"
	_, err := processes.Run(append(backup, login)...)
	require.NoError(t, err)
	leading := exec.CommandContext(t.Context(), processes.Binary, append(lead, login)...)
	_, out := processes.Pipes(t, leading)
	t.Cleanup(func() { _ = leading.Wait() })
	printed, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	assert.Contains(t, printed, "Put these lines")
}
