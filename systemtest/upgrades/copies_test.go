package upgrades_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestOlderCopyStopsInAMixedCluster(t *testing.T) {
	t.Parallel()
	old := releases.Program(t, releases.Last(t))
	for name, programs := range map[string]struct{ copied, others string }{
		"old among new": {old, processes.Binary},
		"new among old": {processes.Binary, old},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := processes.Prepare(t, processes.Loopback(t, 3), "")
			copied := cluster.Servers[0]
			cluster.Program = programs.others
			cluster.Start(cluster.Servers[1])
			cluster.Start(cluster.Servers[2])
			cluster.Program = programs.copied
			cluster.Start(copied)
			cluster.AwaitServing(cluster.Servers...)
			cluster.Settle()

			copied.End(timeout)
			processes.Must(t, "cp", "-a", copied.Data, copied.Data+".copy")
			for range 2 {
				replace(t, cluster, copied, programs.copied)
				cluster.Settle()
			}
			copied.End(timeout)
			require.NoError(t, os.RemoveAll(copied.Data))
			require.NoError(t, os.Rename(copied.Data+".copy", copied.Data))
			cluster.Start(copied)
			processes.Eventually(t, "the copy stops", func() bool { return !copied.Running() })
			require.Contains(t, copied.ReadLog(), "was replaced by an older copy")
		})
	}
}
