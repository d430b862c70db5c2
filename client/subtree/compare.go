package subtree

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
)

// Change is a create, an update or a deletion that makes a znode match the export.
type Change struct {
	Path    string   `json:"path"`
	Create  bool     `json:"create"`
	Delete  bool     `json:"delete,omitempty"` // only with Import.Prune
	Before  []byte   `json:"before"`           // nil for a deletion
	After   []byte   `json:"after"`
	Version int32    `json:"version"`          // the node's version before the change
	Access  []string `json:"access,omitempty"` // the ACL of a node to create; empty means the open ACL
	TTLMs   int64    `json:"ttl_ms,omitempty"` // of a node to create

	acl         []client.ACL
	czxid       int64          // of a node to delete; 0 if the servers cannot check it
	hasChildren bool           // of a node to delete
	dataBytes   int            // of a node to delete
	node        *input         // nil for a deletion
	session     *client.Client // the import's second session, or nil
}

func (c *Change) isUpdate() bool { return !c.Create && !c.Delete }

// wrapError adds the change's line, or what it deletes, to err.
func (c *Change) wrapError(err error) error {
	if c.Delete {
		return fmt.Errorf("cannot delete %s: %w", c.Path, err)
	}
	if c.Create && c.node.Path == "/" && errors.Is(err, client.ErrNoNode) {
		err = fmt.Errorf("%w; create the parent of the target first, with 'zabkeeper create -p'", err)
	}
	return c.node.wrapError(err)
}

// newCreate returns the change for a missing node.
func newCreate(root string, n *input) *Change {
	c := &Change{Path: join(root, n.Path), Create: true, After: n.data(), TTLMs: n.TTLMs, node: n}
	c.takeACL()
	return c
}

// takeACL gives a create the ACL of its node.
func (c *Change) takeACL() {
	c.acl, c.Access = c.node.acl, nil
	switch {
	case c.acl == nil: // the client's default ACL must not apply, because the original was open
		c.acl = client.OpenACL()
	case !isOpen(c.acl):
		c.Access = formatACL(c.acl)
	}
}

func compare(ctx context.Context, zk *client.Client, root string, n *input) (*Change, error) {
	before, stat, err := zk.Get(ctx, join(root, n.Path))
	return compareData(root, n, &client.Result{Data: before, Stat: stat, Err: err})
}

// compareData returns the change that an exported node needs, given the result of reading its znode. It returns nil if
// no change is needed.
func compareData(root string, n *input, read *client.Result) (*Change, error) {
	if errors.Is(read.Err, client.ErrNoNode) {
		return newCreate(root, n), nil
	}
	if read.Err != nil || n.matches(read.Data) {
		return nil, read.Err
	}
	return &Change{Path: join(root, n.Path), Before: read.Data, After: n.data(), Version: read.Stat.Version, node: n}, nil
}

// sameData compares data. Unlike bytes.Equal, it distinguishes nil from empty data.
func sameData(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

// AddTo adds the change to a transaction, which fails if the node has changed since it was compared. If an [Import] has
// opened a second session, that session sends the whole transaction.
func (c *Change) AddTo(o *client.Ops) {
	if c.session != nil {
		o.SendWith(c.session)
	}
	switch {
	case c.Create && c.TTLMs != 0:
		o.Create(c.Path, c.After, client.CreateOptions{ACL: c.acl, Mode: client.ModeTTL, TTL: time.Duration(c.TTLMs) * time.Millisecond})
	case c.Create:
		o.Create(c.Path, c.After, client.CreateOptions{ACL: c.acl})
	case c.Delete:
		o.Delete(c.Path, c.Version)
	default:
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
	if c.Delete {
		return errors.Is(err, client.ErrNoNode)
	}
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
		if c.czxid != 0 { // an ephemeral node with the same version may have taken its place
			ops.CheckCzxid(c.Path, c.czxid, c.Version)
		}
		c.AddTo(&ops)
	}
	_, err := zk.Multi(ctx, &ops)
	if err == nil {
		return len(changes), nil
	}
	if len(changes) == 1 || ctx.Err() != nil {
		return 0, changes[0].wrapError(err)
	}
	connectionLost := errors.Is(err, client.ErrConnectionLoss)
	for i, c := range changes {
		_, err = Apply(ctx, zk, changes[i:i+1])
		if connectionLost && isConflict(err) && c.tookEffect(ctx, zk) {
			continue
		}
		if err != nil {
			return i, err
		}
	}
	return len(changes), nil
}

// isConflict reports whether a write has failed because a node is not as it was read.
func isConflict(err error) bool {
	conflicts := []error{client.ErrNodeExists, client.ErrNoNode, client.ErrBadVersion, client.ErrNodeReplaced, client.ErrNotEmpty}
	return slices.ContainsFunc(conflicts, func(conflict error) bool { return errors.Is(err, conflict) })
}
