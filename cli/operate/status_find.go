package operate

import (
	"context"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

// status and trace find the servers of a cluster in the same way.

// newStatusSource returns a source for the cluster that statusServers has returned for nodes.
func newStatusSource(env *cluster.Environment, c *cluster.Cluster, nodes string, timeout time.Duration) *statusSource {
	return &statusSource{
		cluster:    c,
		timeout:    timeout,
		mayBePlain: nodes != "" && env.Cluster.InheritsTLS(),
	}
}

// find asks the named servers, and adds the others. isWhole is true if named already has every row of the table.
func (s *statusSource) find(ctx context.Context, named []diagnosis.Server, table *config.Table, isWhole bool) []diagnosis.Server {
	servers := s.servers(ctx, named)
	if isWhole {
		return s.withLeader(ctx, servers, table)
	}
	return withOthers(ctx, s.asker(), servers, table)
}
