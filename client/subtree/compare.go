package subtree

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	"github.com/zabkeeper/zabkeeper/client"
)

// Change is a create or update that makes a znode match the export.
type Change struct {
	Path    string   `json:"path"`
	Create  bool     `json:"create"`
	Before  []byte   `json:"before"`
	After   []byte   `json:"after"`
	Version int32    `json:"version"`          // the node's version before the change
	Access  []string `json:"access,omitempty"` // the ACL of a node to create; empty means the open ACL
	acl     []client.ACL
	node    *input
	session *client.Client // the import's second session, or nil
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

// newCreate returns the change for a missing node.
func newCreate(root string, n *input) (*Change, error) {
	acl, err := n.parseACL()
	if err != nil {
		return nil, err
	}
	return &Change{Path: join(root, n.Path), Create: true, After: n.data(), Access: n.ACL, acl: acl, node: n}, nil
}

func compare(ctx context.Context, zk *client.Client, root string, n *input) (*Change, error) {
	before, stat, err := zk.Get(ctx, join(root, n.Path))
	return compareData(root, n, &client.Result{Data: before, Stat: stat, Err: err})
}

// compareData returns the change that an exported node needs, given the result of reading its znode. It returns nil if
// no change is needed.
func compareData(root string, n *input, read *client.Result) (*Change, error) {
	if errors.Is(read.Err, client.ErrNoNode) {
		return newCreate(root, n)
	}
	before, after := read.Data, n.data()
	switch {
	case read.Err != nil || sameData(before, after):
		return nil, read.Err
	case before == nil && len(after) == 0: // exports of versions up to 0.4.0 have empty data in place of none
		return nil, nil
	// Empty data and no data count as equal for the top znode, because that is often the root, or was created only to
	// receive the import.
	case n.Path == "/" && len(before) == 0 && len(after) == 0:
		return nil, nil
	}
	return &Change{Path: join(root, n.Path), Before: before, After: after, Version: read.Stat.Version, node: n}, nil
}

// sameData compares data. Unlike bytes.Equal, it distinguishes nil from empty data.
func sameData(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

// AddTo adds the change to a transaction, which fails if the node has changed since it was compared. If an [Import] has
// opened a second session, that session sends the whole transaction.
func (c *Change) AddTo(o *client.Ops) {
	if c.session != nil {
		o.SendWith(c.session)
	}
	if c.Create {
		o.Create(c.Path, c.After, client.CreateOptions{ACL: c.acl})
	} else {
		o.Set(c.Path, c.After, c.Version)
	}
}

// createdUnreadable reports whether a failed read proves that a create whose reply was lost has taken effect. Only a
// node that exists can be unreadable.
func (c *Change) createdUnreadable(readErr error) bool {
	return c.Create && errors.Is(readErr, client.ErrNoAuth)
}

// tookEffect reports whether the tree shows a change whose reply was lost.
func (c *Change) tookEffect(ctx context.Context, zk *client.Client) bool {
	data, _, err := zk.Get(ctx, c.Path)
	if err != nil {
		return c.createdUnreadable(err)
	}
	return sameData(data, c.After)
}

// Apply makes the changes of a batch in one transaction, and returns how many it has made. The transaction can fail,
// for example because the server hangs up on a request that is too long. Apply then makes the changes one by one, up to
// the first one that fails.
func Apply(ctx context.Context, zk *client.Client, changes []*Change) (int, error) {
	var ops client.Ops
	for _, c := range changes {
		c.AddTo(&ops)
	}
	_, err := zk.Multi(ctx, &ops)
	if err == nil {
		return len(changes), nil
	}
	if len(changes) == 1 || ctx.Err() != nil {
		return 0, changes[0].node.wrapError(err)
	}
	connectionLost := errors.Is(err, client.ErrConnectionLoss)
	for i, c := range changes {
		_, err = Apply(ctx, zk, changes[i:i+1])
		conflicts := errors.Is(err, client.ErrNodeExists) || errors.Is(err, client.ErrBadVersion)
		if connectionLost && conflicts && c.tookEffect(ctx, zk) {
			continue
		}
		if err != nil {
			return i, err
		}
	}
	return len(changes), nil
}
