package upgrades_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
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
	cluster := classicEnsemble(t)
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

// classicEnsemble starts three servers whose server lines have no ports for clients.
func classicEnsemble(t *testing.T) *processes.Cluster {
	t.Helper()
	c := processes.Empty(t)
	for i, spec := range processes.Loopback(t, 3) {
		c.Add(i+1, spec)
	}
	for _, s := range c.Servers {
		c.WriteZooCfg(s, fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=%s\nclientPort=%d\nclientPortAddress=%s\n%s",
			s.Data, s.Ports[2], s.Host, processes.ServerLines(c.Servers...)))
	}
	c.StartAll()
	c.AwaitLeader()
	return c
}
