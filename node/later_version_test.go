package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/tree"
)

func TestServerStopsAtAWriteOfALaterVersion(t *testing.T) {
	t.Parallel()
	const want = "uses operation 99, which only a later version knows"
	c := newCluster(t, 1)
	c.awaitServing()
	awaitStop := func() {
		n := c.nodes[0]
		processes.Eventually(t, "the server stops", func() bool { return n.failure.Load() != nil })
		c.nodes[0] = nil
		require.ErrorContains(t, n.Close(), want)
	}
	c.nodes[0].engine.RunInLoop(func(r *replica.Replica) { r.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: 99})) })
	awaitStop()

	c.start(0) // a restart does not get past it
	awaitStop()
	_, _, err := disk.Salvage(vfs.OS{}, c.opts[0].DataDir)
	require.ErrorContains(t, err, want)
}
