package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// parentAttemptsMax bounds how often the client creates parents that another client deletes again.
const parentAttemptsMax = 10

var errNeedsStepwise = fmt.Errorf("%w; set Options.StepwiseParents to create the parents one by one", ErrUnsupported)

// EnsurePath creates a znode and its parents, as far as they are missing, with one request for each. They are
// persistent, and have no data and the client's default ACL. It works with any server. It creates a missing chroot,
// but not the parents of that.
func (c *Client) EnsurePath(ctx context.Context, path string) error {
	_, _, err := c.createStepwise(ctx, path, nil, CreateOptions{})
	if errors.Is(err, ErrNodeExists) {
		return nil
	}
	return err
}

// createStepwise creates a znode and its missing parents. It tries the znode first, because ZooKeeper checks the
// permission to create a parent even if that exists.
func (c *Client) createStepwise(ctx context.Context, path string, data []byte, o CreateOptions) (string, Stat, error) {
	o.Parents = false
	for attempt := 1; ; attempt++ {
		created, stat, err := c.Create2(ctx, path, data, o)
		if !errors.Is(err, ErrNoNode) || path == "/" || attempt == parentAttemptsMax {
			return created, stat, err
		}
		parent := path[:max(1, strings.LastIndexByte(path, '/'))]
		if err := c.EnsurePath(ctx, parent); err != nil {
			return "", Stat{}, err
		}
	}
}
