package tree

import (
	"cmp"
	"slices"
)

// Subtree is the size of a znode and its descendants.
type Subtree struct {
	Path  string
	Nodes int64
	Bytes int64 // as in Tree.Bytes, but without ACLs, which subtrees share
}

func (n *znode) measure() Subtree {
	count, _ := n.subtree()
	return Subtree{Path: n.path(), Nodes: count, Bytes: n.subtreeMemory()}
}

// Subtree returns the size of the subtree at path, without visiting it.
func (t *Tree) Subtree(path string) (Subtree, bool) {
	if n := t.nodes.find(path); n != nil {
		size := n.measure()
		size.Nodes -= t.unlistedBelow(n)
		return size, true
	}
	return Subtree{}, false
}

// A search visits at most searchVisitsMax znodes, which takes about a millisecond, and at most searchChildrenMax children of
// one znode.
const (
	searchVisitsMax   = 50_000
	searchChildrenMax = 20_000
)

// LargestSubtrees returns the largest subtrees, at most 'limit' of them, the largest first. Each is as specific as it
// can be: if one child holds more than half of a subtree, the children are listed in place of that subtree. So the
// result names /app/jobs rather than /app, but does not name one of a million jobs. The subtrees do not overlap, except
// that the root comes first if it has many small children itself.
func (t *Tree) LargestSubtrees(limit int) []Subtree { return t.LargestBelow(pathRoot, limit) }

// LargestBelow is LargestSubtrees for the subtree at path.
func (t *Tree) LargestBelow(path string, limit int) []Subtree {
	root := t.nodes.find(path)
	if limit <= 0 || root == nil {
		return nil
	}
	search := subtreeSearch{limit: limit, visits: searchVisitsMax}
	var found []Subtree
	candidates := search.largestChildren(root)
	if root.childCount() > searchChildrenMax/20 && candidates[0].bytes < root.subtreeMemory()/20 {
		found = append(found, root.measure())
	}
	for len(candidates) > 0 && len(found) < limit {
		next := candidates[0]
		candidates = candidates[1:]
		children := search.largestChildren(next.node)
		if len(children) == 0 || children[0].bytes <= next.bytes/2 {
			found = append(found, next.node.measure())
			continue
		}
		for _, child := range children {
			candidates = search.insertBySize(candidates, child)
		}
	}
	return found
}

type subtreeSearch struct{ limit, visits int }

type sizedNode struct {
	node  *znode
	bytes int64
}

func (s *subtreeSearch) largestChildren(n *znode) (list []sizedNode) {
	stop := max(0, s.visits-searchChildrenMax)
	for child := range n.children().all {
		if s.visits == stop {
			break
		}
		s.visits--
		list = s.insertBySize(list, sizedNode{child, child.subtreeMemory()})
	}
	return list
}

// insertBySize adds candidate to a list of the largest subtrees, after those of the same size.
func (s *subtreeSearch) insertBySize(list []sizedNode, candidate sizedNode) []sizedNode {
	if len(list) == s.limit {
		if candidate.bytes <= list[s.limit-1].bytes {
			return list
		}
		list = list[:s.limit-1]
	}
	at, _ := slices.BinarySearchFunc(list, candidate, func(a, b sizedNode) int { return cmp.Or(cmp.Compare(b.bytes, a.bytes), -1) })
	return slices.Insert(list, at, candidate)
}
