package tree

import (
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Loader builds a tree from the content of a ZooKeeper's files. It implements zookeeper.Receiver. The tree belongs to
// the same cluster as those files, so it takes the ACL of /zookeeper/config from them. A copy of another cluster
// (OpMirror) does not take that ACL.
type Loader struct{ tree *Tree }

// NewLoader returns a Loader with an empty tree.
func NewLoader() *Loader { return &Loader{New()} }

// Resume returns a Loader that continues with the tree of an earlier Loader. The argument 'last' is the last
// transaction that this tree contains.
func Resume(t *Tree, last zxid.Zxid) *Loader {
	t.mirror.zxid = last
	return &Loader{t}
}

// errContent is wrapped by all errors of a Loader.
var errContent = errors.New("ZooKeeper's data cannot be used")

// Session implements zookeeper.Receiver.
func (l *Loader) Session(s *wire.MirrorSession) error {
	if s.ID == 0 {
		return fmt.Errorf("%w: a session has the number 0", errContent)
	}
	l.tree.adoptSession(s.ID, s.TimeoutMs, s.Password)
	return nil
}

// Node implements zookeeper.Receiver.
func (l *Loader) Node(n *wire.MirrorNode) error {
	if !wellFormed(n) {
		return fmt.Errorf("%w: the znode %q has an invalid path, access list or owner", errContent, n.Path)
	}
	if string(n.Path) == pathConfig {
		l.tree.replaceACL(l.tree.nodes.find(pathConfig), storedACL(n.ACL), n.Aversion)
	}
	if code := l.tree.restoreNode(n); code != wire.OK {
		return fmt.Errorf("%w: %s: %w", errContent, n.Path, code.Err())
	}
	return nil
}

// Copied implements zookeeper.Receiver.
func (l *Loader) Copied(last int64) error {
	l.tree.mirror.zxid = zxid.Zxid(last)
	return nil
}

// Transaction implements zookeeper.Receiver.
func (l *Loader) Transaction(z int64, entry []byte) error {
	t := l.tree
	var txn zookeeper.Transaction
	if !txn.Decode(entry) {
		return fmt.Errorf("%w: transaction 0x%x has an unknown format", errContent, z)
	}
	if zxid.Zxid(txn.Zxid) > t.mirror.zxid {
		t.restoreACLs(&txn)
	}
	if code := t.replay(&change{}, &txn); code != wire.OK {
		return fmt.Errorf("%w: transaction 0x%x: %w", errContent, z, code.Err())
	}
	for step := range txn.Changes {
		if step.Op == wire.OpSetACL && string(step.Path) == pathConfig {
			t.replaceACL(t.nodes.find(pathConfig), storedACL(step.ACL), step.Version)
		}
	}
	t.flushQuotas()
	t.freeRemoved()
	t.nodes.reclaim()
	return nil
}

// restoreACLs gives the znodes that txn creates their real ACLs, if they still have the placeholder for an ACL that the
// snapshot lacked. Tree.replay must not do this itself, because Tree.replay also runs when another cluster is copied.
// There its outcome is part of the data format, and must not change. During such a copy, the sender repairs the ACLs
// with zookeeper.LostACLs.
func (t *Tree) restoreACLs(txn *zookeeper.Transaction) {
	for step := range txn.Changes {
		placeholder := t.acls.byRaw[placeholderACL]
		if placeholder == nil {
			return
		}
		switch step.Op {
		case wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL:
			if n := t.nodes.findBytes(step.Path); n != nil && n.acl == placeholder.id {
				t.replaceACL(n, storedACL(step.ACL), n.aversion())
			}
		default:
		}
	}
}

// Tree returns the complete tree. The Loader must not be used afterwards.
func (l *Loader) Tree() *Tree {
	l.tree.flushQuotas()
	l.tree.mirror = Mirror{}
	return l.tree
}
