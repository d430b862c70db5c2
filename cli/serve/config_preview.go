package serve

import (
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/server/remote"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
)

// previewChange says what a node table would change in the cluster of a running server, and whether that can take effect: the
// members follow a table only if a quorum of them runs with it (rule quorum-of-tables).
func previewChange(table *config.Table, running *remote.Self) config.Problems {
	stored := *running
	stored.Elsewhere = nil // the change is from the configuration, and not from the last table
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
