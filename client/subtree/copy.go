package subtree

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// The limits of one transaction of Copy and Move: servers refuse requests above 1 MiB.
const (
	TransactionBytesMax = 900 << 10
	TransactionNodesMax = 5000
)

const (
	// copyStepsMax limits the steps that Copy takes to keep queues in order. A step creates and deletes a child, which
	// raises the parent's sequence counter by one. This many steps take about a minute.
	copyStepsMax = 10_000_000
	// exactStepsMax limits the further steps that make counters exact. Locks and queues do not need
	// that, and each step sends two events to every recursive watch.
	exactStepsMax = 5000
)

var errTemporaryEntries = errors.New("not all copies have their final ACL; delete the copy, and try again")

// Copied says what Copy or Move has done, also if it has failed.
type Copied struct {
	Nodes int
	// Warnings tell people how the copy differs from the original.
	Warnings []string
}

// Copy copies znodes within one cluster, with their data, ACLs, kinds and sequence counters. paths[0] is copied to the
// path in the argument 'to', which must not exist. The other paths must be below paths[0], in depth-first order. Copy
// leaves out the znodes that are ephemeral or were deleted, and calls the function 'denied' for those that the client
// may not read. It changes nothing if the servers hide the password hashes in an ACL from this client.
//
// A large copy takes several transactions. Parents may get a temporary ACL entry, which Copy removes even after ctx has
// ended. If the client has no login, Copy may open a second session, as an [Import] does. The parameter 'opening' is
// unused, because Copy never gives permissions to everyone.
func Copy(ctx context.Context, zk *client.Client, paths []string, to string, denied, opening func(path string)) (Copied, error) {
	return CopyWithCounters(ctx, zk, paths, to, denied, Counters{})
}

// CopyWithCounters is Copy with options for raising sequence counters. If counters.StepsMax is set, it warns about the
// counters that need more steps. If StepsMax is 0, it refuses a copy that needs more than 10,000,000 steps.
func CopyWithCounters(
	ctx context.Context, zk *client.Client, paths []string, to string, denied func(path string), counters Counters,
) (Copied, error) {
	if err := checkMissing(ctx, zk, to); err != nil {
		return Copied{}, err
	}
	p, err := planCopy(ctx, zk, paths, to, func(path string) error {
		denied(path)
		return nil
	})
	if err != nil {
		return Copied{}, err
	}
	if err := p.planCounters(counters.StepsMax); err != nil {
		return Copied{}, err
	}
	announceSteps(counters.Announce, p.steps())
	var g grants
	defer g.close(ctx, zk)
	created, err := p.create(ctx, zk, &g)
	if err == nil {
		err = p.raiseCounters(ctx, g.session(zk))
	}
	done := Copied{Nodes: created}
	if err == nil {
		done.Warnings = append(p.warnings(), p.expiryWarnings()...)
	} else if created > 0 && len(g.pending) > 0 {
		done.Warnings = []string{"the copy has the ACLs of the original, so it may take their owner's login to delete it"}
	}
	if revokeErr := g.revoke(ctx, zk); revokeErr != nil {
		done.Warnings = append(done.Warnings, revokeErr.Error())
		err = cmp.Or(err, errTemporaryEntries)
	}
	return done, err
}

// planCounters decides how far to raise each sequence counter, with at most stepsMax steps in all. 0 means the default
// limit. The steps that keep queues in order come first.
func (p *copyPlan) planCounters(stepsMax int64) error {
	steps, costliest := p.planNeededCounters()
	exactSteps := int64(exactStepsMax)
	switch {
	case stepsMax > 0:
		p.limitCounters(stepsMax)
		exactSteps = min(exactSteps, stepsMax-p.steps())
	case steps > copyStepsMax:
		return fmt.Errorf("it takes %d steps to raise the sequence counters, most of them for %s, and the limit is %d; "+
			"nothing was changed; allow them with --counter-steps, or give it a lower number, "+
			"which puts new sequential children before the copied ones", steps, costliest.from, copyStepsMax)
	}
	p.planExactCounters(exactSteps, func(*copiedNode) int64 { return 1 })
	return nil
}

// checkMissing returns an error if path exists. After this check, createBatch can assume that a znode that exists is
// from its own earlier attempt.
func checkMissing(ctx context.Context, zk *client.Client, path string) error {
	_, exists, err := zk.Exists(ctx, path)
	if exists || errors.Is(err, client.ErrNoAuth) {
		return &client.OpError{Op: "create", Path: path, Err: client.ErrNodeExists}
	}
	return err
}

// create creates the copies, and returns how many it has created.
func (p *copyPlan) create(ctx context.Context, zk *client.Client, g *grants) (created int, err error) {
	var parents []parent
	for _, n := range p.nodes {
		if n.children > 0 {
			parents = append(parents, parent{path: n.to, acl: n.ACL})
		}
	}
	if err := g.prepare(ctx, zk, parents); err != nil {
		return 0, err
	}
	for created < len(p.nodes) {
		var ops client.Ops
		size := 0
		for _, n := range p.nodes[created:] {
			size += n.size() + len(zk.Chroot())
			if ops.Len() == TransactionNodesMax || ops.Len() > 0 && size > TransactionBytesMax {
				break
			}
			acl := n.ACL
			if n.children > 0 {
				acl = g.initialACL(parent{path: n.to, acl: n.ACL})
			}
			n.addCreate(&ops, acl)
		}
		if err := createBatch(ctx, g.session(zk), &ops); err != nil {
			return created, err
		}
		created += ops.Len()
	}
	return created, nil
}

// createBatch sends a transaction of creates, and repeats it if the reply was lost.
func createBatch(ctx context.Context, zk *client.Client, ops *client.Ops) error {
	attempts := 0
	err := retryOnConnectionLoss(func() error {
		attempts++
		results, err := zk.Multi(ctx, ops)
		if attempts > 1 && results != nil && errors.Is(results[0].Err, client.ErrNodeExists) {
			return nil
		}
		return err
	})
	if attempts > 1 && errors.Is(err, client.ErrNotSent) {
		return fmt.Errorf("%w; then: %w", client.ErrConnectionLoss, err)
	}
	return err
}

// raiseCounters raises the sequence counters of the copies. If the servers refuse that because of an ACL or a quota, it
// fails only if a queue would be out of order. If no queue depends on the counter, the only aim was to match the
// original's, so raiseCounters records the lower value in the plan, which leads to a warning.
func (p *copyPlan) raiseCounters(ctx context.Context, zk *client.Client) error {
	return parallel.UntilError(len(p.nodes), concurrencyMax, func(i int) error {
		n := p.nodes[i]
		if n.steps() == 0 {
			return nil
		}
		err := raiseCounter(ctx, zk, n.to, n.counter)
		refused := errors.Is(err, client.ErrNoAuth) || errors.Is(err, client.ErrQuotaExceeded)
		if refused && n.needed <= n.children {
			n.counter = n.children
			return nil
		}
		return err
	})
}
