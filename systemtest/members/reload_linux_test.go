package members

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func reloadOf(t *testing.T, m *processes.Server) string {
	t.Helper()
	out, err := processes.Run("reload", strconv.Itoa(m.PID()))
	require.NoError(t, err, out)
	return out
}

// TestReloadWithoutAChange: what a server learns while it runs is no reason for a restart. A reload needs no quorum.
func TestReloadWithoutAChange(t *testing.T) {
	t.Parallel()
	for name, style := range map[string]configStyle{"table": nodeTable, "zoo.cfg": zooCfg, "container": container} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &site{T: t, cluster: processes.Empty(t)}
			all := []*processes.Server{s.newMachine(1, "127.0.0.1"), s.newMachine(2, "127.0.0.2")}
			for _, m := range all {
				style(s, m, all)
				s.cluster.Start(m)
			}
			s.cluster.AwaitServing(all...)
			for _, m := range all {
				require.Contains(t, reloadOf(t, m), "the running settings equal the files")
				m.End(time.Minute)
			}
		})
	}
}

// TestEditedTableNeedsARestartUntilItIsTheMembers: a command can make the change instead.
func TestEditedTableNeedsARestartUntilItIsTheMembers(t *testing.T) {
	t.Parallel()
	s := &site{T: t, cluster: processes.Empty(t)}
	var all []*processes.Server
	for n := 1; n <= 3; n++ {
		all = append(all, s.newMachine(n, fmt.Sprint("127.0.0.", n)))
	}
	for _, m := range all {
		nodeTable(s, m, all)
		s.cluster.Start(m)
	}
	s.cluster.AwaitServing(all...)
	first := all[0]
	isPending := func() bool { return strings.Contains(first.Word("self"), `"restart_pending":["nodes"]`) }

	s.writeTable(first, all[:2])
	require.Contains(t, reloadOf(t, first), "restart the server to apply nodes")
	require.True(t, isPending())
	processes.Must(t, processes.Binary, "node", "remove", "--server", first.Client, "3")
	processes.Eventually(t, "no restart is pending", func() bool { return first.Mode() != "" && !isPending() })
}
