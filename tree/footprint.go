package tree

import (
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// touchedPaths maps the path of each znode that a transaction has touched to whether the znode existed before. It is
// nil unless a ZooKeeper server follows this server.
type touchedPaths map[string]bool

func (f touchedPaths) note(n *znode, existed bool) {
	if f == nil {
		return
	}
	if _, noted := f[n.path()]; !noted {
		f[n.path()] = existed
	}
}

// NoteChanges prepares for AppendChanges: the next Apply records which znodes it touches.
func (t *Tree) NoteChanges() {
	if t.touchedPaths == nil {
		t.touchedPaths = make(touchedPaths)
	}
	clear(t.touchedPaths)
}

// AppendChanges appends the effects of the last record as an entry in the format of ZooKeeper's log. txn is nil if the
// record is not a transaction. The entry contains the outcome, not the operation: deleted nodes, new nodes, and new
// data. So ZooKeeper servers can also follow operations that they do not know.
func (t *Tree) AppendChanges(dst []byte, z zxid.Zxid, txn *Transaction, res *Result) []byte {
	entry := zookeeper.Transaction{Zxid: int64(z)}
	if txn == nil || res.Failed() {
		return zookeeper.AppendTransaction(dst, &entry, nil)
	}
	entry.Session, entry.TimeMs = res.Session.ID, txn.TimeMs
	switch txn.Op {
	case OpCreateSession:
		return zookeeper.AppendCreateSession(dst, &entry, res.Session.TimeoutMs)
	case OpMirror:
		// If the step has touched no znode, send a marker in the form of a new session. The marker has this form
		// because the creation of a session is the only transaction that a ZooKeeper server reports to its leader as
		// applied. See migration/learner.Leader.
		if len(t.touchedPaths) == 0 {
			entry.Session = uint64(z)
			return zookeeper.AppendCreateSession(dst, &entry, markerTimeoutMs)
		}
	case OpCloseSession:
		return zookeeper.AppendCloseSession(dst, &entry, res.Ephemerals)
	case OpSetACL:
		n := t.nodes.find(res.Path)
		return zookeeper.AppendTransaction(dst, &entry,
			[]zookeeper.Change{{Op: wire.OpSetACL, Path: []byte(res.Path), ACL: t.aclOf(n), Version: n.aversion()}})
	}
	return zookeeper.AppendTransaction(dst, &entry, t.changes(z))
}

// markerTimeoutMs is the timeout of the session that serves as a marker. It is short, because no client uses that
// session.
const markerTimeoutMs = 1000

func (t *Tree) changes(z zxid.Zxid) []zookeeper.Change {
	var deleted, written []zookeeper.Change
	for _, path := range slices.Sorted(maps.Keys(t.touchedPaths)) { // parents first
		n := t.nodes.find(path)
		if path == pathConfig {
			continue
		}
		deletion := zookeeper.Change{Op: wire.OpDelete, Path: []byte(path)}
		if existed := t.touchedPaths[path]; existed && (n == nil || n.czxid == z) {
			deleted = append(deleted, deletion)
		} else if parent := t.nodes.find(wire.Parent(path)); !existed && n == nil && parent != nil {
			// The transaction created and deleted this node. Its parent still counts it.
			creation := zookeeper.Change{Op: wire.OpCreate, Path: deletion.Path, ACL: t.aclOf(parent),
				Created: parent.created()}
			written = append(written, creation, deletion)
		}
		if n == nil || n.revision().mzxid != z {
			continue
		}
		if n.czxid == z {
			written = append(written, t.creation(n))
		}
		if version := n.revision().version; n.czxid != z || version > 0 {
			written = append(written,
				zookeeper.Change{Op: wire.OpSetData, Path: []byte(path), Data: n.data(), Version: version})
		}
	}
	slices.Reverse(deleted) // children first
	return append(deleted, written...)
}

func (t *Tree) creation(n *znode) zookeeper.Change {
	c := zookeeper.Change{Op: wire.OpCreate, Path: []byte(n.path()), Data: n.data(), ACL: t.aclOf(n),
		Kind: wire.NodeKind(n.kind), Created: n.parent().created()}
	switch n.kind {
	case kindContainer:
		c.Op = wire.OpCreateContainer
	case kindTTL:
		c.Op, c.TTLMs = wire.OpCreateTTL, int64(n.owner())
	default: // Kind is enough
	}
	return c
}

func (t *Tree) aclOf(n *znode) wire.ACLs {
	r := wire.NewReader([]byte(t.acls.byID[n.acl].raw))
	return r.ACLs()
}
