package server

import (
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
)

// PreviewMembershipChange describes what a node table would change in the cluster of a running server, and whether the change can
// take effect. The membership changes only if a quorum of the members runs with the new table (rule quorum-of-tables).
func PreviewMembershipChange(table *config.Table, running *remote.Self) config.Problems {
	stored := *running
	stored.Elsewhere = nil // compare with the stored membership, not with the last table
	members := stored.Ensemble()
	changes := table.Changes(members)
	var staying quorum.Count
	for _, m := range members {
		if !m.Observer {
			vote := quorum.Vote{Weight: running.Weights[m.Number], Group: running.Groups[m.Number]}
			staying.Add(vote, table.Row(m.Number) != nil)
		}
	}
	if len(members) == 0 || staying.Quorum() {
		return changes
	}
	return append(changes, config.Problem{File: table.Name, What: "this change would never take effect", Fix: diagnosis.TooFewStay})
}
