package operate

import (
	"context"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

// The commands 'status' and 'trace' share this code to find the servers of a cluster.

// newStatusSource returns a source for a cluster that statusServers has returned. The argument 'nodes' is the value of
// --nodes.
func newStatusSource(env *cluster.Environment, c *cluster.Cluster, nodes string, timeout time.Duration) *statusSource {
	return &statusSource{
		cluster:    c,
		timeout:    timeout,
		mayBePlain: nodes != "" && env.Cluster.InheritsTLS(),
	}
}

// find queries the named servers, and adds the other members. isWhole must be true if the named servers already include
// every row of the table.
func (s *statusSource) find(ctx context.Context, named []diagnosis.Server, table *config.Table, isWhole bool) []diagnosis.Server {
	servers := s.servers(ctx, named)
	if isWhole {
		return s.asker().WithLeader(ctx, servers, serversOf(table))
	}
	return s.asker().WithMembers(ctx, servers, serversOf(table))
}

// orNewTargets returns the servers that have appeared in the SRV records since the silent ones were found, if one of them answers.
func (s *statusSource) orNewTargets(ctx context.Context, silent []diagnosis.Server) []diagnosis.Server {
	var added []diagnosis.Server
	for _, address := range s.cluster.Addresses() {
		isKnown := slices.ContainsFunc(silent, func(known diagnosis.Server) bool { return known.Address == address })
		if !isKnown && !slices.Contains(s.cluster.Servers, address) {
			added = append(added, diagnosis.Server{Address: address})
		}
	}
	if added = s.asker().Servers(ctx, added); diagnosis.AnyAnswered(added) {
		return added
	}
	return silent
}

// serversOf returns the servers of a node table, which have not been asked yet. The table may be nil.
func serversOf(table *config.Table) (servers []diagnosis.Server) {
	if table == nil {
		return nil
	}
	for _, row := range table.Rows {
		server := diagnosis.Server{ID: row.ID, IsZero: row.ConfiguredID() == 0, Address: row.ClientAddress()}
		if server.IsZero {
			servers = slices.Insert(servers, 0, server)
		} else {
			servers = append(servers, server)
		}
	}
	return servers
}
