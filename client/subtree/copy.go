package subtree

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// The limits of one transaction of Copy and Move: servers refuse requests above 1 MiB.
const (
	TransactionBytesMax = 900 << 10
	TransactionNodesMax = 5000
)

const (
	// copyStepsMax limits the steps that Copy takes to keep queues in order. They take about a minute.
	copyStepsMax = 10_000_000
	// exactStepsMax limits the further steps that make counters exact. Locks and queues do not need
	// that, and each step sends two events to every recursive watch.
	exactStepsMax = 5000
	// cleanupTime is how long Copy goes on after its context has ended.
	cleanupTime = 30 * time.Second
)

var errTemporaryEntries = errors.New("not all copies have their final ACL; delete the copy, and try again")

// Copied says what Copy or Move has done, also if it has failed.
type Copied struct {
	Nodes int
	// Warnings tell people how the copy differs from the original.
	Warnings []string
}

// Copy copies znodes within one cluster, with their data, ACLs, kinds and counters. The first of the
// paths is copied to the path to, which must not exist. The others are below it, in depth-first
// order. Copy leaves out those that are ephemeral or were deleted, and calls denied for those that
// the client may not read. It changes nothing if the servers hide digests.
//
// A large copy takes several transactions. Copy still gives the parents their final ACLs after ctx
// has ended. It calls opening as an import calls [Import.Opening].
func Copy(ctx context.Context, zk *client.Client, paths []string, to string, denied, opening func(path string)) (Copied, error) {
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
	if steps, costliest := p.planNeededCounters(); steps > copyStepsMax {
		return Copied{}, fmt.Errorf("it takes %d steps to raise the sequence counters, most of them for %s, and the limit is %d; "+
			"nothing was changed; use 'zabkeeper export', and 'zabkeeper import' with --counter-steps", steps, costliest.from, copyStepsMax)
	}
	p.planExactCounters(exactStepsMax, func(*copiedNode) int64 { return 1 })
	g := grants{opening: opening}
	created, err := p.create(ctx, zk, &g)
	if err == nil {
		err = p.raiseCounters(ctx, zk)
	}
	done := Copied{Nodes: created}
	if err == nil {
		done.Warnings = p.warnings()
	}
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), cleanupTime)
		defer cancel()
	}
	if revokeErr := g.revoke(ctx, zk); revokeErr != nil {
		done.Warnings = append(done.Warnings, revokeErr.Error())
		err = cmp.Or(err, errTemporaryEntries)
	}
	return done, err
}

// checkMissing lets createBatch conclude that a znode that exists is its own.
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
			parents = append(parents, parent{n.to, n.ACL})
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
				acl = g.initialACL(parent{n.to, n.ACL})
			}
			n.addCreate(&ops, acl)
		}
		if err := createBatch(ctx, zk, &ops); err != nil {
			return created, err
		}
		created += ops.Len()
	}
	return created, nil
}

// createBatch repeats a transaction of creates whose answer was lost.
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

// raiseCounters fails if a queue would be out of order. If only an exact counter cannot be reached,
// the plan gets the lower one, for a warning.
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
