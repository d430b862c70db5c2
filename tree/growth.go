package tree

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Growth is what a transaction would add to Tree.Bytes, if it were applied now and succeeded. It errs on the high side, and
// does not subtract what the transaction deletes.
type Growth struct {
	Ordinary  int64
	Ephemeral int64 // ephemeral znodes
	Access    int64 // new ACLs of existing znodes
	System    int64 // below /zookeeper, such as quotas
}

// Total returns the sum of all kinds.
func (g Growth) Total() int64 { return g.Ordinary + g.Ephemeral + g.Access + g.System }

// SystemBytes returns the part of Bytes that is below /zookeeper.
func (t *Tree) SystemBytes() int64 { return t.nodes.find(pathSystem).subtreeMemory() }

// GrowthMax bounds the Growth of an encoded transaction without decoding it. It is 0 for operations that add no znode, data
// or ACL, and for those of a copy, which must follow its original.
func GrowthMax(encoded []byte) int64 {
	const fixed = 1024
	switch length := int64(len(encoded)); TransactionOp(encoded) {
	case OpCreate, OpCreate2, OpCreateContainer, OpCreateTTL, OpSetData, OpSetACL:
		return fixed + 4*length
	case OpMulti, OpCreateParents: // two bytes of a path can make a parent
		return fixed + 700*length
	default:
		return 0
	}
}

// Growth estimates what txn would add.
func (t *Tree) Growth(txn *Transaction) (g Growth) {
	var known []byte // the last ACL, because the steps of a multi usually have the same
	for s := range txn.Steps {
		n := t.nodes.findBytes(s.Path)
		kind, more := &g.Ordinary, int64(0)
		switch s.Op {
		case wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL, wire.OpCreateParents:
			if s.Flags.Ephemeral() {
				kind = &g.Ephemeral
			}
			more = t.creationGrowth(s, n)
		case wire.OpSetData:
			if more = int64(len(s.Data)); n != nil {
				if more -= int64(n.dataBytes()); n.kind == kindEphemeral && n.owner() == txn.Session {
					kind = &g.Ephemeral
				}
			}
		case wire.OpSetACL:
			kind = &g.Access
		default:
			continue
		}
		if bytes.HasPrefix(s.Path, []byte(pathSystem+"/")) {
			kind = &g.System
		}
		*kind += max(0, more)
		if raw := s.ACL.Bytes(); s.ACL.Len() > 0 && !bytes.Equal(raw, known) && (more > 0 || s.Op == wire.OpSetACL) {
			if known = raw; t.acls.byRaw[string(raw)] == nil {
				*kind += aclMemory(len(raw))
			}
		}
	}
	return g
}

// creationGrowth returns what a create adds; n is the node at its path, or nil. Many clients create a node to make sure that
// it exists, and expect to hear that it does. But an earlier transaction may delete it, so longer data count.
func (t *Tree) creationGrowth(s *Step, n *znode) int64 {
	if n != nil && !s.Flags.Sequential() {
		return int64(len(s.Data) - n.dataBytes())
	}
	last := bytes.LastIndexByte(s.Path, '/')
	more := textMemory(len(s.Path)-last+sequenceDigits+len(s.Data)) + ownerBytes
	if s.Op != wire.OpCreateParents {
		return more
	}
	var c change
	_, made, _ := t.nearest(&c, s.Path, last)
	if c.parentPathBytes == 0 || c.parentPathBytes > parentPathBytesMax {
		return more
	}
	parents := int64(bytes.Count(s.Path[made:last], []byte("/")))
	return more + parents*(nodeBytes+parentBytes) + int64(c.parentPathBytes+last-made)
}
