package maintenance_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// These settings lose to what a server has stored, which it must report.

func TestJoinedServerReportsIgnoredSettings(t *testing.T) {
	t.Parallel()
	own, other := processes.New(t, 1), processes.New(t, 1)
	m := newMachine(t, 1, processes.Loopback(t, 1), 0)
	ports := fmt.Sprintf("%d,%d,%d", m.Ports[0], m.Ports[1], m.Ports[2])
	serve := []string{"serve", "--data", m.Data, "--host", m.Host, "--ports", ports}
	m.serveOnce(append(serve, "--join", own.Addresses()[0])...)
	require.NotContains(t, m.ReadLog(), "ignored")

	m.serveOnce(append(serve, "--join", other.Addresses()[0], "--config", m.write(m.etc, "server.toml", "id = 77\n"))...)
	require.Contains(t, m.ReadLog(), "stays with the cluster that it has joined")
	require.Contains(t, m.ReadLog(), "ignored, because this server has joined as server 2")
}

func TestContainerReportsIgnoredNumber(t *testing.T) {
	t.Parallel()
	m := newMachine(t, 1, processes.Loopback(t, 1), 0)
	m.style = byZooCfg
	m.flags()
	for number := 1; number <= 2; number++ {
		m.Env = []string{"ZOO_DATA_DIR=" + m.Data, "ZOO_DATA_LOG_DIR=" + m.Data, "ZOO_CONF_DIR=" + m.etc, "ZOO_MY_ID=" + strconv.Itoa(number)}
		m.serveOnce("container")
		require.Equal(t, number == 2, strings.Contains(m.ReadLog(), "ignores the number"), m.ReadLog())
	}
}

func TestConfShowsTheRoleInEffect(t *testing.T) {
	t.Parallel()
	s := newSite(t, 10)
	s.run()
	for _, m := range s.machines[1:] {
		m.start()
	}
	m := s.machines[0]
	m.style = byFlags
	m.Args = append([]string{processes.Binary, "serve"}, m.flags()...)
	table, err := os.ReadFile(m.etc + "/nodes.txt")
	require.NoError(t, err)
	m.write(m.etc, "nodes.txt", strings.Replace(string(table), "\n", " role=observer\n", 1)) // one table alone changes nothing
	require.NoError(t, m.Launch())
	s.readAndWrite()
	require.Contains(t, m.Word("conf"), "peerType=0")
}

func TestMemberWithoutItsTableSaysSo(t *testing.T) {
	t.Parallel()
	s := newSite(t, 10)
	s.run()
	m := s.machines[0]
	m.Args = []string{processes.Binary, "serve", "--data", m.Data, "--client-address", m.Client}
	require.NoError(t, m.Launch())
	processes.Eventually(t, "the server warns", func() bool { return strings.Contains(m.ReadLog(), "the server stays a member") })
}

// No reload has shown the mistakes to the servers.
func TestMayStopSeesEditedFiles(t *testing.T) {
	t.Parallel()
	s := newSite(t, 10)
	for _, m := range s.machines {
		m.style = byTOML
		m.start()
	}
	s.readAndWrite()
	for _, m := range s.machines {
		ask := func(flags ...string) (string, error) {
			return processes.Run(append([]string{"status", m.Client, "--may-stop", strconv.Itoa(m.ID)}, flags...)...)
		}
		mayStop := func(flags ...string) func() bool {
			return func() bool { _, err := ask(flags...); return err == nil }
		}
		processes.Eventually(t, "the server may stop", mayStop())
		m.write(m.etc, "server.toml", "tick_times = '1s'\n")
		out, err := ask()
		require.Error(t, err)
		require.Contains(t, out+err.Error(), "they have a mistake")
		processes.Eventually(t, "the log names the mistake", func() bool { return strings.Contains(m.ReadLog(), "tick_times") })
		processes.Eventually(t, "the server may stop for good", mayStop("--for-good"))
		m.flags()
		processes.Eventually(t, "the corrected server may stop", mayStop())
	}
}

func (m *machine) serveOnce(args ...string) {
	m.Args = append([]string{processes.Binary}, args...)
	require.NoError(m.t, m.Launch())
	processes.Eventually(m.t, "the server serves or ends", func() bool { return m.Ended() || m.Mode() != "" })
	require.True(m.t, m.Running(), m.ReadLog())
	m.stop(false)
}
