package subtree

import (
	"hash/maphash"

	"github.com/zabkeeper/zabkeeper/client"
)

// outline has a few facts about each path of an input. It keeps hashes in place of the paths, because an input can have
// millions of them.
type outline struct {
	seed  maphash.Seed
	facts map[uint64]facts
	// creates counts the children that the import creates, by their parent.
	creates map[uint64]int32
}

// facts is what is known about one path. The zero value stands for a path that the input does not mention.
type facts struct {
	traits trait
	acl    aclNumber // of a missing node
}

type trait uint8

const (
	listed       trait = 1 << iota // it has a line
	implied                        // a line has a path below it
	protected                      // its line, or the line from which it inherits its ACL, is not open
	missing                        // the import creates it
	differs                        // it exists with other data
	ephemeral                      // it exists, and cannot have children
	existsOpen                     // it exists with the open ACL
	getsChildren                   // the input has children of it, or its counter must be raised
)

func (f facts) has(t trait) bool { return f.traits&t != 0 }

func newOutline() *outline {
	return &outline{seed: maphash.MakeSeed(), facts: map[uint64]facts{}, creates: map[uint64]int32{}}
}

func (o *outline) key(path string) uint64 { return maphash.String(o.seed, path) }

func (o *outline) get(path string) facts { return o.facts[o.key(path)] }

func (o *outline) mark(path string, t trait) {
	key := o.key(path)
	f := o.facts[key]
	f.traits |= t
	o.facts[key] = f
}

// add records a line. If the line has no ACL, but an export has left it out because it is the open one, add fills it
// in. An export never does that below a protected parent, so such a line was added by hand.
func (o *outline) add(n *input) {
	traits := listed
	belowProtected := o.get(parentOf(n.Path)).has(protected)
	if n.acl == nil && n.announced && !belowProtected {
		n.acl = client.OpenACL()
	}
	if n.acl == nil && belowProtected || n.acl != nil && !isOpen(n.acl) {
		traits |= protected
	}
	o.mark(n.Path, traits)
	for above := parentOf(n.Path); above != "" && !o.get(above).has(implied); above = parentOf(above) {
		o.mark(above, implied)
	}
}

// addCreate records that the import creates a node with this ACL.
func (o *outline) addCreate(path string, acl aclNumber) {
	o.facts[o.key(path)] = facts{traits: o.get(path).traits | missing, acl: acl}
	o.creates[o.key(parentOf(path))]++
}

func (o *outline) createsBelow(parent string) int64 { return int64(o.creates[o.key(parent)]) }
