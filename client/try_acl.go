package client

import (
	"context"
	"errors"
	"path"
)

// TryACL reports whether this client could read a new znode with the given ACL, and do what 'need'
// adds to that: PermWrite, and PermCreate with PermDelete. It asks the servers, because only they
// know who is a super user, and which entries match the client. The transaction creates the znode
// and then fails on purpose, so it changes nothing. An error is that of the create.
func (c *Client) TryACL(ctx context.Context, missing string, acl []ACL, need Perms) (bool, error) {
	var ops Ops
	ops.Create(missing, nil, CreateOptions{ACL: acl})
	if need&PermWrite != 0 {
		ops.Set(missing, nil, AnyVersion)
	}
	if need&(PermCreate|PermDelete) != 0 {
		child := path.Join(missing, "child")
		ops.Create(child, nil, CreateOptions{}).Delete(child, AnyVersion)
	}
	const neverReached = 2
	ops.Check(missing, neverReached) // servers check the permission to read before the version
	results, err := c.Multi(ctx, &ops)
	switch {
	case errors.Is(err, ErrBadVersion):
		return true, nil
	case results != nil && errors.Is(err, ErrNoAuth) && !errors.Is(results[0].Err, ErrNoAuth):
		return false, nil
	}
	return false, err
}
