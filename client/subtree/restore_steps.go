package subtree

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
)

// This file has the steps of Restore, in their order. Steps that free memory come first, because the accident that the
// restore undoes may have filled the tree.

// removeChangedKinds deletes the nodes whose kind has changed, and everything below them, because no request can change
// a kind. A node with an ephemeral node below it must stay.
func (r *restoration) removeChangedKinds(ctx context.Context, all []*nodeDiff) error {
	for _, d := range all {
		if !d.kindDiffers {
			continue
		}
		below, err := listSubtrees(ctx, r.zk, []string{d.path})
		if err != nil {
			return err
		}
		if err := r.guard.check(below); err != nil {
			return err
		}
		if slices.ContainsFunc(below, (*nodeDiff).isEphemeral) {
			r.keepKind(d)
			continue
		}
		if err := r.remove(ctx, below); err != nil {
			return err
		}
		d.markDeleted()
	}
	return nil
}

// keepKind reports a node that keeps the wrong kind.
func (r *restoration) keepKind(d *nodeDiff) {
	r.onAction(KindKept, d.path)
	if d.reapable && r.reapableErr == nil {
		r.reapableErr = fmt.Errorf("%s is now a container or has a TTL, so the servers will delete it with its data once it is empty; "+
			"stop the clients that have ephemeral znodes below it", d.path)
	}
}

// removeExtra deletes the nodes that were not saved.
func (r *restoration) removeExtra(ctx context.Context, all []*nodeDiff) error {
	var paths []string
	for _, d := range all {
		paths = append(paths, d.unsaved...)
	}
	extra, err := listSubtrees(ctx, r.zk, paths)
	if err != nil {
		return err
	}
	if err := r.guard.check(extra); err != nil {
		return err
	}
	return r.remove(ctx, extra)
}

// remove deletes nodes, which are given parents first, except ephemeral ones and their parents.
func (r *restoration) remove(ctx context.Context, nodes []*nodeDiff) error {
	inUse := map[string]bool{}
	for _, d := range slices.Backward(nodes) {
		switch {
		case d.missing:
		case d.isEphemeral() || inUse[d.path]:
			inUse[path.Dir(d.path)] = true
			r.onAction(Kept, d.path)
		default:
			if err := r.add(ctx, d.write(Deleted)); err != nil {
				return err
			}
		}
	}
	return nil
}

// shrink restores the data of those nodes whose saved data is shorter than the current data.
func (r *restoration) shrink(ctx context.Context, all []*nodeDiff) error {
	for _, d := range all {
		if d.isAncestor || d.isEphemeral() || !d.dataDiffers || len(d.data) >= int(d.stat.DataLength) {
			continue
		}
		d.dataDiffers = false
		if err := r.add(ctx, d.write(DataSet)); err != nil {
			return err
		}
	}
	return r.flush(ctx)
}

// rebuild makes all other changes, parents first.
func (r *restoration) rebuild(ctx context.Context, all []*nodeDiff) error {
	for _, d := range all {
		if d.isEphemeral() {
			r.onAction(Kept, d.path)
			continue
		}
		if d.unknownKind {
			r.onAction(KindUnknown, d.path)
		}
		if err := r.restoreNode(ctx, d); err != nil {
			return err
		}
		if err := r.restoreCounter(ctx, d); err != nil {
			return err
		}
	}
	return r.flush(ctx)
}

// restoreNode restores one node, without its children.
func (r *restoration) restoreNode(ctx context.Context, d *nodeDiff) error {
	switch {
	case r.createdEarly[d.saved]:
		return nil
	case d.missing:
		return r.add(ctx, write{Action: Created, saved: d.saved})
	case d.isAncestor:
		return nil
	}
	if d.dataDiffers {
		if err := r.add(ctx, d.write(DataSet)); err != nil {
			return err
		}
	}
	if d.aclDiffers {
		return r.add(ctx, d.write(ACLSet))
	}
	return nil
}

// restoreCounter raises a node's counter, before its missing children are created.
func (r *restoration) restoreCounter(ctx context.Context, d *nodeDiff) error {
	plan := d.planCounter()
	if !plan.reached {
		r.onAction(CounterLow, d.path)
	}
	steps := plan.before - counterOf(&d.stat)
	if steps <= 0 {
		return nil
	}
	if r.dryRun != nil {
		r.dryRun.addSteps(d.path, steps)
		return nil
	}
	first := slices.IndexFunc(d.childDiffs, func(c *nodeDiff) bool { return c.missing })
	if d.create.Mode != client.ModePersistent && first >= 0 { // create one child first: servers delete an empty container or TTL node
		r.createdEarly[d.childDiffs[first].saved] = true
		plan.before++
		if err := r.add(ctx, write{Action: Created, saved: d.childDiffs[first].saved}); err != nil {
			return err
		}
	}
	return r.add(ctx, write{Action: counterRaised, saved: d.saved, raiseTo: plan.before})
}

// raiseRecreated raises the counters of the nodes that were deleted during the restore, and created again.
func (r *restoration) raiseRecreated(ctx context.Context, all []*nodeDiff) error {
	for _, d := range all {
		if !r.recreated[d.saved] {
			continue
		}
		d.stat = client.Stat{}
		if err := r.add(ctx, write{Action: counterRaised, saved: d.saved, raiseTo: d.planCounter().after}); err != nil {
			return err
		}
	}
	return r.flush(ctx)
}
