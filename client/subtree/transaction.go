package subtree

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A server can be set to accept only short requests, and then hangs up on longer ones. So a request counts as too long
// after hangUpsMax lost connections in a row, unless it is shorter than any sensible limit.
const (
	hangUpsMax        = 3
	shortRequestBytes = 1 << 10
)

// loginsBytes is the space that is set aside for the logins which servers put in the place of an ACL entry with the scheme auth.
const loginsBytes = 256

// errDoesNotFit is an ErrTooLarge for the changes of a plan.
var errDoesNotFit error = doesNotFitError{}

type doesNotFitError struct{}

func (doesNotFitError) Error() string {
	return "the changes do not fit into one transaction; import smaller parts, or use 'zabkeeper import' without --atomic"
}

func (doesNotFitError) Unwrap() error { return client.ErrTooLarge }

// guards are the conditions that the nodes which a plan has read are still the same. A change checks its own version,
// so these are for the nodes that stay as they are, and for those that were deleted and created again.
type guards struct {
	list  []guard // nil once they are too many for a transaction
	bytes int
}

type guard struct {
	path    string
	czxid   int64 // 0 if the servers cannot check it
	version int32
}

func (g guard) requestBytes() int {
	const bytesOfCheck, bytesOfCzxid = 17, 8
	if g.czxid != 0 {
		return bytesOfCheck + bytesOfCzxid + len(g.path)
	}
	return bytesOfCheck + len(g.path)
}

func (p *planner) guard(path string, stat *client.Stat, isChanged bool) {
	if !p.isAllOrNothing() {
		return
	}
	g := guard{path: path, version: stat.Version}
	if p.extensions.Has(client.ExtCheckCzxid) {
		g.czxid = stat.Czxid
	}
	if isChanged && g.czxid == 0 {
		return
	}
	p.guards.bytes += g.requestBytes()
	if p.guards.bytes > wire.FrameBytesMax {
		p.guards.list = nil
		return
	}
	p.guards.list = append(p.guards.list, g)
}

// applyAtOnce makes all changes in one transaction, or none.
func (p *Plan) applyAtOnce(ctx context.Context, made func(*Change)) error {
	if !p.fits() {
		return unchanged(errDoesNotFit)
	}
	var changes []*Change
	err := p.Changes(func(batch []*Change) error {
		for _, c := range p.wanted(batch) {
			c.Before = nil // the old values together can be of any size
			changes = append(changes, c)
		}
		return nil
	})
	if err != nil || len(changes) == 0 {
		return err
	}
	im := p.im
	granted := len(im.grants.pending)
	if err := im.grantParents(ctx, changes); err != nil {
		return unchanged(err)
	}
	// The deletions come first, so that they make space within a quota.
	firstDeletion := len(changes) - len(p.deletions)
	t := transaction{im: im, guards: p.guards.list, changes: slices.Concat(changes[firstDeletion:], changes[:firstDeletion])}
	err = t.commit(ctx)
	if errors.Is(err, errDoesNotFit) && len(t.guards) > 0 {
		t.guards = nil
		err = t.commit(ctx)
	}
	if err != nil {
		if !t.mayBeMade { // batches may follow, and register the parents again
			im.grants.pending = im.grants.pending[:granted]
		}
		return err
	}
	for _, c := range changes {
		made(c)
	}
	return nil
}

// transaction has all changes of a plan.
type transaction struct {
	im        *Import
	guards    []guard
	changes   []*Change
	mayBeMade bool // a reply was lost, and nothing has shown since that the transaction has failed
}

func (t *transaction) operations() *client.Ops {
	ops := new(client.Ops)
	for _, g := range t.guards {
		if g.czxid != 0 {
			ops.CheckCzxid(g.path, g.czxid, g.version)
		} else {
			ops.Check(g.path, g.version)
		}
	}
	for _, c := range t.changes {
		c.AddTo(ops)
	}
	if t.im.DryRun {
		addFailure(ops)
	}
	return ops
}

// loggedBytes estimates the length of the transaction in a server's log. ZooKeeper limits only the request, which can be
// much shorter. It logs the transaction all the same, and then cannot read that log, so it never starts again.
func (t *transaction) loggedBytes() (bytes int) {
	chroot := len(t.im.Client.Chroot())
	for _, g := range t.guards {
		bytes += chroot + g.requestBytes()
	}
	for _, c := range t.changes {
		bytes += chroot + c.requestBytes()
		for _, entry := range c.acl {
			if entry.ID.Scheme == "auth" {
				bytes += loginsBytes
			}
		}
	}
	return bytes
}

// commit sends the transaction. Sending it again after a lost reply is safe, because it cannot succeed twice.
func (t *transaction) commit(ctx context.Context) error {
	bytes := t.loggedBytes()
	if bytes > wire.FrameBytesMax {
		return unchanged(errDoesNotFit)
	}
	ops := t.operations()
	for attempt := 1; ; attempt++ {
		results, err := t.im.Client.Multi(ctx, ops)
		failed := failedOperation(results)
		switch {
		case err == nil, t.im.DryRun && failed == ops.Len()-1:
			return nil
		case isOverBudget(err):
			return unchanged(errDoesNotFit)
		case t.mayBeMade && isConflict(err):
			return fmt.Errorf("%w, because the nodes have changed since; compare them with 'zabkeeper diff'",
				errortext.InWords(client.ErrConnectionLoss))
		case failed >= 0:
			t.mayBeMade = false
			return unchanged(t.explain(failed, err))
		case !t.mayBeMade && isRefusal(err) && !errors.Is(err, client.ErrConnectionLoss):
			return unchanged(err)
		}
		t.mayBeMade = !t.im.DryRun
		if !errors.Is(err, client.ErrConnectionLoss) || attempt == attemptsMax {
			return unknownOutcome(err)
		}
		made, err := t.tookEffect(ctx)
		switch {
		case err != nil:
			return unknownOutcome(err)
		case made:
			return nil
		case attempt == hangUpsMax && bytes >= shortRequestBytes:
			t.mayBeMade = false
			return unchanged(errDoesNotFit)
		}
	}
}

// isRefusal reports whether an error of a whole request proves that it had no effect.
func isRefusal(err error) bool {
	refusals := []error{client.ErrNotSent, client.ErrQuotaExceeded, client.ErrNoAuth, client.ErrBadArguments, client.ErrInvalidACL,
		wire.ErrThrottledOp, wire.ErrNotReadOnly}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}

func unknownOutcome(err error) error {
	return fmt.Errorf("either all changes were made or none; the outcome is unknown: %w", err)
}

// tookEffect reports whether the tree shows all changes.
func (t *transaction) tookEffect(ctx context.Context) (bool, error) {
	zk := t.im.session()
	if err := syncSession(ctx, zk); err != nil && !errors.Is(err, client.ErrNoAuth) {
		return false, err
	}
	var lacksOne atomic.Bool
	parallel.For(len(t.changes), concurrencyMax, func(i int) {
		c := t.changes[i]
		isOverwritten := i+1 < len(t.changes) && t.changes[i+1].Path == c.Path // by a later line
		if !isOverwritten && !lacksOne.Load() && !c.tookEffect(ctx, zk) {
			lacksOne.Store(true)
		}
	})
	return !lacksOne.Load(), nil
}

// explain describes the failure of the operation with this index.
func (t *transaction) explain(failed int, err error) error {
	const meanwhile = "another client has changed %s in the meantime (%w); look at its change, and run the import again"
	if failed < len(t.guards) {
		return fmt.Errorf(meanwhile, t.guards[failed].path, err)
	}
	c := t.changes[failed-len(t.guards)]
	lacksParent := c.Create && errors.Is(err, client.ErrNoNode)
	if isConflict(err) && !lacksParent {
		return fmt.Errorf(meanwhile, c.Path, err)
	}
	return c.wrapError(err)
}
