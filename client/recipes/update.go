package recipes

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Update reads the znode at path, passes its data to the function 'change', and writes what that returns, unless another client has
// written or replaced the znode in between. Then it pauses for up to half a second and begins again, so the function may be called
// several times. If the znode does not exist, the function gets nil, and Update creates the znode and its parents. If the function fails,
// Update writes nothing, and returns that error.
//
// With the context of a lock, the write is fenced as by FencedMulti, and fails with ErrLost.
//
// Guarantees: the change is written exactly once, even if replies are lost. An Update that fails has written nothing, unless its error
// is ErrUnknown. With ZooKeeper's servers, it can overwrite a znode that was deleted and created again during its last round trip.
func Update(ctx context.Context, c *client.Client, path string, change func(data []byte) ([]byte, error)) error {
	f, err := fenceOf(ctx, c)
	if err != nil {
		return err
	}
	var failure error // kept apart, because it says nothing about this client's session or locks
	err = writeOnce(ctx, c, func(ctx context.Context) error {
		return update(ctx, c, path, f, func(data []byte) ([]byte, error) {
			if data, failure = change(data); failure != nil {
				return nil, errBreak
			}
			return data, nil
		})
	})
	return cmp.Or(failure, f.explain(err))
}

func update(ctx context.Context, c *client.Client, path string, f fence, change func([]byte) ([]byte, error)) error {
	write := newOnce(c, path, client.PermWrite)
	var losses backoff
	for {
		began := time.Now()
		data, stat, err := read(ctx, c, path)
		missing := errors.Is(err, client.ErrNoNode)
		if err != nil && !missing {
			return err
		}
		if data, err = change(data); err != nil {
			return err
		}
		if missing {
			if err := ensurePath(ctx, c, wire.Parent(path)); err != nil {
				return err
			}
			err = write.do(ctx, f.check(new(client.Ops)).Create(path, data, client.CreateOptions{}))
		} else {
			err = unlessReplaced(path, stat.Czxid, func(guard *client.Ops) error {
				if guard.Len() == 0 { // the change may have taken long
					if err := checkCzxid(ctx, c, path, stat.Czxid); err != nil {
						return err
					}
				}
				return write.do(ctx, f.check(new(client.Ops)).Append(guard).Set(path, data, stat.Version))
			})
		}
		if err = f.explain(err); !isOutdated(err) || errors.Is(err, ErrUnknown) {
			return err
		}
		losses.lengthen(began)
		if err := losses.pause(ctx); err != nil {
			return err
		}
		if err := syncPath(ctx, c, path); err != nil { // this server may not have the other client's write yet
			return err
		}
	}
}

// checkCzxid does by a read what Ops.CheckCzxid does in a transaction.
func checkCzxid(ctx context.Context, c *client.Client, path string, czxid int64) error {
	if err := syncPath(ctx, c, path); err != nil {
		return err
	}
	_, stat, err := read(ctx, c, path)
	if err == nil && stat.Czxid != czxid {
		return client.ErrNodeReplaced
	}
	return err
}
