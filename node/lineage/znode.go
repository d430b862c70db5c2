package lineage

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Path is the znode with the EpochList. It is below /zookeeper/config, so copies of the tree leave it out.
// Writers delete and create it, because a version above 0 makes a server's directory count as used.
const Path = tree.PathEpochs

// ACL returns the ACL of that znode.
func ACL() []wire.ACL { return []wire.ACL{wire.WorldAnyone(wire.PermRead), roster.SuperUserOnlyACL()} }

// ReadEpochList returns the list of a tree.
func ReadEpochList(t *tree.Tree) EpochList {
	text, _ := readEpochList(t)
	return Parse(text)
}

func readEpochList(t *tree.Tree) (text []byte, exists bool) {
	for path, data := range t.WithPrefix(Path) {
		if path == Path {
			return slices.Clone(data), true
		}
	}
	return nil, false
}

// EncodeAddEpochIDMulti returns the body of the multi that adds an epoch's id to the list of a tree.
func EncodeAddEpochIDMulti(t *tree.Tree, epoch zxid.Epoch, id ID) (body []byte) {
	text, exists := readEpochList(t)
	if exists {
		old := wire.PathVersionRequest{Path: []byte(Path), Version: -1}
		body = old.Append(wire.AppendMultiOp(body, wire.OpDelete))
	}
	create := wire.CreateRequest{Path: []byte(Path), Data: withEpoch(text, epoch, id), ACL: wire.NewACLs(ACL()...)}
	return wire.AppendMultiEnd(create.Append(wire.AppendMultiOp(body, wire.OpCreate)))
}

// EpochIDAssignedBy returns the id that a record gives to its epoch, or 0 if it is not the multi of EncodeAddEpochIDMulti.
func EpochIDAssignedBy(r record.Record) ID {
	var txn tree.Transaction
	isMulti := r.Kind == record.Transaction && tree.DecodeTransaction(r.Body(), &txn) == nil && txn.Op == tree.OpMulti
	if !isMulti || txn.Origin != 0 {
		return 0
	}
	for step := range txn.Steps {
		if step.Op == wire.OpCreate && string(step.Path) == Path {
			return Parse(step.Data).IDs[r.Zxid.Epoch()]
		}
	}
	return 0
}
