package recipes

import (
	"context"
	"errors"

	"github.com/zabkeeper/zabkeeper/client"
)

// unlessReplaced keeps a write away from a znode that was deleted and created again, which a version cannot show. The function 'write'
// adds its operations to the guard, which fails with ErrNodeReplaced unless the znode still has this czxid. ZooKeeper has no such
// condition. There, the function is called again with an empty guard, so the czxid should have been read just before.
func unlessReplaced(path string, czxid int64, write func(guard *client.Ops) error) error {
	err := write(new(client.Ops).CheckCzxid(path, czxid, client.AnyVersion))
	if errors.Is(err, client.ErrUnsupported) && !errors.Is(err, ErrUnknown) {
		err = write(new(client.Ops))
	}
	return err
}

// setIfUnchanged writes a znode that still is as it was read.
func setIfUnchanged(ctx context.Context, c *client.Client, path string, data []byte, read client.Stat) error {
	return unlessReplaced(path, read.Czxid, func(guard *client.Ops) error {
		_, err := c.Multi(ctx, guard.Set(path, data, read.Version))
		return err
	})
}

// removeOwn deletes a znode whose name other participants use too, if the function 'isOwn' says that it is the caller's.
func removeOwn(ctx context.Context, c *client.Client, path string, isOwn func(data []byte, stat client.Stat) bool) error {
	// After a lost reply, the owner is checked again, because another participant may have taken the path.
	err := retryWhileUnknown(func() error {
		if err := c.Sync(ctx, path); err != nil {
			return err
		}
		data, stat, err := c.Get(ctx, path)
		if err != nil || !isOwn(data, stat) {
			return err
		}
		return unlessReplaced(path, stat.Czxid, func(guard *client.Ops) error {
			_, err := c.Multi(ctx, guard.Delete(path, client.AnyVersion))
			return err
		})
	})
	if isGone(err) {
		return nil
	}
	return err
}

// isGone reports whether a request has failed because its znode was deleted, even if another one has the same name now.
func isGone(err error) bool {
	return errors.Is(err, client.ErrNoNode) || errors.Is(err, client.ErrNodeReplaced)
}

// isOutdated reports whether a conditional write has failed because the znode is no longer as it was read.
func isOutdated(err error) bool {
	return isGone(err) || errors.Is(err, client.ErrNodeExists) || errors.Is(err, client.ErrBadVersion)
}
