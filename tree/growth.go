package tree

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Growth is how many bytes a transaction would add to Tree.Bytes if it were applied now and succeeded, by kind of data.
// It errs on the high side. Unlike Tree.Enlarges, it does not subtract what the transaction deletes.
type Growth struct {
	Ordinary  int64
	Ephemeral int64 // ephemeral znodes
	Access    int64 // new ACLs of existing znodes
	System    int64 // below /zookeeper, such as quotas
	// Small counts znodes that are not sequential and have almost no data. Libraries create such znodes as the parents
	// of locks and registrations: Curator as containers, kazoo as persistent znodes. The znodes of barriers and
	// counters are small too.
	Small int64
}

// smallDataMax is the longest value of a znode that counts as Growth.Small. That is enough for a number or an address.
const smallDataMax = 64

// Total returns the sum of all kinds.
func (g Growth) Total() int64 { return g.Ordinary + g.Ephemeral + g.Access + g.System + g.Small }

// SystemBytes returns the part of Bytes that is below /zookeeper.
func (t *Tree) SystemBytes() int64 { return t.nodes.find(pathSystem).subtreeMemory() }

// GrowthMax bounds the Growth of an encoded transaction without decoding it. It is 0 for operations that add no znode,
// data or ACL, and for the steps that copy another cluster, because a copy must accept whatever the original contains.
func GrowthMax(encoded []byte) int64 {
	const fixed = 1024
	perByte := TransactionOp(encoded).operation().growth.bytesPerByte()
	if perByte == 0 {
		return 0
	}
	return fixed + perByte*int64(len(encoded))
}

// bytesPerByte returns the most bytes that one byte of a transaction can add to the tree. It returns 0 for operations
// to which the memory limit does not apply.
func (g growthType) bytesPerByte() int64 {
	switch g {
	case addsNode, changesData, changesACL:
		return 4
	case addsNodeAndParents, growthOfSteps: // two bytes of a path can create a parent
		return 700
	case growthNone, freesNode, mayFreeNode, freesSubtree, growthUnlimited:
	}
	return 0
}

// Growth estimates what txn would add.
func (t *Tree) Growth(txn *Transaction) (g Growth) {
	var lastACL []byte // the steps of a multi usually share one ACL
	for s := range txn.Steps {
		n := t.nodes.findBytes(s.Path)
		sum := g.kindOf(s, n, txn.Session)
		var added int64
		switch operationOf(s.Op).growth {
		case addsNode:
			added = creationGrowth(s, n)
		case addsNodeAndParents:
			added = creationGrowth(s, n)
			// The parents of an ephemeral znode outlive the session, so they do not count as ephemeral.
			if sum == &g.Ephemeral {
				g.Small += t.parentsGrowth(s.Path)
			} else {
				*sum += t.parentsGrowth(s.Path)
			}
		case changesData:
			added = dataGrowth(s, n)
		case changesACL:
		case growthNone, freesNode, mayFreeNode, freesSubtree, growthOfSteps, growthUnlimited:
			continue
		}
		*sum += max(0, added)
		storesACL := added > 0 || s.Op == wire.OpSetACL
		if storesACL && !bytes.Equal(s.ACL.Bytes(), lastACL) {
			lastACL = s.ACL.Bytes()
			*sum += t.aclGrowth(s.ACL)
		}
	}
	return g
}

// kindOf returns the field of g in which a step of this session is counted. n is the znode at the step's path, or nil.
func (g *Growth) kindOf(s *Step, n *znode, session uint64) *int64 {
	if bytes.HasPrefix(s.Path, []byte(pathSystem+"/")) {
		return &g.System
	}
	if s.Op == wire.OpSetACL {
		return &g.Access
	}
	if s.Flags.Ephemeral() {
		return &g.Ephemeral
	}
	ownsNode := n != nil && n.kind == kindEphemeral && n.owner() == session
	if s.Op == wire.OpSetData && ownsNode {
		return &g.Ephemeral
	}
	if len(s.Data) <= smallDataMax && !s.Flags.Sequential() {
		return &g.Small
	}
	return &g.Ordinary
}

// creationGrowth returns the bytes that a create adds, not counting its parents. n is the znode at the step's path, or
// nil.
//
// Many clients create a znode only to make sure that it exists, and expect the error NodeExists. So creating an
// existing znode does not in itself count as growth. But an earlier transaction may delete the znode before this one is
// applied. So if the step's data is longer than the znode's present data, the difference does count.
func creationGrowth(s *Step, n *znode) int64 {
	if n != nil && !s.Flags.Sequential() {
		return dataGrowth(s, n)
	}
	return textMemory(nameBytes(s.Path)+sequenceDigits+len(s.Data)) + ownerBytes
}

// dataGrowth returns by how much a step's data is longer than that of n, which may be nil.
func dataGrowth(s *Step, n *znode) int64 {
	if n == nil {
		return int64(len(s.Data))
	}
	return int64(len(s.Data) - n.dataBytes())
}

// parentsGrowth returns what the missing parents of a path would add.
func (t *Tree) parentsGrowth(path []byte) int64 {
	var c change
	last := bytes.LastIndexByte(path, '/')
	_, existing, _ := t.nearestAncestor(&c, path, last)
	if c.parentPathBytes == 0 || c.parentPathBytes > parentPathBytesMax { // no parent is missing, or the operation will fail
		return 0
	}
	parents := int64(bytes.Count(path[existing:last], []byte("/")))
	return parents*(nodeBytes+parentBytes) + int64(c.parentPathBytes+last-existing)
}

// aclGrowth returns the bytes that are added when a znode gets an ACL: none if another znode has the same ACL.
func (t *Tree) aclGrowth(list wire.ACLs) int64 {
	if list.Len() == 0 || t.acls.byRaw[string(list.Bytes())] != nil {
		return 0
	}
	return aclMemory(len(list.Bytes()))
}

// nameBytes returns the length of a path's last component.
func nameBytes(path []byte) int { return len(path) - bytes.LastIndexByte(path, '/') - 1 }
