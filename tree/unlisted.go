package tree

import "github.com/zabkeeper/zabkeeper/wire"

// The znode PathEpochs is unlisted: clients can read and watch it by its name, but no list of children, count, or watch on an ancestor
// shows it. Tools that copy the whole tree would otherwise fail at it, because no client may write it. Transactions and digests treat
// it like any other znode.

// isUnlisted reports whether clients find the znode with this path only by its name.
func isUnlisted(path string) bool { return path == PathEpochs }

// changesList reports whether an event of the znode with this path changes the list of its parent's children.
func changesList(kind wire.EventType, path string) bool {
	return kind != wire.EventNodeDataChanged && !isUnlisted(path)
}

// unlistedChild returns the child of n that lists leave out, or nil.
func (n *znode) unlistedChild() *znode {
	if n.childCount() == 0 || !n.isAt(pathConfig) {
		return nil
	}
	children := n.children()
	if chunk, at, found := children.locate(wire.Base(PathEpochs)); found {
		return children.at(chunk, at)
	}
	return nil
}

// listedCount returns how many children a list of n's children has.
func (n *znode) listedCount() int {
	if n.unlistedChild() != nil {
		return n.childCount() - 1
	}
	return n.childCount()
}

// unlistedBelow returns how many of n's descendants are unlisted.
func (t *Tree) unlistedBelow(n *znode) int64 {
	for above := t.nodes.find(PathEpochs); above != nil && above != t.root; {
		above = above.parent()
		if above == n {
			return 1
		}
	}
	return 0
}

// ListedNodeCount returns the number of znodes that a client finds by walking the tree.
func (t *Tree) ListedNodeCount() int { return t.NodeCount() - int(t.unlistedBelow(t.root)) }
