package faults

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestGrowAndShrink grows a cluster from one server to three and five, and then removes the leader until one server is
// left, while clients write. Scenario 16 also kills servers.
func TestGrowAndShrink(t *testing.T) {
	cluster := processes.New(t, 1)
	cluster.Plan(4)
	w := startWriters(t, cluster, 2)
	for range 2 {
		a, b := cluster.Join(), cluster.Join()
		cluster.AwaitServing(a, b)
		voters(t, cluster, len(cluster.Servers), "node", "add", a.Client, b.Client)
	}
	for len(cluster.Servers) > 1 {
		n := len(cluster.Servers)
		leader := cluster.AwaitLeader()
		voters(t, cluster, n-1, "node", "remove", "--server", strings.Join(cluster.Addresses(), ","), fmt.Sprint(leader.ID))
		processes.Eventually(t, "the removed server has closed its clients' connections",
			func() bool { return leader.Mode() == "" })
		cluster.Drop(leader)
		before := w.answered()
		processes.Eventually(t, "writes continue", func() bool { return w.answered() > before })
	}
	w.finish(cluster)
}

// voters runs a command that changes the membership, and checks how many voters there are then.
func voters(t *testing.T, c *processes.Cluster, want int, args ...string) {
	t.Helper()
	out, err := processes.Run(args...)
	require.NoError(t, err)
	if !strings.Contains(out, fmt.Sprintf(" %d voter", want)) {
		t.Fatalf("want %d voters, got: %s", want, out)
	}
}
