package tree

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// A version has 32 bits. After four billion changes it would be -1, which means "any" in a request, so two conditional
// writes could both succeed. Apply cannot skip -1, because it must count in the same way as earlier releases. So the
// leader examines each write before proposing it, and keeps it from producing the version -1
// (design note "The leader screens writes").

// Wrap says how close a transaction brings a znode's version to -1.
type Wrap struct {
	// Changes is how many more changes, after this transaction, would bring the version of one of its znodes to -1. It
	// is 0 if the transaction itself does so, and negative if no version is approaching -1.
	Changes int64
	// Skip is a transaction to propose first. It advances the znode's version, so that the examined transaction does
	// not end at -1. Skip is nil unless Changes is 0. It is also nil for the version of an ACL, which cannot be changed
	// twice in one transaction.
	Skip []byte
}

// VersionsWrap reports whether any version has overflowed into negative numbers. Until then, Wrap finds nothing.
func (t *Tree) VersionsWrap() bool { return t.versionsWrap }

func (t *Tree) noteVersion(version int32) {
	if version < -1 {
		t.versionsWrap = true
	}
}

// Wrap examines a transaction as if it were applied next.
func (t *Tree) Wrap(txn *Transaction) Wrap {
	var near []*znode
	versions := map[*znode]int64{} // after the transaction
	for s := range txn.Steps {
		n := t.nodes.findBytes(s.Path)
		switch {
		case n == nil:
		case s.Op == wire.OpSetACL && n.aversion() < -1:
			return Wrap{Changes: -2 - int64(n.aversion())}
		case s.Op == wire.OpSetData && n.revision().version < -1:
			if _, seen := versions[n]; !seen {
				near, versions[n] = append(near, n), int64(n.revision().version)
			}
			versions[n]++
		}
	}
	w := Wrap{Changes: -1}
	for _, n := range near {
		if left := -1 - versions[n]; left >= 0 && (w.Changes < 0 || left < w.Changes) {
			w.Changes = left
		}
	}
	if i := slices.IndexFunc(near, func(n *znode) bool { return versions[n] == -1 }); i >= 0 {
		w.Skip = skipVersion(near[i])
	}
	return w
}

// skipVersion returns a transaction that writes n's present data again, to advance its version. The transaction writes
// the data twice if one write would leave the version at -1.
func skipVersion(n *znode) []byte {
	set := wire.SetDataRequest{Path: []byte(n.path()), Data: n.data(), Version: n.revision().version}
	body := set.Append(wire.AppendMultiOp(nil, wire.OpSetData))
	if set.Version++; set.Version == -1 {
		body = set.Append(wire.AppendMultiOp(body, wire.OpSetData))
	}
	return AppendTransaction(nil, &Transaction{
		Op:         OpMulti,
		Identities: NewIdentities([]Identity{Super}),
		Body:       wire.AppendMultiEnd(body),
	})
}
