package node

import (
	"github.com/zabkeeper/zabkeeper/internal/machine"
	"github.com/zabkeeper/zabkeeper/node/clients"
)

// makeRoomForLargeTree raises the default limit of the tree if this server has opened one that the limit would never have allowed.
// Versions up to 0.3.0 had no limit, and 0.4.0 had a higher one for small servers. An upgrade must not stop the writes of a cluster
// that works (decision 32).
func (n *Node) makeRoomForLargeTree() {
	bytes := n.state.Current().Tree.Bytes()
	limit, raised := limitForLargeTree(bytes, machine.Memory().Bytes)
	if !raised {
		return
	}
	n.opt.TreeBytesMax = limit
	n.log.Warn().Int64("tree_mb", bytes>>20).Int64("limit_mb", limit>>20).
		Msg("the tree is larger than the default of tree_bytes_max allows, so that was raised; the server can run out of memory, " +
			"above all when it needs a snapshot from the leader: add memory, or delete znodes")
}

// limitForLargeTree returns the limit for a tree that was not made under the default limit for this much memory. A tree that has
// only filled that limit and its reserves gets no more room, or each restart would feed a leak.
func limitForLargeTree(bytes, memory int64) (limit int64, raised bool) {
	var defaults clients.Limits
	shareOut(&defaults, memory)
	if memory == 0 || bytes <= withReserves(defaults.TreeBytesMax) {
		return 0, false
	}
	earlierDefault := memory / 8 * 3 // of 0.4.0
	if bytes <= withReserves(earlierDefault) {
		return earlierDefault, true
	}
	return min(bytes+bytes/2, memory/4*3), true
}

// withReserves returns the most that a tree can take under a limit.
func withReserves(limit int64) int64 { return limit + limit/8 }
