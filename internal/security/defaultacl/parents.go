package defaultacl

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// state is what a Chooser knows about the existence of a znode.
type state int

const (
	unread  state = iota
	missing       // or created since then, with the ACL of the znode above it
	existing
	planned // the caller is going to create it
)

// parent is a znode below which the caller creates others. The parents form a tree, so that
// forgetting a subtree takes one step.
type parent struct {
	path     string
	children map[string]*parent

	state  state
	acl    []wire.ACL // what its children get; nil if they are open
	reason string     // why its children cannot get its ACL, or ""
	usable bool       // the ACL is known not to lock the client out
}

// lineTo returns the parents from p down to the one at the given path.
func (p *parent) lineTo(target string) []*parent {
	line := []*parent{p}
	end := 0
	for name := range strings.FieldsFuncSeq(target, func(r rune) bool { return r == '/' }) {
		end += len("/") + len(name)
		if p.children == nil {
			p.children = map[string]*parent{}
		}
		if p.children[name] == nil {
			p.children[name] = &parent{path: target[:end]}
		}
		p = p.children[name]
		line = append(line, p)
	}
	return line
}

func (p *parent) find(target string) *parent {
	line := p.lineTo(target)
	return line[len(line)-1]
}

// plan records the ACL with which the znode is going to be created.
func (p *parent) plan(acl []wire.ACL, usable bool) {
	*p = parent{path: p.path, children: p.children, state: planned}
	p.setACL(withoutRepeats(acl))
	p.usable = usable
}

// read finds out whether the znode exists, and what its children get, unless that is known.
func (p *parent) read(ctx context.Context, zk session, need wire.Perms) error {
	if p.state != unread {
		return nil
	}
	acl, stat, err := zk.GetACL(ctx, p.path)
	switch {
	case errors.Is(err, wire.ErrNoNode):
		p.state = missing
	case errors.Is(err, wire.ErrNoAuth):
		p.state, p.reason = existing, "you may not read it"
	case err != nil:
		return err
	case p.path == "/" && zk.Chroot() == "" && has(EveryonesPerms(acl), wire.PermRead):
		p.state = existing // such a root only says who may add folders
	default:
		p.state = existing
		p.setACL(lasting(acl, stat))
		if HidesDigests(acl) && HidesDigests(p.acl) {
			p.dropHiddenDigests()
		}
		// The client can create a child only through one of the entries. If none that counts was
		// dropped, the ACL often shows that this entry is enough.
		p.usable = slices.Equal(p.acl, withoutRepeats(acl)) && givesEveryCreator(p.acl, need)
	}
	return nil
}

// dropHiddenDigests leaves out the entries that cannot be copied, if their users can still read and write without them.
func (p *parent) dropHiddenDigests() {
	if !has(EveryonesPerms(p.acl), ForData) {
		p.reason = "the servers hide its digests from you"
		return
	}
	p.acl = slices.DeleteFunc(slices.Clone(p.acl), func(entry wire.ACL) bool { return entry.ID.Scheme == "digest" })
}

func (p *parent) setACL(acl []wire.ACL) {
	if len(acl) > 0 && !has(EveryonesPerms(acl), wire.PermAll) {
		p.acl = slices.Clip(acl)
	}
}
