package subtree

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// grantPerms are what a client needs to create a znode's children, raise its counter, and then set
// its final ACL.
const grantPerms = client.PermCreate | client.PermDelete | client.PermRead | client.PermAdmin

// grants creates parents whose ACL does not let this client create their children. Such a parent
// gets one more entry, which revoke removes. The entry is for the client's own logins. Without a
// login it is for everyone, who then has no more rights than this client, and so that is only done
// if everyone may read the parent anyway.
type grants struct {
	byACL   map[string][]client.ACL // the entry to add, or none, by the text of an ACL
	pending []parent
	// opening is called before the first parent gets an entry for everyone, because a program that
	// is killed can say nothing afterwards. It may be nil.
	opening func(path string)
	opened  bool
}

// parent is a znode that gets children, with its final ACL.
type parent struct {
	path string
	acl  []client.ACL
}

// prepare finds out which of these missing parents need an entry.
func (g *grants) prepare(ctx context.Context, zk *client.Client, parents []parent) error {
	const needed = client.PermCreate | client.PermDelete
	if g.byACL == nil {
		g.byACL = map[string][]client.ACL{}
	}
	var unknown []parent
	for _, p := range parents {
		if everyonesPerms(p.acl)&needed == needed {
			continue
		}
		key := fmt.Sprint(p.acl)
		if _, known := g.byACL[key]; !known {
			g.byACL[key] = nil
			unknown = append(unknown, p)
		}
	}
	entries := make([][]client.ACL, len(unknown))
	err := parallel.UntilError(len(unknown), concurrencyMax, func(i int) (err error) {
		entries[i], err = chooseGrant(ctx, zk, unknown[i])
		return err
	})
	for i, p := range unknown {
		g.byACL[fmt.Sprint(p.acl)] = entries[i]
	}
	return err
}

// initialACL returns the ACL with which to create a prepared parent.
func (g *grants) initialACL(p parent) []client.ACL {
	if isOpen(p.acl) {
		return p.acl
	}
	entry := g.byACL[fmt.Sprint(p.acl)]
	if entry != nil {
		g.pending = append(g.pending, p)
	}
	if everyonesPerms(entry) != 0 && !g.opened && g.opening != nil {
		g.opened = true
		g.opening(p.path)
	}
	return slices.Concat(p.acl, entry)
}

// chooseGrant returns the entry to add to a parent's ACL. It returns none if none is needed, and
// also if none helps or is safe, so that the server refuses the children with its own reason.
func chooseGrant(ctx context.Context, zk *client.Client, p parent) ([]client.ACL, error) {
	if hidesDigests(p.acl) { // not even its owner could ever delete the children
		return nil, nil
	}
	place, err := highestMissing(ctx, zk, p.path)
	if err != nil {
		return nil, err
	}
	candidates := [][]client.ACL{nil, {{Perms: grantPerms, ID: client.ID{Scheme: "auth"}}}}
	if everyoneCanRead(p.acl) {
		candidates = append(candidates, []client.ACL{{Perms: grantPerms, ID: client.OpenACL()[0].ID}})
	}
	for _, entry := range candidates {
		allowed, err := allowsChildren(ctx, zk, place, slices.Concat(p.acl, entry))
		if allowed || err != nil {
			return entry, err
		}
	}
	return nil, nil
}

// highestMissing returns the first znode that must be created on the way to a missing one.
func highestMissing(ctx context.Context, zk *client.Client, missing string) (string, error) {
	for missing != "/" {
		_, exists, err := zk.Exists(ctx, path.Dir(missing))
		if exists || errors.Is(err, client.ErrNoAuth) {
			break
		}
		if err != nil {
			return "", err
		}
		missing = path.Dir(missing)
	}
	return missing, nil
}

// allowsChildren tries an ACL at a missing path, in a transaction that fails on purpose. Only the
// servers know who is a super user, and which entries match this client.
func allowsChildren(ctx context.Context, zk *client.Client, place string, acl []client.ACL) (bool, error) {
	child := path.Join(place, fillerName)
	var ops client.Ops
	ops.Create(place, nil, client.CreateOptions{ACL: acl})
	addFillers(&ops, place, 1)
	ops.Delete(child, client.AnyVersion) // it is gone already
	var results []client.Result
	err := retryOnConnectionLoss(func() (err error) {
		results, err = zk.Multi(ctx, &ops)
		return err
	})
	if results == nil {
		return false, err
	}
	return errors.Is(results[len(results)-1].Err, client.ErrNoNode), nil
}

// adopt reports whether a parent still has the entry of an interrupted run, and lets revoke
// remove it.
func (g *grants) adopt(p parent, current []client.ACL) bool {
	if len(current) <= len(p.acl) || !slices.Equal(current[:len(p.acl)], p.acl) {
		return false
	}
	if slices.ContainsFunc(current[len(p.acl):], func(entry client.ACL) bool { return entry.Perms != grantPerms }) {
		return false
	}
	g.pending = append(g.pending, p)
	return true
}

// revoke gives the parents their final ACLs. It skips those that were not created.
func (g *grants) revoke(ctx context.Context, zk *client.Client) error {
	pending := g.pending
	g.pending = nil
	return parallel.UntilError(len(pending), concurrencyMax, func(i int) error {
		err := retryOnConnectionLoss(func() error { return revokeOne(ctx, zk, pending[i]) })
		if err != nil {
			return fmt.Errorf("%s, and perhaps other parents, still have a temporary entry %v in their ACL: %w",
				pending[i].path, grantPerms, err)
		}
		return nil
	})
}

func revokeOne(ctx context.Context, zk *client.Client, p parent) error {
	current, stat, err := readACL(ctx, zk, p.path)
	switch {
	case errors.Is(err, client.ErrNoNode), errors.Is(err, client.ErrNoAuth): // the entry would allow this read
		return nil
	case err != nil:
		return err
	case current[len(current)-1].Perms != grantPerms, sameACL(current, p.acl):
		return nil
	}
	if _, err = zk.SetACL(ctx, p.path, p.acl, stat.Aversion); errors.Is(err, client.ErrNoNode) {
		return nil
	}
	return err
}
