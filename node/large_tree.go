package node

import "github.com/zabkeeper/zabkeeper/internal/system/resources"

// raiseTreeLimitIfExceeded raises the default memory limit of the tree if the stored tree already exceeds it. Such a tree may have grown
// under a higher default, or without a limit. An upgrade must not stop the writes of a cluster that works (design note "An upgrade
// keeps the default limits").
func (n *Node) raiseTreeLimitIfExceeded() {
	bytes := n.state.Current().Tree.Bytes()
	limit := limitForLargeTree(bytes, n.opt.TreeBytesMax, memoryWithSoftLimitHeadroom(resources.Memory()))
	if limit <= n.opt.TreeBytesMax {
		return
	}
	n.opt.TreeBytesMax = limit
	n.log.Warn().Int64("tree_mb", bytes>>20).Int64("limit_mb", limit>>20).
		Msg("the tree is larger than the default of tree_bytes_max allows, so that was raised; the server can run out of memory, " +
			"above all when it needs a snapshot from the leader: add memory, or delete znodes")
}

// limitForLargeTree returns the limit for a server that has opened a tree of this size. If the tree exceeds defaultTreeLimit
// by no more than an eighth, the limit is just defaultTreeLimit. Without that tolerance, a client that leaks znodes would get
// a higher limit at every restart.
func limitForLargeTree(bytes, defaultLimit, memory int64) int64 {
	if bytes <= defaultLimit {
		return defaultLimit
	}
	share := defaultTreeLimit(memory)
	if bytes <= share+share/8 {
		return share
	}
	return min(bytes+bytes/2, memory/4*3)
}
