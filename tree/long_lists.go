package tree

import (
	"iter"
	"math"
)

// ListsAbove yields each znode whose list of children takes more than bytesMax bytes in a reply, with the size of that
// list. It visits the whole tree.
func (t *Tree) ListsAbove(bytesMax int) iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		var w walker
		for n := t.nodes.find(pathRoot); n != nil; n = w.next(n) {
			if size := n.listBytes(math.MaxInt); size > bytesMax && !yield(n.path(), size) {
				return
			}
		}
	}
}

// listBytes returns the size of the encoded names of n's children. Once the size exceeds exactMax, it estimates the
// remaining names from the average length so far.
func (n *znode) listBytes(exactMax int) int {
	size, seen := 4, 0
	for child := range n.children().all {
		size += 4 + int(child.nameLen)
		seen++
		if size > exactMax {
			return size + (n.childCount()-seen)*(size/seen)
		}
	}
	return size
}
