package node

import (
	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/tree"
)

// A line of the log names this many locked znodes, and this many lines are written.
const lockedInLine, lockedLinesMax = 100, 100

// nameLockedNodes logs the znodes that have lost their ACL. Up to 0.3.0, that happened to some that were created while ZooKeeper
// wrote its last snapshot.
func nameLockedNodes(t *tree.Tree, log zerolog.Logger) {
	var named []string
	count := 0
	for path := range t.LockedNodes {
		if count++; count <= lockedInLine*lockedLinesMax {
			named = append(named, path)
		}
	}
	for len(named) > 0 {
		n := min(len(named), lockedInLine)
		log.Warn().Strs("znodes", named[:n]).Int("total", count).Msg("these znodes have an ACL that allows nothing. If they " +
			"came from ZooKeeper, it may have been lost: log in as the super user, and set it again with setAcl")
		named = named[n:]
	}
}
