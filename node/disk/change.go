package disk

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// PersistentChange is a client's transaction that has altered a znode which is not ephemeral
// (design note "Copies are compared by their last change").
type PersistentChange struct {
	Zxid    zxid.Zxid
	Chain   uint64
	TimeMs  int64
	SetsACL bool
}

// ApplyAndTrack applies a record to a state, and makes c that record if it is a change. A step of an import or
// a restore clears c.
func (c *PersistentChange) ApplyAndTrack(s *replica.State, r record.Record) {
	var txn tree.Transaction
	isTransaction := r.Kind == record.Transaction && tree.DecodeTransaction(r.Body(), &txn) == nil
	mayChange := isTransaction && writesPersistentZnode(s.Tree, &txn)
	before := s.Tree.Digest()
	s.Apply(r, nil)
	switch {
	case txn.Op == tree.OpMirror:
		*c = PersistentChange{}
	case mayChange && s.Tree.Digest() != before:
		*c = PersistentChange{Zxid: r.Zxid, Chain: r.Chain, TimeMs: txn.TimeMs, SetsACL: txn.Op == tree.OpSetACL}
	}
}

// IsSystemZnode reports whether the servers maintain a znode by themselves: the members, the list of
// epochs, and the usage of a quota.
func IsSystemZnode(path []byte) bool {
	if rest, found := bytes.CutPrefix(path, []byte("/zookeeper/config")); found {
		return len(rest) == 0 || rest[0] == '/'
	}
	return bytes.HasPrefix(path, []byte("/zookeeper/quota/")) && bytes.HasSuffix(path, []byte("/zookeeper_stats"))
}

// writesPersistentZnode reports whether a client's transaction, which is not applied yet, asks to write a znode that is not ephemeral.
func writesPersistentZnode(t *tree.Tree, txn *tree.Transaction) bool {
	switch txn.Op {
	case tree.OpCreateSession, tree.OpAttachSession, tree.OpCloseSession, tree.OpReap, tree.OpReconfig, tree.OpSetFormat, tree.OpMirror:
		return false
	default: // a client's operation on znodes
	}
	for step := range txn.Steps {
		if isCheck(step.Op) || IsSystemZnode(step.Path) {
			continue
		}
		if !writesEphemeral(t, step) {
			return true
		}
	}
	return false
}

// writesEphemeral reports whether a step can write nothing but an ephemeral znode. The tree does not tell that for a creation,
// whose path may get a sequence number, or be freed by an earlier step.
func writesEphemeral(t *tree.Tree, step *tree.Step) bool {
	switch step.Op {
	case wire.OpCreateParents:
		return false // the missing parents of an ephemeral znode are not ephemeral
	case wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL, wire.OpCreateIfNotExists:
		return step.Flags.Ephemeral()
	default:
		return t.IsEphemeral(string(step.Path))
	}
}

func isCheck(op wire.OpCode) bool {
	return op == wire.OpCheck || op == wire.OpCheckNotExists || op == wire.OpCheckCzxid
}
