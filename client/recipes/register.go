package recipes

import (
	"context"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Register keeps an ephemeral znode with this data at path, so that other programs can find a service. It creates the
// znode again after a deletion and, with client.Options.RenewSession, after an expiry.
//
// While another session owns path, such as that of the program's previous run, Register waits. If a persistent znode is
// there, it returns ErrTaken. Normally it runs until ctx or the client ends. It then deletes its znode, and returns the
// reason for the end.
func Register(ctx context.Context, c *client.Client, path string, data []byte) error {
	if wire.CheckPath(path) != wire.OK || path == "/" {
		return &client.OpError{Op: "register", Path: path, Err: client.ErrBadArguments}
	}
	return retryInNewSession(ctx, c, func(ctx context.Context) error {
		defer func() {
			cleanUp(ctx, c, func(ctx context.Context) error { return removeOwn(ctx, c, path) }).awaitBriefly()
		}()
		for {
			own := createRequest{dir: wire.Parent(path), names: []string{wire.Base(path)}, data: string(data)}
			if err := own.createUnique(ctx, c); err != nil {
				return err
			}
			stat, exists, changed, err := existsW(ctx, c, path)
			switch {
			case err != nil:
				return err
			case !exists:
				changed.stop()
				continue
			case stat.EphemeralOwner == 0:
				changed.stop()
				return fmt.Errorf("register %s: %w: the znode is not ephemeral; delete it, or use another path", path, ErrTaken)
			}
			if _, err := changed.await(ctx); err != nil {
				return err
			}
		}
	})
}

// removeOwn deletes an ephemeral znode if it belongs to this session.
func removeOwn(ctx context.Context, c *client.Client, path string) error {
	for {
		if err := syncPath(ctx, c, path); err != nil {
			return err
		}
		_, stat, err := read(ctx, c, path)
		if err == nil && stat.EphemeralOwner != 0 && stat.EphemeralOwner == c.SessionID() {
			// After a lost reply, the loop checks the owner again, because another session may have taken the path.
			err = c.Delete(ctx, path, stat.Version)
		}
		switch {
		case errors.Is(err, client.ErrNoNode):
			return nil
		case !isConnectionError(err) && !errors.Is(err, client.ErrBadVersion):
			return err
		}
	}
}
