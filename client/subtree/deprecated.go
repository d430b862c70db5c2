package subtree

import (
	"cmp"
	"context"
	"io"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// Compare reads exported nodes and calls fn for each one that is missing or has other
// data. Access lists of existing nodes are not compared. fn may change the tree.
//
// Deprecated: Use [Import], which refuses to store a protected value in an open znode.
func Compare(ctx context.Context, zk *client.Client, root string, in io.Reader, fn func(*Change) error) error {
	return CompareBatches(ctx, zk, root, in, func(changes []*Change) error {
		for _, c := range changes {
			if err := fn(c); err != nil {
				return c.node.wrapError(err)
			}
		}
		return nil
	})
}

// CompareBatches is like Compare, but calls fn with up to a few hundred changes, for Apply.
//
// Deprecated: Use [Import], which refuses to store a protected value in an open znode.
func CompareBatches(ctx context.Context, zk *client.Client, root string, in io.Reader, fn func([]*Change) error) error {
	return forEachBatch(newReader(in), fn, func(batch []*input) ([]*Change, error) { return compareBatch(ctx, zk, root, batch) })
}

// CompareBatches is like the function CompareBatches, and also records the sequential nodes of the input, whether or not they are new.
//
// Deprecated: Use [Import], which refuses to store a protected value in an open znode.
func (c *Counters) CompareBatches(ctx context.Context, zk *client.Client, root string, in io.Reader, fn func([]*Change) error) error {
	return forEachBatch(newReader(in), fn, func(batch []*input) ([]*Change, error) {
		for _, n := range batch {
			c.record(root, &n.Node)
		}
		return compareBatch(ctx, zk, root, batch)
	})
}

// compareBatch returns the changes up to the first error.
func compareBatch(ctx context.Context, zk *client.Client, root string, batch []*input) (changes []*Change, _ error) {
	found, errs := make([]*Change, len(batch)), make([]error, len(batch))
	parallel.For(len(batch), concurrencyMax, func(i int) { found[i], errs[i] = compare(ctx, zk, root, batch[i]) })
	for i, c := range found {
		if errs[i] != nil {
			return changes, batch[i].wrapError(errs[i])
		}
		if c != nil {
			changes = append(changes, c)
		}
	}
	return changes, nil
}

// forEachBatch calls the function 'find' for each batch of the input, and passes the resulting changes to fn. If 'find'
// fails, fn still gets the changes that were found before the error.
func forEachBatch(r *reader, fn func([]*Change) error, find func([]*input) ([]*Change, error)) error {
	for {
		batch, inputErr := r.batch()
		if len(batch) == 0 {
			return inputErr
		}
		changes, findErr := find(batch)
		if len(changes) > 0 {
			if err := fn(changes); err != nil {
				return err
			}
		}
		if err := cmp.Or(findErr, inputErr); err != nil {
			return err
		}
	}
}
