package tree

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// AllowsEverywhere reports whether a client has all of these permissions on every znode outside /zookeeper. It looks at
// each distinct ACL once, and stops at the first that refuses.
func (t *Tree) AllowsEverywhere(who *Reader, want wire.Perms) bool {
	exempt := map[uint32]int{}
	for todo := []*znode{t.nodes.find("/zookeeper")}; len(todo) > 0 && todo[0] != nil; todo = todo[1:] {
		if exempt[todo[0].acl]++; todo[0].childCount() > 0 {
			todo = slices.AppendSeq(todo, todo[0].children().all)
		}
	}
	for _, a := range t.acls.byID {
		if a == nil || a.refs <= exempt[a.id] {
			continue
		}
		for p := wire.PermRead; p <= want; p <<= 1 {
			if ok, _ := a.allows(p, who.Identities, who.Settings); !ok && want&p != 0 {
				return false
			}
		}
	}
	return true
}
