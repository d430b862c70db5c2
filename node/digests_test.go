package node

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestServerReportsThatItsTreeDiffers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.awaitServing()
	odd := c.nodes[0]
	set := tree.Transaction{Op: tree.OpSetData, Body: (&wire.SetDataRequest{Path: []byte("/"), Version: -1}).Append(nil)}
	odd.engine.RunInLoop(func(*replica.Replica) {
		odd.WithStateLocked(func(s *replica.State) { s.Tree.Apply(s.Zxid, &set, nil, nil, new(tree.Result)) })
	})
	processes.Eventually(t, "the server says that it differs", func() bool {
		return strings.Contains(odd.word("self"), "server 1 differs from the majority (servers 2, 3)")
	})
	require.Regexp(t, `zk_digest_mismatches_count\t[1-9]`, odd.word("mntr"))
}
