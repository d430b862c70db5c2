package tree

import (
	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/wire"
)

// walker visits nodes in depth-first order while the tree does not change. It remembers the node's
// position among its siblings instead of searching for it.
type walker struct {
	siblings  *childList
	chunk, at int
}

// next returns the node after n: its first child, or else the next sibling of n or of its nearest
// ancestor that has one.
func (w *walker) next(n *znode) *znode {
	if n.childCount() > 0 {
		*w = walker{siblings: n.children()}
		return n.children().first()
	}
	for ; n.list != 0; n = n.parent() {
		if siblings := n.siblings(); w.siblings != siblings {
			chunk, at, found := siblings.locate(n.name())
			invariant.Assert(found, "a node is not among its parent's children")
			*w = walker{siblings, chunk, at}
		}
		if w.at++; w.at == len(w.siblings.chunks[w.chunk]) {
			w.chunk, w.at = w.chunk+1, 0
		}
		if w.chunk < len(w.siblings.chunks) {
			return w.siblings.at(w.chunk, w.at)
		}
		w.siblings = nil
	}
	return nil
}

// nextAfterPath resumes a walk after path, whether or not path still exists.
func (t *Tree) nextAfterPath(path string) *znode {
	if n := t.nodes.find(path); n != nil && n.childCount() > 0 {
		return n.children().first()
	}
	for path != "" {
		name := wire.Base(path)
		path = wire.Parent(path)
		if parent := t.nodes.find(path); parent != nil && parent.childCount() > 0 {
			if sibling := parent.children().after(name); sibling != nil {
				return sibling
			}
		}
	}
	return nil
}
