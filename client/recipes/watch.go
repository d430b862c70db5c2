package recipes

import (
	"context"
	"errors"

	"github.com/zabkeeper/zabkeeper/client"
)

// watch is a one-shot watch. Every watch must be awaited or stopped, or it takes memory until the znode changes.
type watch struct {
	c      *client.Client
	path   string
	events <-chan client.Event
}

func (w watch) stop() { w.c.StopWatch(w.path, w.events) }

// await waits for the event. It returns an error if the session or ctx ends first.
func (w watch) await(ctx context.Context) (client.Event, error) {
	select {
	case e := <-w.events:
		return e, e.Err
	case <-ctx.Done():
		w.stop()
		return client.Event{}, ctx.Err()
	}
}

// getW returns a znode's data, and watches for its next change.
func getW(ctx context.Context, c *client.Client, path string) (data []byte, stat client.Stat, w watch, err error) {
	w = watch{c: c, path: path}
	err = retryWhileUnknown(func() (err error) {
		data, stat, w.events, err = c.GetW(ctx, path)
		return err
	})
	return data, stat, w, err
}

// existsW watches for the next change of a znode, including its creation.
func existsW(ctx context.Context, c *client.Client, path string) (stat client.Stat, exists bool, w watch, err error) {
	w = watch{c: c, path: path}
	err = retryWhileUnknown(func() (err error) {
		stat, exists, w.events, err = c.ExistsW(ctx, path)
		return err
	})
	return stat, exists, w, err
}

// orCreation calls the function 'read', which sets a watch on path. If path does not exist, orCreation watches for its
// creation instead.
func orCreation(ctx context.Context, c *client.Client, path string, read func() (watch, error)) (w watch, exists bool, err error) {
	for {
		if w, err = read(); !errors.Is(err, client.ErrNoNode) {
			return w, err == nil, err
		}
		if _, exists, w, err = existsW(ctx, c, path); err != nil || !exists {
			return w, false, err
		}
		w.stop() // created in the meantime: read it
	}
}

// childrenW returns the names of path's children, none if path does not exist, and watches for the next change of the list.
func childrenW(ctx context.Context, c *client.Client, path string) (names []string, w watch, err error) {
	w, _, err = orCreation(ctx, c, path, func() (watch, error) {
		w := watch{c: c, path: path}
		err := retryWhileUnknown(func() (err error) {
			names, _, w.events, err = c.ChildrenW(ctx, path)
			return err
		})
		return w, err
	})
	return names, w, err
}

func untilGone(ctx context.Context, c *client.Client, path string) error {
	for {
		_, _, changed, err := getW(ctx, c, path)
		if errors.Is(err, client.ErrNoNode) {
			return nil
		}
		if err == nil {
			_, err = changed.await(ctx)
		}
		if err != nil {
			return err
		}
	}
}
