package subtree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Apply makes the changes, and raises the sequence counters. It calls the function 'made' for each change after making
// it. Without Replace, it leaves out the updates.
//
// With Replace, Prune or Atomic, Apply makes all changes or none if they fit into one transaction. That fails if another
// client has changed one of the input's nodes since Plan read it. Otherwise Apply works in batches, as Import.Apply does.
// It changes nothing if the whole would exceed a hard quota.
func (p *Plan) Apply(ctx context.Context, made func(*Change)) error {
	im := p.im
	if err := p.checkQuotasAtOnce(ctx); err != nil {
		return unchanged(err)
	}
	err := p.applyAtOnce(ctx, made)
	tooLarge := errors.Is(err, errDoesNotFit)
	goesOn := !im.isAllOrNothing() && (errors.Is(err, client.ErrNoAuth) || errors.Is(err, client.ErrNodeExists))
	switch {
	case err == nil:
	case goesOn:
		err = p.applyInBatches(ctx, made)
	case tooLarge && !im.Atomic:
		if err := cmp.Or(p.tryLargest(ctx), p.tryACLs(ctx), p.checkQuotasInBatches(ctx)); err != nil {
			return unchanged(err)
		}
		if im.isAllOrNothing() {
			im.announce("the changes do not fit into one transaction, so they are made in batches, " +
				"and other clients can see a part of them; --atomic refuses that")
		}
		err = p.applyInBatches(ctx, made)
	default:
		return err
	}
	if im.DryRun || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	// Raise the counters even after a failure, because the nodes of the earlier batches need that too.
	failed, raiseErr := im.Counters.raise(ctx, im.Client)
	if raiseErr == nil {
		raiseErr = im.judgeCounters(failed)
	}
	if err == nil && raiseErr != nil {
		return fmt.Errorf("the nodes were imported, but not their counters: %w", raiseErr)
	}
	return err
}

// wanted returns the changes that the import makes.
func (p *Plan) wanted(changes []*Change) []*Change {
	if p.im.Replace {
		return changes
	}
	return slices.DeleteFunc(changes, (*Change).isUpdate)
}

func (p *Plan) applyInBatches(ctx context.Context, made func(*Change)) error {
	return p.Changes(func(changes []*Change) error {
		changes = p.wanted(changes)
		if err := p.im.grantParents(ctx, changes); err != nil {
			return err
		}
		return p.im.Apply(ctx, changes, made)
	})
}

// tryLargest returns an error if the servers do not accept a request as long as the largest change.
func (p *Plan) tryLargest(ctx context.Context) error {
	c := p.largest
	if c == nil || c.requestBytes() < shortRequestBytes {
		return nil
	}
	probe := &Change{Path: c.Path, Version: min(c.Version, 0) - 2} // not the node's version, and not AnyVersion
	probe.After = make([]byte, c.requestBytes()-probe.requestBytes())
	var ops client.Ops
	probe.AddTo(&ops)
	for range hangUpsMax {
		results, err := p.im.session().Multi(ctx, &ops)
		if results != nil {
			return nil
		}
		if !errors.Is(err, client.ErrConnectionLoss) {
			return c.wrapError(err)
		}
	}
	return c.wrapError(fmt.Errorf("%w: the servers close the connection whenever it is sent", client.ErrTooLarge))
}

// tryACLs returns an error if the servers would call one of the new ACLs invalid. Only they know their schemes.
func (p *Plan) tryACLs(ctx context.Context) error {
	return parallel.UntilError(len(p.firstByACL), concurrencyMax, func(i int) error {
		c := p.firstByACL[i]
		place := c.node.Path
		for p.outline.get(wire.Parent(place)).has(missing) {
			place = wire.Parent(place)
		}
		ops := new(client.Ops).Create(join(p.im.Root, place), nil, client.CreateOptions{ACL: c.acl})
		refusal, err := rehearse(ctx, p.im.session(), ops)
		if errors.Is(refusal, client.ErrInvalidACL) {
			return c.wrapError(client.ErrInvalidACL)
		}
		return err
	})
}
