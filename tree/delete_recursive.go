package tree

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

func checkDeleteRecursive(req *Step, limitMax int32) wire.ErrorCode {
	if code := checkDeletePath(req.Path); code != wire.OK {
		return code
	}
	if req.Limit < 0 || req.Limit > limitMax {
		return wire.ErrBadArguments
	}
	return wire.OK
}

// deleteRecursive removes a node and everything below it, or nothing. It removes the deepest nodes
// first, so that watches fire as for single deletes.
func (t *Tree) deleteRecursive(c *change, req *Step, res *OpResult) wire.ErrorCode {
	limitMax := int32(cmp.Or(c.rules.DeletionsMax, wire.DeleteLimitMax))
	if code := checkDeleteRecursive(req, limitMax); code != wire.OK {
		return code
	}
	// This budget covers only the removal of the nodes. A full budget is enough for DeleteLimitMax nodes.
	budget := TransactionCostMax - c.cost
	top, code := t.findRemovable(c, req)
	if code != wire.OK {
		return code
	}
	limit := int(req.Limit)
	if limit == 0 && req.Op == wire.OpDeleteRecursive {
		limit = wire.DeleteLimitDefault
	}
	if c.rules.DeletionsMax > 0 {
		limit = min(limit, c.rules.DeletionsMax-c.deleted)
	}
	if count, _ := top.subtree(); count > int64(limit) {
		return wire.ErrLimitExceeded
	}
	nodes := []*znode{top} // level by level, so that in reverse order children come before parents
	for i := 0; i < len(nodes); i++ {
		n := nodes[i]
		if budget -= n.changeCost(); budget < 0 && !c.rules.Unbounded || c.exhausted() {
			return wire.ErrLimitExceeded
		}
		// A leaf needs no permission check, except in OpRemoveRecursive, because ClickHouse Keeper checks a leaf's ACL
		// too.
		if n.childCount() == 0 && req.Op != wire.OpRemoveRecursive {
			continue
		}
		if !t.allowed(c, n, wire.PermDelete) {
			return wire.ErrNoAuth
		}
		for child := range n.children().all {
			nodes = append(nodes, child)
		}
	}
	for _, node := range slices.Backward(nodes) {
		t.remove(c, node)
	}
	c.deleted += len(nodes)
	res.Count = int32(len(nodes))
	return wire.OK
}
