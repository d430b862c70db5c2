// Package defaultacl chooses the ACL of a znode that one of zabkeeper's own commands creates, if the
// user has given none.
//
// Contract: the znode takes the ACL of its nearest existing parent, unless that parent is open, or is
// the cluster's root and everyone may read it. The recipes' mark and an import's temporary entries are
// left out, and so are hidden digests if everyone may read and write. If the ACL cannot be read, has
// other hidden digests, or would lock the client out, the result is a RefusalError.
// Servers and the client library never apply this rule, because ZooKeeper does not.
package defaultacl

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/wire"
)

// What a creator must be able to do with its znode.
const (
	ForData   = wire.PermRead | wire.PermWrite
	ForFolder = wire.PermRead | wire.PermCreate | wire.PermDelete // the path of a recipe
)

// RefusalError says why a new znode cannot take its parent's ACL. The caller adds how to give another one.
type RefusalError struct {
	Parent string // with the chroot
	reason string
}

func (r *RefusalError) Error() string {
	return fmt.Sprintf("cannot copy the ACL of %s, because %s", r.Parent, r.reason)
}

// session is the part of a client.Client that reads and tries ACLs. That package is above this one.
type session interface {
	Chroot() string
	GetACL(ctx context.Context, path string) ([]wire.ACL, wire.Stat, error)
	TryACL(ctx context.Context, missing string, acl []wire.ACL, need wire.Perms) (bool, error)
	Close(ctx context.Context) error
}

// Client is a *client.Client.
type Client[C any] interface {
	session
	DialWithoutChroot(ctx context.Context) (C, error)
}

// Chooser applies the rule for one session. It reads each parent once, so use it for one task, and
// tell it what that task changes. It is not safe for concurrent use.
type Chooser struct {
	zk                session
	dialWithoutChroot func(context.Context) (session, error)
	need              wire.Perms
	root              *parent
}

// New returns a Chooser. The argument 'need' is ForData or ForFolder.
func New[C Client[C]](zk C, need wire.Perms) *Chooser {
	dial := func(ctx context.Context) (session, error) { return zk.DialWithoutChroot(ctx) }
	return &Chooser{zk: zk, dialWithoutChroot: dial, need: need, root: &parent{path: "/"}}
}

// For returns the ACL for a new znode and its missing parents, or nil if they are open. The caller
// must not change it. Any error other than a *RefusalError is one that the create would meet too.
func (c *Chooser) For(ctx context.Context, target string) ([]wire.ACL, error) {
	if !isValid(target) { // the create reports that
		return nil, nil
	}
	line, err := c.existingParents(ctx, target)
	if err != nil {
		return nil, err
	}
	if len(line) == 0 {
		return c.aboveChroot(ctx)
	}
	nearest := line[len(line)-1]
	if nearest.reason == "" && (nearest.acl == nil || nearest.usable) {
		return nearest.acl, nil
	}
	// Even if the refusal is certain, find out first whether the client may create the znode at all.
	// Otherwise it would be advised to give an ACL, which cannot help.
	acl, need := nearest.acl, c.need
	if nearest.reason != "" {
		acl, need = []wire.ACL{wire.WorldAnyone(wire.PermAll)}, wire.PermRead
	}
	usable, err := c.try(ctx, highestMissing(line, target), acl, need)
	if err != nil {
		return nil, err
	}
	if !usable {
		nearest.reason = "it would lock you out"
	}
	if nearest.reason != "" {
		return nil, &RefusalError{Parent: path.Join(c.zk.Chroot(), nearest.path), reason: nearest.reason}
	}
	nearest.usable = true
	return nearest.acl, nil
}

// ReadAhead reads the parents of many new znodes concurrently, so that For and Plan need not wait for
// each of them. It leaves errors to those methods.
func (c *Chooser) ReadAhead(ctx context.Context, targets []string) {
	var parents []*parent
	isCovered := map[string]bool{}
	for _, target := range targets {
		if dir := path.Dir(target); isValid(target) && !isCovered[dir] {
			isCovered[dir] = true
			parents = append(parents, c.root.find(dir))
		}
		isCovered[target] = true // a parent that is new itself has no ACL to read
	}
	_ = parallel.UntilError(len(parents), parallel.ReadsMax, func(i int) error { return parents[i].read(ctx, c.zk, c.need) })
}

// existingParents returns the parents of a znode, from the root down to the nearest one that exists
// or is planned. The result is empty if the chroot is missing.
func (c *Chooser) existingParents(ctx context.Context, target string) ([]*parent, error) {
	line := c.root.lineTo(path.Dir(target))
	for ; len(line) > 0; line = line[:len(line)-1] {
		nearest := line[len(line)-1]
		if err := nearest.read(ctx, c.zk, c.need); err != nil {
			return nil, err
		}
		if nearest.state != missing {
			break
		}
	}
	return line, nil
}

// highestMissing returns the first znode on the way to the target that does not exist yet.
func highestMissing(line []*parent, target string) string {
	if i := slices.IndexFunc(line, func(p *parent) bool { return p.state == planned }); i >= 0 {
		return line[i].path
	}
	for path.Dir(target) != line[len(line)-1].path {
		target = path.Dir(target)
	}
	return target
}

// try asks the servers whether an ACL would give the client what it needs.
func (c *Chooser) try(ctx context.Context, place string, acl []wire.ACL, need wire.Perms) (usable bool, err error) {
	if wire.CheckPath(place) == wire.OK {
		usable, err = c.zk.TryACL(ctx, place, acl, need)
		if !errors.Is(err, wire.ErrNodeExists) {
			return usable, err
		}
	}
	// The name is the prefix of a sequential znode, or that of an existing one.
	return c.zk.TryACL(ctx, place+rand.Text(), acl, need)
}

// closeTime limits the wait for the end of a session that has no ephemeral znodes.
const closeTime = 2 * time.Second

// aboveChroot returns the ACL for a missing chroot. Its parents are visible only to a second session.
func (c *Chooser) aboveChroot(ctx context.Context) ([]wire.ACL, error) {
	whole, err := c.dialWithoutChroot(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot read the ACLs above the chroot %s: %w", c.zk.Chroot(), err)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTime)
		defer cancel()
		_ = whole.Close(ctx) // the session may just as well expire
	}()
	c.Forget("/") // the caller is about to create the chroot
	outer := Chooser{zk: whole, need: c.need, root: &parent{path: "/"}}
	return outer.For(ctx, c.zk.Chroot())
}

// Forget makes the Chooser read a znode and those below it again. Call it after deleting the znode,
// or after giving it another ACL than the one from For.
func (c *Chooser) Forget(target string) {
	if !isValid(target) {
		return
	}
	line := c.root.lineTo(target)
	last := len(line) - 1
	// A parent that was missing may have been created together with the znode.
	for last > 0 && line[last-1].state == missing {
		last--
	}
	if last == 0 {
		c.root = &parent{path: "/"}
		return
	}
	delete(line[last-1].children, wire.Base(line[last].path))
}

// Create describes a create that the caller sends later.
type Create struct {
	Path       string
	ACL        []wire.ACL // nil if the user has given none
	Parents    bool       // missing parents are created too, with the same ACL
	Sequential bool
}

// Plan returns the ACL for a later create: its own, or else the one from For. It records that ACL
// for the znode's children.
func (c *Chooser) Plan(ctx context.Context, o Create) (acl []wire.ACL, err error) {
	target, acl := o.Path, o.ACL
	switch {
	case acl == nil:
		acl, err = c.For(ctx, target)
	case o.Parents && isValid(target): // the missing parents get the same ACL, so find out which they are
		_, err = c.existingParents(ctx, target)
	}
	if err != nil || !isValid(target) {
		return acl, err
	}
	line := c.root.lineTo(path.Dir(target))
	for i := len(line) - 1; o.Parents && i >= 0 && line[i].state == missing; i-- {
		line[i].plan(acl, o.ACL == nil)
	}
	if !o.Sequential {
		c.root.find(target).plan(acl, o.ACL == nil)
	}
	return acl, nil
}

// WillDelete records a deletion that the caller sends later.
func (c *Chooser) WillDelete(target string) {
	if isValid(target) && target != "/" {
		*c.root.find(target) = parent{path: target, state: missing}
	}
}

// isValid reports whether a znode can have this path, or a sequential one this prefix.
func isValid(target string) bool { return wire.CheckPath(target+"0") == wire.OK }
