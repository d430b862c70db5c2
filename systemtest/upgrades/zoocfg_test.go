package upgrades_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestEarlierCommandsFindServersWithZooCfg: with classic lines, other clients see no addresses in /zookeeper/config. The commands of
// the last release must still find all servers from one.
func TestEarlierCommandsFindServersWithZooCfg(t *testing.T) {
	t.Parallel()
	version := releases.Last(t)
	old := releases.Program(t, version)
	run := func(args ...string) string {
		t.Helper()
		out, err := processes.Command("", append([]string{old}, args...)...)
		require.NoError(t, err)
		return out
	}
	cluster := classicEnsemble(t, processes.Binary, "")
	asked := cluster.Followers()[0].Client
	findsAll := func() {
		t.Helper()
		processes.Eventually(t, "status names all servers", func() bool {
			out, err := processes.Command("", old, "status", asked)
			for _, address := range cluster.Addresses() {
				if !strings.Contains(out, address) {
					return false
				}
			}
			return err == nil
		})
	}
	findsAll()

	run("create", "--server", asked, "/saved")
	folder := t.TempDir()
	releases.Backup(t, version, folder, asked)
	if shown := run("backup", "show", folder); !strings.Contains(shown, `"/saved"`) {
		t.Errorf("the backup lacks a write:\n%s", shown)
	}

	guest := cluster.Add(4, processes.Loopback(t, 1)[0])
	ports := fmt.Sprintf("%d,%d,%d", guest.Ports[0], guest.Ports[1], guest.Ports[2])
	guest.Args = []string{processes.Binary, "serve", "--join", asked, "--data", guest.Data, "--ports", ports}
	cluster.Start(guest)
	cluster.AwaitServing(guest)
	added := run("node", "add", "--server", asked, guest.Client)
	for _, want := range append(cluster.Addresses(), "4 voters") { // or the command has dropped the addresses that clients do not see
		if !strings.Contains(added, want) {
			t.Errorf("node add does not print %s:\n%s", want, added)
		}
	}
	findsAll()
}

// classicEnsemble starts three servers of a program, with further settings. Their server lines have no ports for clients.
func classicEnsemble(t *testing.T, program, settings string) *processes.Cluster {
	t.Helper()
	c := processes.Empty(t)
	c.Program = program
	for i, spec := range processes.Loopback(t, 3) {
		c.Add(i+1, spec)
	}
	for _, s := range c.Servers {
		c.WriteZooCfg(s, fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=%s\nclientPort=%d\nclientPortAddress=%s\n%s",
			s.Data, s.Ports[2], s.Host, settings+processes.ServerLines(c.Servers...)))
	}
	c.StartAll()
	c.AwaitLeader()
	return c
}

// TestUpgradeWithZooCfg upgrades an ensemble that requires logins, under writes. After each restart, root's backup without a login
// has the latest write. At the end, the ports for servers are closed.
func TestUpgradeWithZooCfg(t *testing.T) {
	t.Parallel()
	jaas := filepath.Join(t.TempDir(), "jaas.conf")
	require.NoError(t, os.WriteFile(jaas, []byte(`Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="pw"; };`), 0o600))
	cluster := classicEnsemble(t, releases.Program(t, releases.Last(t)), "sessionRequireClientSASLAuth=true\njava.security.auth.login.config="+jaas+"\n")
	connect := func() *client.Client {
		return processes.Connect(t, client.Options{Servers: cluster.Addresses(), SASL: &client.SASL{User: "app", Password: "pw"}})
	}
	writer := writes.Start(t, connect(), "/write-", 20*time.Millisecond)
	local := cluster.Servers[0]
	cluster.Program = processes.Binary
	for _, s := range cluster.Servers {
		cluster.Restart(s)
		writer.Await(2)
		written, folder := writer.Acknowledged(), t.TempDir()
		processes.Must(t, processes.Binary, "backup", "create", folder, local.Client)
		shown, err := processes.Run("backup", "show", folder)
		require.NoError(t, err)
		require.Contains(t, shown, written[len(written)-1])
	}
	require.NoError(t, writer.Err())
	writer.Check(connect())

	local.Env = []string{"ZABKEEPER_TOKEN=" + strings.Repeat("0", 32)} // so that it does not invite itself
	settings := filepath.Join(t.TempDir(), "stranger.toml")
	require.NoError(t, os.WriteFile(settings, []byte("enforce_auth = ['sasl']\nsasl.users = {app = 'pw'}\n"), 0o600))
	join := local.Cmd(processes.Binary, "serve", "--join", local.Client, "--config", settings, "--data", t.TempDir())
	stranger, err := process.Start(join, filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer stranger.Kill()
	defer func() { t.Log(stranger.LogTail()) }()
	processes.Eventually(t, "the stranger is refused", func() bool { return strings.Contains(stranger.LogTail(), "token is not valid") })
}
