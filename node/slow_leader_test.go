package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/faults"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestServerWithLongDelaysFollows gives the delays to the server that wins the first election.
func TestServerWithLongDelaysFollows(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(o *Options) {
		if o.OwnMember().ID == 3 {
			o.Faults = &faults.Faults{Propose: time.Hour, Acknowledge: time.Hour, Commit: time.Hour}
		}
	})
	slow := c.nodes[2]
	processes.Eventually(t, "the slow server serves as a follower", func() bool { return slow.engine.Role().Mode == "follower" })
	c.awaitServing()
	require.Contains(t, slow.word("self"), "commit:1h")
}
