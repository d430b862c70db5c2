package subtree

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/wire"
)

// nodeDiff is a saved node, and how the node at that path in the current tree differs from it.
type nodeDiff struct {
	*saved
	missing     bool // the tree has no node at this path
	untouched   bool // the list of its parent has shown that it need not be read
	dataDiffers bool
	aclDiffers  bool
	kindDiffers bool
	unknownKind bool        // the server cannot report the kind
	reapable    bool        // the kinds differ, and the servers may delete the current node when it is empty
	stat        client.Stat // of the current node
	unsaved     []string    // the paths of the current node's children that were not saved
	childDiffs  []*nodeDiff // one for each saved child
}

// diffTree compares the saved nodes with the tree. It returns a nodeDiff for each, parents first.
func diffTree(ctx context.Context, zk *client.Client, top *saved) ([]*nodeDiff, error) {
	return survey(ctx, zk, []*nodeDiff{{saved: top}}, func(d *nodeDiff) ([]*nodeDiff, error) {
		if err := retryOnConnectionLoss(func() error { return d.compareKind(ctx, zk) }); err != nil {
			return nil, err
		}
		return slices.DeleteFunc(slices.Clone(d.childDiffs), (*nodeDiff).needsNoRequest), nil
	})
}

// survey compares the roots with the tree, and then the nodes that the function 'below' returns for each. It returns
// all of them, parents first.
func survey(ctx context.Context, zk *client.Client, roots []*nodeDiff, below func(*nodeDiff) ([]*nodeDiff, error)) ([]*nodeDiff, error) {
	var all []*nodeDiff
	err := parallel.Walk[*nodeDiff, struct{}]{
		Read: func(d *nodeDiff, budget *parallel.Budget) (_ struct{}, children []*nodeDiff, err error) {
			err = retryOnConnectionLoss(func() error { return d.compareNode(ctx, zk, budget) })
			if err == nil {
				err = retryOnConnectionLoss(func() error { return d.compareChildren(ctx, zk) })
			}
			if err == nil {
				children, err = below(d)
			}
			return struct{}{}, children, err
		},
		Visit: func(d *nodeDiff, _ struct{}, err error) error {
			all = append(all, d)
			for _, c := range d.childDiffs {
				if c.needsNoRequest() {
					all = append(all, c)
				}
			}
			return err
		},
	}.Run(roots...)
	return all, err
}

// compareNode reads the current node, and compares its data and ACL with the saved ones.
func (d *nodeDiff) compareNode(ctx context.Context, zk *client.Client, budget *parallel.Budget) error {
	if d.missing {
		return nil
	}
	if d.untouched {
		return budget.Reserve(parallel.ListBytes(d.path, d.stat.NumChildren))
	}
	z, err := Reader{Client: zk, Ephemerals: true}.ReadWithin(ctx, d.path, budget.Reserve)
	if errors.Is(err, client.ErrNoNode) {
		*d = nodeDiff{saved: d.saved, missing: true}
		return nil
	}
	d.stat = z.Stat
	d.dataDiffers = !sameData(z.Data, d.data)
	d.aclDiffers = !slices.Equal(z.ACL, d.create.ACL)
	return err
}

// compareKind compares the kind of a node that was created again since it was saved. That happens, for example, when a
// recipe creates a missing parent.
func (d *nodeDiff) compareKind(ctx context.Context, zk *client.Client) error {
	isSameNode := d.stat.Czxid == d.revision.czxid && d.stat.Ctime == d.revision.ctime
	if d.missing || d.isAncestor || d.isEphemeral() || isSameNode {
		return nil
	}
	mode, ttl, err := zk.Kind(ctx, d.path)
	switch {
	case errors.Is(err, client.ErrUnsupported):
		d.unknownKind = true
	case errors.Is(err, client.ErrNoNode):
		d.markDeleted()
	case err != nil:
		return err
	default:
		d.kindDiffers = mode != d.create.Mode || ttl != d.create.TTL
		d.reapable = d.kindDiffers && mode != client.ModePersistent
	}
	return nil
}

func (d *nodeDiff) isEphemeral() bool { return d.stat.EphemeralOwner != 0 }

// needsNoRequest reports whether the list of the node's parent has told all about it.
func (d *nodeDiff) needsNoRequest() bool {
	return d.untouched && d.stat.NumChildren == 0 && len(d.children) == 0
}

// compareChildren lists the current children, and fills childDiffs and unsaved.
func (d *nodeDiff) compareChildren(ctx context.Context, zk *client.Client) error {
	if d.isEphemeral() {
		return nil
	}
	current, err := d.listChildren(ctx, zk)
	if errors.Is(err, client.ErrNoNode) {
		*d = nodeDiff{saved: d.saved, missing: true}
	} else if err != nil {
		return err
	}
	isSaved := make([]bool, len(current))
	diffs := make([]nodeDiff, len(d.children))
	d.childDiffs, d.unsaved = make([]*nodeDiff, len(diffs)), nil
	for k, c := range d.children {
		i, found := slices.BinarySearchFunc(current, wire.Base(c.path), func(c client.Child, name string) int { return strings.Compare(c.Name, name) })
		diffs[k] = nodeDiff{saved: c, missing: !found && (d.missing || !d.isAncestor)}
		d.childDiffs[k] = &diffs[k]
		if found {
			isSaved[i] = true
			diffs[k].stat = current[i].Stat
			diffs[k].untouched = current[i].HasStat && c.isUntouched(&current[i].Stat)
		}
	}
	for i := range current {
		if isSaved[i] {
			continue
		}
		if p := zpath.Child(d.path, current[i].Name); p != systemPath {
			d.unsaved = append(d.unsaved, p)
		}
	}
	return nil
}

// listChildren returns the current children, sorted. It returns none for an ancestor, whose other children do not matter.
func (d *nodeDiff) listChildren(ctx context.Context, zk *client.Client) (all []client.Child, _ error) {
	if d.missing || d.isAncestor || d.stat.NumChildren == 0 {
		return nil, nil
	}
	for page, err := range zk.Pages(ctx, d.path, client.PageOptions{Stats: len(d.children) > 0}) {
		if err != nil {
			return nil, err
		}
		if all == nil {
			all = page.Children
		} else {
			all = append(all, page.Children...)
		}
	}
	return all, nil
}

// markDeleted notes that a node was deleted, with all below it.
func (d *nodeDiff) markDeleted() {
	for todo := []*nodeDiff{d}; len(todo) > 0; todo = todo[1:] {
		next := todo[0]
		*next = nodeDiff{saved: next.saved, childDiffs: next.childDiffs, missing: true}
		todo = append(todo, next.childDiffs...)
	}
}

// listSubtrees returns these nodes of the tree and all below them, parents first.
func listSubtrees(ctx context.Context, zk *client.Client, paths []string) ([]*nodeDiff, error) {
	unsaved := func(paths []string) (nodes []*nodeDiff) {
		for _, p := range paths {
			nodes = append(nodes, &nodeDiff{saved: &saved{path: p, isExtra: true}})
		}
		return nodes
	}
	return survey(ctx, zk, unsaved(paths), func(d *nodeDiff) ([]*nodeDiff, error) { return unsaved(d.unsaved), nil })
}

// optionalRaiseMax limits how far a counter is raised beyond what the names of the saved children require. A lock's counter
// can be in the billions.
const optionalRaiseMax = 1_000_000

// counterPlan says how to restore a node's counter of sequential children.
type counterPlan struct {
	before  int64 // what it must be before the missing children are created, each of which adds one
	after   int64 // what it must be in the end
	reached bool  // the field 'after' equals the saved counter
}

func (d *nodeDiff) planCounter() counterPlan {
	var needed, missing int64
	for _, c := range d.childDiffs {
		if number, ok := sequenceOf(wire.Base(c.path)); ok && number < d.counter {
			needed = max(needed, number+1)
		}
		if c.missing {
			missing++
		}
	}
	if d.isAncestor && (!d.missing || needed == 0) {
		return counterPlan{reached: true}
	}
	p := counterPlan{after: min(d.counter, math.MaxInt32)}
	p.reached = p.after-max(needed, counterOf(&d.stat)+missing) <= optionalRaiseMax
	if !p.reached {
		p.after = needed
	}
	p.before = p.after - missing
	// If many children are missing, raise the counter all the way before creating them. Creating them takes several
	// transactions, and with a lower counter, another client's new sequential child could get the name of one that is
	// still missing.
	if needed > 0 && missing > batchNodesMax {
		p.before = p.after
	}
	return p
}
