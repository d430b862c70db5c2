package node

import (
	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/tree"
)

// A log line names at most lockedPerLine znodes, and at most lockedLinesMax lines are written.
const lockedPerLine, lockedLinesMax = 100, 100

// logZnodesWithEmptyACL logs the znodes whose ACL allows nothing. Data from a takeover may lack the ACL of znodes that were created while
// ZooKeeper wrote its last snapshot.
func logZnodesWithEmptyACL(t *tree.Tree, log zerolog.Logger) {
	var paths []string
	count := 0
	for path := range t.LockedNodes {
		count++
		if count <= lockedPerLine*lockedLinesMax {
			paths = append(paths, path)
		}
	}
	for len(paths) > 0 {
		n := min(len(paths), lockedPerLine)
		log.Warn().Strs("znodes", paths[:n]).Int("total", count).Msg("these znodes have an ACL that allows nothing. If they " +
			"came from ZooKeeper, it may have been lost: log in as the super user, and set it again with setAcl")
		paths = paths[n:]
	}
}
