package tree

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Enlarges reports whether the tree would be larger after txn, if that were applied next. Unlike Growth, it subtracts what the
// steps delete or shorten, and it costs a few allocations for each step. If in doubt, it returns true.
//
// A transaction that creates an existing znode will fail, and so enlarges nothing. Clients rely on that error to learn that an
// earlier attempt has succeeded.
func (t *Tree) Enlarges(txn *Transaction) bool {
	net := netGrowth{t: t, changed: map[string]plannedNode{}, acls: map[string]bool{},
		removed: map[*znode]bool{}, freedIn: map[*znode]int64{}}
	for s := range txn.Steps {
		switch operationOf(s.Op).growth {
		case addsNode, addsNodeAndParents:
			if !net.collides(s) {
				net.create(s)
			} else if s.Op != wire.OpCreateIfNotExists {
				return false
			}
		case changesData:
			net.setData(s)
		case changesACL:
			net.addACL(s.ACL)
		case freesNode:
			net.delete(s.Path)
		// The step may leave the znode in place, so nothing counts as freed. But the path is marked as changed, because
		// a later create at this path may succeed.
		case mayFreeNode:
			net.changed[string(s.Path)] = net.find(s.Path)
		case freesSubtree:
			net.deleteRecursive(s.Path)
		case growthNone, growthOfSteps, growthUnlimited:
		}
	}
	return net.bytes > 0
}

// netGrowth adds up the bytes that the steps of a transaction add and free, without applying them. Whatever the steps
// are, it never counts a byte as freed twice.
type netGrowth struct {
	t     *Tree
	bytes int64 // added so far; negative if more was freed

	changed map[string]plannedNode // the paths that earlier steps have changed
	acls    map[string]bool        // the ACLs that earlier steps have used
	removed map[*znode]bool        // the tops of subtrees that earlier steps have deleted
	freedIn map[*znode]int64       // what earlier steps have freed in the subtree of each znode
}

// plannedNode is the state that a znode would have after the steps so far.
type plannedNode struct {
	exists     bool
	isParent   bool // it has had a child
	dataBytes  int
	otherBytes int64 // its memory apart from its name and data
}

func (p plannedNode) memory(path []byte) int64 {
	if !p.exists {
		return 0
	}
	return textMemory(nameBytes(path)+p.dataBytes) + p.otherBytes
}

// find returns the state of the znode at a path after the steps so far. Every znode that was in a deleted subtree
// counts as missing, even if a later step has created it again.
func (b *netGrowth) find(path []byte) plannedNode {
	n := b.t.nodes.findBytes(path)
	if b.isRemoved(n) {
		return plannedNode{}
	}
	if planned, ok := b.changed[string(path)]; ok {
		return planned
	}
	if n == nil {
		return plannedNode{}
	}
	text := textMemory(nameBytes(path) + n.dataBytes())
	return plannedNode{exists: true, isParent: n.created() > 0, dataBytes: n.dataBytes(), otherBytes: n.memory() - text}
}

// isRemoved reports whether n, which may be nil, is in a subtree that a step has deleted.
func (b *netGrowth) isRemoved(n *znode) bool {
	for ; n != nil && n != b.t.root; n = n.parent() {
		if b.removed[n] {
			return true
		}
	}
	return false
}

// collides reports whether a create is sure to add nothing, because its znode exists and no step has touched it.
func (b *netGrowth) collides(s *Step) bool {
	if _, touched := b.changed[string(s.Path)]; touched || s.Flags.Sequential() {
		return false
	}
	return b.find(s.Path).exists
}

func (b *netGrowth) create(s *Step) {
	b.addACL(s.ACL)
	b.addChild(s.Path)
	if operationOf(s.Op).growth == addsNodeAndParents {
		b.bytes += b.t.parentsGrowth(s.Path)
	}
	created := plannedNode{exists: true, dataBytes: len(s.Data)}
	if s.Flags.Ephemeral() || s.Flags.TTL() {
		created.otherBytes = ownerBytes
	}
	// The final name of a sequential znode is unknown, so only the length of its number is counted.
	if s.Flags.Sequential() {
		created.dataBytes += sequenceDigits
	} else {
		b.changed[string(s.Path)] = created
	}
	b.bytes += created.memory(s.Path)
}

// addChild adds the extra memory that the parent of path needs if this is its first child.
func (b *netGrowth) addChild(path []byte) {
	parentPath := path[:max(0, bytes.LastIndexByte(path, '/'))]
	if len(parentPath) == 0 { // the root always has children
		return
	}
	parent := b.find(parentPath)
	if parent.isParent {
		return
	}
	more := parentBytes + int64(len(parentPath))
	parent.isParent = true
	parent.otherBytes += more
	b.changed[string(parentPath)] = parent
	b.bytes += more
}

func (b *netGrowth) addACL(list wire.ACLs) {
	if !b.acls[string(list.Bytes())] {
		b.acls[string(list.Bytes())] = true
		b.bytes += b.t.aclGrowth(list)
	}
}

func (b *netGrowth) setData(s *Step) {
	before := b.find(s.Path)
	if !before.exists {
		b.bytes += textMemory(len(s.Data))
		return
	}
	after := before
	after.dataBytes = len(s.Data)
	b.changed[string(s.Path)] = after
	more := after.memory(s.Path) - before.memory(s.Path)
	if more > 0 {
		b.bytes += more
		return
	}
	b.free(s.Path, -more)
}

func (b *netGrowth) delete(path []byte) {
	b.free(path, b.find(path).memory(path))
	b.changed[string(path)] = plannedNode{}
}

func (b *netGrowth) deleteRecursive(path []byte) {
	n := b.t.nodes.findBytes(path)
	if n == nil {
		b.delete(path)
		return
	}
	if b.isRemoved(n) {
		return
	}
	b.free(path, max(0, n.subtreeMemory()-b.freedIn[n]))
	b.removed[n] = true
}

// free subtracts bytes that a step frees at or below a path.
func (b *netGrowth) free(path []byte, bytes int64) {
	b.bytes -= bytes
	for n := b.t.nodes.findBytes(path); n != nil && n != b.t.root; n = n.parent() {
		b.freedIn[n] += bytes
	}
}
