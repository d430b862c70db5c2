package tree

import (
	"net/netip"

	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

var placeholderACL = string(zookeeper.PlaceholderACL().Bytes())

// LockedNodes yields the znodes that have zookeeper.PlaceholderACL. Only the super user can use such znodes.
// LockedNodes walks the tree only if there are any.
func (t *Tree) LockedNodes(yield func(path string) bool) {
	a := t.acls.byRaw[placeholderACL]
	if a == nil {
		return
	}
	var w walker
	for n := t.nodes.find(pathRoot); n != nil; n = w.next(n) {
		if n.acl == a.id && !yield(string(n.appendPath(nil))) {
			return
		}
	}
}

// Networks yields the addresses and networks that ACLs name, some more than once.
func (t *Tree) Networks(yield func(netip.Prefix) bool) {
	for _, a := range t.acls.byID {
		for i := 0; a != nil && i < len(a.networks); i++ {
			if !yield(a.networks[i].prefix) {
				return
			}
		}
	}
}

// DroppedNetworks reports whether an ACL that names networks has been released since this tree was loaded. If so,
// earlier calls of Networks may have yielded networks that it no longer yields. This flag is not part of the replicated
// state.
func (t *Tree) DroppedNetworks() bool { return t.acls.droppedNetworks }
