package zookeeper

import (
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// ZooKeeper writes a snapshot's table of ACLs before the znodes, while transactions continue. So the table lacks any
// new ACL that a znode got in the meantime. Only the transaction that created the znode, or set its ACL, has that ACL.

// PlaceholderACL returns the ACL that a znode has until its real one is found in the log. It allows nothing.
func PlaceholderACL() wire.ACLs { return wire.NewACLs(wire.WorldAnyone(0)) }

// LostACLs tracks the znodes whose ACL is still missing, each with its ACL version. The zero value is empty.
type LostACLs struct{ versions map[string]int32 }

// Note must be called with each znode of a snapshot.
func (l *LostACLs) Note(n *wire.MirrorNode) {
	if !n.ACLLost {
		return
	}
	if l.versions == nil {
		l.versions = make(map[string]int32)
	}
	l.versions[string(n.Path)] = n.Aversion
}

// Mend must be called with each later entry of the log. If the entry creates a znode whose ACL is missing, Mend returns an
// entry that also sets the ACL. Otherwise it returns the entry unchanged.
func (l *LostACLs) Mend(entry []byte) []byte {
	var txn Transaction
	if len(l.versions) == 0 || !txn.Decode(entry) {
		return entry
	}
	var changes []Change
	repaired := false
	for change := range txn.Changes {
		if change.Op == wire.OpCheck {
			continue
		}
		changes = append(changes, *change)
		version, missing := l.versions[string(change.Path)]
		if !missing || change.Op == wire.OpSetData || change.Op == wire.OpReconfig {
			continue
		}
		delete(l.versions, string(change.Path))
		if change.Op != wire.OpSetACL && change.Op != wire.OpDelete && change.Op != wire.OpDeleteContainer {
			changes = append(changes, Change{Op: wire.OpSetACL, Path: change.Path, ACL: change.ACL, Version: version})
			repaired = true
		}
	}
	if !repaired {
		return entry
	}
	return AppendTransaction(nil, &txn, changes)
}

// Paths returns the znodes whose ACL is still missing, in sorted order.
func (l *LostACLs) Paths() []string { return slices.Sorted(maps.Keys(l.versions)) }
