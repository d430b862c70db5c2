package node

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestDrainedLeaderReportsItsState: a leader that has drained follows another one, and every check says that it takes no clients.
func TestDrainedLeaderReportsItsState(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.awaitServing()
	n := c.nodes[max(0, slices.IndexFunc(c.nodes, (*Node).IsLeader))]
	// The loser of a split election stands back for a while (rule failed-leader-waits).
	processes.Eventually(t, "the others could lead", func() bool {
		could := make(chan bool, 1)
		n.engine.RunInLoop(func(r *replica.Replica) { could <- r.Election().RoomElsewhere() })
		return <-could
	})
	n.Drain()
	n.Drain()
	ready := httptest.NewRecorder()
	n.monitor.MetricsAndHealthHandler().ServeHTTP(ready, httptest.NewRequest(http.MethodGet, "/readyz", nil))
	if ready.Code != http.StatusServiceUnavailable || !strings.Contains(ready.Body.String(), "this server is stopping") {
		t.Errorf("/readyz: %d %s", ready.Code, ready.Body)
	}
	if isro, srvr := n.word("isro"), n.word("srvr"); isro != "null" || strings.Contains(srvr, "Mode:") {
		t.Errorf("isro: %s; srvr: %s", isro, srvr)
	}
	processes.Eventually(t, "another server leads", func() bool {
		return slices.ContainsFunc(c.nodes, func(o *Node) bool { return o != n && o.IsLeader() && o.ServesReadWrite() })
	})
}
