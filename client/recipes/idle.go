package recipes

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// Recipes create missing paths as persistent znodes. They cannot use containers, because programs store data and ACLs in
// these paths, which would be lost when the servers delete the container. To keep unused paths from piling up, recipes
// delete the idle ones themselves (docs/develop/recipes.md).
const (
	// idleMax is how many idle paths a parent may have. Beyond that, all but the idleKept most recently used ones are deleted.
	idleMax  = 8
	idleKept = 4
	// idleNodesMax is the size of the largest subtree that can count as one idle path.
	idleNodesMax = 16
	// A sweep inspects nestedSample paths with children in each page, and nestedPerFind more for each idle one among them.
	nestedSample  = 2
	nestedPerFind = 2
)

// Recipes mark the parents that they create with an extra ACL entry. These are the permissions of that entry.
const (
	markEmpty    = client.PermRead
	markWithData = client.PermRead | client.PermWrite // the data is the recipe's own, such as the number of a semaphore
)

// markedACL returns acl with an extra entry as a mark. The entry grants nothing new, because it repeats some
// permissions of an earlier one. If no entry has enough permissions for that, the ACL gets no mark, and paths with it
// are never deleted.
func markedACL(acl []client.ACL, mark client.Perms) []client.ACL {
	i := slices.IndexFunc(acl, func(entry client.ACL) bool { return isStrictSuperset(entry.Perms, mark) })
	if i < 0 {
		return acl
	}
	return append(acl, client.ACL{Perms: mark, ID: acl[i].ID})
}

func isStrictSuperset(perms, mark client.Perms) bool { return perms != mark && perms&mark == mark }

// isMarkedAndUnchanged reports whether a znode has the recipes' mark in its ACL, and no data that a program has stored.
// The znode's version alone cannot show that, because a copied znode starts at version 0 again.
func isMarkedAndUnchanged(c *client.Client, acl []client.ACL, stat client.Stat) bool {
	mark := markEmpty
	if stat.DataLength > 0 {
		mark = markWithData
	}
	if slices.Equal(acl, markedACL(client.OpenACL(), mark)) {
		return true
	}
	if len(acl) == 0 || slices.Equal(c.DefaultACL(), client.OpenACL()) {
		return false
	}
	// The ACL cannot be compared with the client's default ACL, because servers replace the scheme "auth" by the
	// client's identities. So look only for the mark.
	last := acl[len(acl)-1]
	return last.Perms == mark && slices.ContainsFunc(acl, func(entry client.ACL) bool { return entry.ID == last.ID && isStrictSuperset(entry.Perms, mark) })
}

// idlePath is a subtree that recipes have created, that no participant uses, and in which no program has stored anything.
type idlePath struct {
	nodes    []Node // children before their parents
	lastUsed int64  // the zxid of the last creation or deletion of a child
}

// How many children of the parent a participant looks at on average. One that leaves has just made a path idle. One that enters has not,
// but may never get to leave.
const (
	effortOnEntering = idleMax / 2
	effortOnLeaving  = 2 * idleMax
)

// deleteIdlePaths deletes idle paths below parent if they pile up. It does nothing if parent is "". It ignores
// failures, because the next participant tries again.
func deleteIdlePaths(ctx context.Context, c *client.Client, parent string, effort int32) {
	if parent == "" {
		return
	}
	cleanUp(ctx, c, func(ctx context.Context) error {
		stat, _, err := c.Exists(ctx, parent)
		if err != nil || stat.NumChildren <= idleMax {
			return nil //nolint:nilerr // not worth another attempt
		}
		// The more children a parent has, the less often it is listed, so that the average cost of a new path stays
		// constant.
		if stat.NumChildren <= idleMax+2 || rand.Int32N(stat.NumChildren+2*effort) < effort {
			sweep(ctx, c, parent)
		}
		return nil
	}).awaitBriefly()
}

// sweep goes through the children of parent, and deletes the idle paths beyond the limit.
func sweep(ctx context.Context, c *client.Client, parent string) {
	var idle []*idlePath
	for page, err := range c.Pages(ctx, parent, client.PageOptions{Limit: readBatch, Stats: true}) {
		if err != nil {
			return
		}
		idle = append(idle, idleAmong(ctx, c, parent, page.Children)...)
		if len(idle) > idleMax {
			slices.SortFunc(idle, func(a, b *idlePath) int { return cmp.Compare(b.lastUsed, a.lastUsed) })
			if c.Sync(ctx, parent) != nil {
				return
			}
			var all sync.WaitGroup
			for _, p := range idle[idleKept:] {
				all.Go(func() { p.delete(ctx, c) })
			}
			all.Wait()
			idle = idle[:idleKept]
		}
	}
}

// idleAmong returns idle ones among the children of parent. A path with children of its own is usually a held lock, and takes several
// requests to tell. So it inspects a sample of those, and further ones only while it finds idle ones.
func idleAmong(ctx context.Context, c *client.Client, parent string, children []client.Child) (idle []*idlePath) {
	var leaves, nested []string
	for _, entry := range children {
		switch {
		case !entry.HasStat || !usedOnlyByRecipes(entry.Stat):
		case entry.Stat.NumChildren == 0:
			leaves = append(leaves, zpath.Child(parent, entry.Name))
		default:
			nested = append(nested, zpath.Child(parent, entry.Name))
		}
	}
	rand.Shuffle(len(nested), func(i, j int) { nested[i], nested[j] = nested[j], nested[i] })
	for count := nestedSample; count > 0 && len(nested) > 0; {
		count = min(count, len(nested))
		found := inspect(ctx, c, nested[:count])
		idle = append(idle, found...)
		nested, count = nested[count:], nestedPerFind*len(found)
	}
	return append(idle, inspect(ctx, c, leaves)...)
}

// inspect reads paths concurrently, and returns the idle ones.
func inspect(ctx context.Context, c *client.Client, paths []string) []*idlePath {
	found := make([]*idlePath, len(paths))
	parallel.For(len(paths), readBatch, func(i int) {
		if p := new(idlePath); p.addIfIdle(ctx, c, paths[i], 1) {
			found[i] = p
		}
	})
	return slices.DeleteFunc(found, func(p *idlePath) bool { return p == nil })
}

// usedOnlyByRecipes reports whether a znode may be a parent that only recipes have used.
func usedOnlyByRecipes(stat client.Stat) bool {
	if stat.Version != 0 || stat.Aversion != 0 || stat.EphemeralOwner != 0 {
		return false
	}
	// Recipes create a parent together with its first child. So a znode that has never had a child was not created by a
	// recipe, although it may be a copy of one that was.
	if stat.Cversion == 0 {
		return false
	}
	// Recipes delete an idle path only as a whole. So if a znode has children, and another of its children was deleted,
	// a program has deleted that child. That program may rely on the znode's sequence numbers.
	return stat.NumChildren == 0 || stat.Cversion == stat.NumChildren
}

// addIfIdle adds a znode and all below it, and reports whether they are idle.
func (p *idlePath) addIfIdle(ctx context.Context, c *client.Client, path string, depth int) bool {
	acl, stat, err := c.GetACL(ctx, path)
	if err != nil || !usedOnlyByRecipes(stat) || !isMarkedAndUnchanged(c, acl, stat) {
		return false
	}
	if len(p.nodes)+depth+int(stat.NumChildren) > idleNodesMax {
		return false
	}
	if stat.NumChildren > 0 {
		names, err := c.Children(ctx, path)
		if err != nil || slices.ContainsFunc(names, isParticipant) {
			return false
		}
		for _, name := range names {
			if !p.addIfIdle(ctx, c, zpath.Child(path, name), depth+1) {
				return false
			}
		}
	}
	p.nodes = append(p.nodes, Node{Path: path, Stat: stat})
	p.lastUsed = max(p.lastUsed, stat.Pzxid)
	return true
}

// isParticipant reports whether a name is that of a lock's znode, which saves the request that would find it ephemeral.
func isParticipant(name string) bool { return len(queueOf([]string{name}, allInfixes...)) > 0 }

// deleteIfIdle deletes one path, unless it is in use.
func deleteIfIdle(ctx context.Context, c *client.Client, path string) (deleted bool) {
	var p idlePath
	return p.addIfIdle(ctx, c, path, 1) && c.Sync(ctx, path) == nil && p.delete(ctx, c)
}

// delete deletes the path in one transaction, which fails if data or a child has been added. The protocol cannot make the
// transaction depend on the ACL, so it reads the ACL's version again just before. Call Sync first.
func (p *idlePath) delete(ctx context.Context, c *client.Client) (deleted bool) {
	var checked, plain client.Ops
	for _, n := range p.nodes {
		if stat, exists, err := c.Exists(ctx, n.Path); err != nil || !exists || stat != n.Stat {
			return false
		}
		checked.CheckCzxid(n.Path, n.Stat.Czxid, 0).Delete(n.Path, 0)
		plain.Delete(n.Path, 0)
	}
	_, err := c.Multi(ctx, &checked)
	if errors.Is(err, client.ErrUnsupported) {
		_, err = c.Multi(ctx, &plain)
	}
	return err == nil
}
