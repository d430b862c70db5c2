package subtree

import (
	"cmp"
	"context"
	"errors"
	"math"
	"path"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// rehearse sends operations in a transaction that fails on purpose. It returns the error with which the servers would
// refuse them, if any. It appends to ops.
func rehearse(ctx context.Context, zk *client.Client, ops *client.Ops) (refusal, err error) {
	addFailure(ops)
	var results []client.Result
	err = retryOnConnectionLoss(func() (err error) {
		results, err = zk.Multi(ctx, ops)
		return err
	})
	switch {
	case results == nil:
		return nil, err
	case failedOperation(results) == len(results)-1:
		return nil, nil
	}
	return err, nil
}

// addFailure adds an operation that always fails.
func addFailure(ops *client.Ops) { ops.Check("/", math.MaxInt32) }

// failedOperation returns the index of the operation that has made a transaction fail, or -1.
func failedOperation(results []client.Result) int {
	return slices.IndexFunc(results, func(r client.Result) bool {
		return r.Err != nil && !errors.Is(r.Err, wire.ErrRuntimeInconsistency)
	})
}

// Rehearsal is a dry run: it finds out whether changes would succeed, and makes none of them.
type Rehearsal struct {
	created map[string]*Change // the nodes that would exist by now, without their data
}

// Apply returns what the function Apply would return. It sends the real transaction, so the servers check every change,
// but adds a last operation that fails on purpose.
func (r *Rehearsal) Apply(ctx context.Context, zk *client.Client, changes []*Change) (int, error) {
	var ops client.Ops
	for _, c := range r.parents(changes) {
		c.AddTo(&ops)
	}
	for _, c := range changes {
		if !c.hasChildren { // the deletion of its children may have been part of an earlier batch
			c.AddTo(&ops)
		}
	}
	refusal, err := rehearse(ctx, zk, &ops)
	if err = cmp.Or(err, refusal); err == nil {
		for _, c := range changes {
			r.recordCreate(c)
		}
		return len(changes), nil
	}
	if len(changes) == 1 || errors.Is(err, client.ErrConnectionLoss) || ctx.Err() != nil {
		return 0, changes[0].wrapError(err)
	}
	for i := range changes {
		if _, err = r.Apply(ctx, zk, changes[i:i+1]); err != nil {
			return i, err
		}
	}
	return len(changes), nil
}

func (r *Rehearsal) recordCreate(c *Change) {
	if r.created == nil {
		r.created = map[string]*Change{}
	}
	if c.Create {
		r.created[c.Path] = &Change{Path: c.Path, Create: true, acl: c.acl}
	}
}

// parents returns the creates of those ancestors of the changes that exist only in this dry run, parents first.
func (r *Rehearsal) parents(changes []*Change) (above []*Change) {
	seen := map[string]bool{}
	for _, c := range changes {
		var chain []*Change
		for p := path.Dir(c.Path); r.created[p] != nil && !seen[p]; p = path.Dir(p) {
			seen[p] = true
			chain = append(chain, r.created[p])
		}
		slices.Reverse(chain)
		above = append(above, chain...)
	}
	return above
}
