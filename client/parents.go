package client

import (
	"context"
	"errors"
	"strings"
)

// EnsurePath creates a znode and its parents, as far as they are missing, with one request for each. They are
// persistent, and have no data and the client's default ACL. It works with any server. It creates a missing chroot,
// but not the parents of that. If another client deletes a parent meanwhile, it tries again until ctx ends.
// A path that exists needs no permission.
func (c *Client) EnsurePath(ctx context.Context, path string) error {
	_, _, err := c.createStepwise(ctx, path, nil, CreateOptions{})
	if errors.Is(err, ErrNodeExists) {
		return nil
	}
	if !precedesExistence(err) {
		return err
	}
	_, exists, checkErr := c.Exists(ctx, path)
	if exists || errors.Is(checkErr, ErrNoAuth) { // only a znode that exists can be unreadable
		return nil
	}
	return err
}

// precedesExistence reports whether servers refuse a create with err before they look for the znode.
func precedesExistence(err error) bool {
	return errors.Is(err, ErrNoAuth) || errors.Is(err, ErrInvalidACL) || errors.Is(err, ErrNotReadOnly)
}

// createStepwise creates a znode and its missing parents. It tries the znode first, because ZooKeeper checks the
// permission to create a parent even if that exists.
func (c *Client) createStepwise(ctx context.Context, path string, data []byte, o CreateOptions) (string, Stat, error) {
	o.Parents = false
	for {
		created, stat, err := c.Create2(ctx, path, data, o)
		if !errors.Is(err, ErrNoNode) || path == "/" {
			return created, stat, err
		}
		parent := path[:max(1, strings.LastIndexByte(path, '/'))]
		if err := c.EnsurePath(ctx, parent); err != nil {
			return "", Stat{}, err
		}
	}
}
