package subtree

import (
	"context"
	"errors"
	"path"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// Apply is like the function Apply, and calls the function 'made' for each change that it has made. It continues after
// a refused create or update, after a lost connection, and if a node was deleted since its comparison.
func (im *Import) Apply(ctx context.Context, changes []*Change, made func(*Change)) error {
	for {
		changes = im.refusals.withoutHopeless(changes)
		if len(changes) == 0 {
			return nil
		}
		done, err := im.send(ctx, changes)
		for _, c := range changes[:done] {
			made(c)
		}
		if err == nil {
			return nil
		}
		settle := im.settle
		if changes[done].Delete {
			settle = im.settleDeletion
		}
		if err := settle(ctx, changes[done], err, made); err != nil {
			return err
		}
		changes = changes[done+1:]
	}
}

func (im *Import) send(ctx context.Context, changes []*Change) (int, error) {
	if im.DryRun {
		return im.dryRun.Apply(ctx, im.session(), changes)
	}
	// Pass im.Client rather than im.session(). Each change already names the session that sends it, and im.Client must
	// be synced afterwards, because the callbacks read with it.
	return Apply(ctx, im.Client, changes)
}

// settle deals with a change that has failed with err. It returns nil if the import can go on.
func (im *Import) settle(ctx context.Context, c *Change, err error, made func(*Change)) error {
	for range attemptsMax {
		lost := errors.Is(err, client.ErrConnectionLoss)
		outdated := c.Create && errors.Is(err, client.ErrNodeExists) || !c.Create && errors.Is(err, client.ErrNoNode)
		if errors.Is(err, client.ErrNoAuth) {
			im.refusals.record(c)
			return nil
		}
		if !lost && !outdated {
			return err
		}
		now, compareErr := compare(ctx, im.session(), im.Root, c.node)
		switch {
		case lost && c.createdUnreadable(compareErr):
			made(c)
			return nil
		case compareErr != nil:
			return err
		case now == nil && lost: // only the reply was lost
			made(c)
			return nil
		case now == nil: // another client has created the same node
			return nil
		case now.Create && !c.Create && c.node.acl == nil: // the parent's ACL, which it would inherit, was not read
			return err
		case now.Create && !c.Create:
			c = now
			if err := im.grantParents(ctx, []*Change{c}); err != nil {
				return err
			}
		case !lost:
			return err
		}
		if _, err = im.send(ctx, []*Change{c}); err == nil {
			made(c)
			return nil
		}
	}
	return err
}

// settleDeletion is settle for a deletion, which stops the import if it is refused.
func (im *Import) settleDeletion(ctx context.Context, c *Change, err error, made func(*Change)) error {
	lost := false
	for attempt := 1; errors.Is(err, client.ErrConnectionLoss) && attempt < attemptsMax; attempt++ {
		lost = true
		_, err = im.send(ctx, []*Change{c})
	}
	if err != nil && !errors.Is(err, client.ErrNoNode) {
		return err
	}
	if lost { // otherwise another client has deleted it
		made(c)
	}
	return nil
}

// refusalsPerParentMax is how many refused creates below one parent an import accepts before it skips the remaining
// children. It does not give up at the first refusal, because access rules can refuse only some children. It does not
// try them all, because each attempt takes two round trips.
const refusalsPerParentMax = 100

// refusals holds the nodes that an import leaves out because permission was denied.
type refusals struct {
	paths wording.Paths
	// byParent counts refused creates. If a parent's own create was refused, its count is set to refusalsPerParentMax,
	// so that its children are skipped.
	byParent map[string]int
}

func (r *refusals) record(c *Change) {
	r.paths.Add(c.Path)
	if !c.Create {
		return
	}
	if r.byParent == nil {
		r.byParent = map[string]int{}
	}
	r.byParent[path.Dir(c.Path)]++
	r.byParent[c.Path] = refusalsPerParentMax
}

// withoutHopeless removes the creates whose parent has reached refusalsPerParentMax, and records them as refused. After
// any refusal it also removes the deletions, because what replaces their nodes may be missing.
func (r *refusals) withoutHopeless(changes []*Change) []*Change {
	if r.paths.Len() == 0 {
		return changes
	}
	var rest []*Change
	for _, c := range changes {
		if c.Create && r.byParent[path.Dir(c.Path)] >= refusalsPerParentMax {
			r.record(c)
		} else if !c.Delete {
			rest = append(rest, c)
		}
	}
	return rest
}
