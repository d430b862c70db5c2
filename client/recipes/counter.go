package recipes

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/zabkeeper/zabkeeper/client"
)

// ErrNotANumber means that a counter's znode contains something else.
var ErrNotANumber = errors.New("not a number")

// Counter is a shared integer, stored in decimal. It is compatible with kazoo's Counter
// with its default value of 0.
//
// Guarantees: every Add counts exactly once, even if replies are lost. If all deltas are
// positive, no two Adds return the same value. An Add that fails has not counted, unless
// its error is ErrUnknown.
type Counter struct {
	c    *client.Client
	path string
}

// NewCounter returns the counter at path.
func NewCounter(c *client.Client, path string) *Counter { return &Counter{c, path} }

// Value returns the number. It may lag behind, because any server can answer.
func (n *Counter) Value(ctx context.Context) (int64, error) {
	value, _, err := n.value(ctx)
	if errors.Is(err, client.ErrNoNode) {
		return 0, nil
	}
	return value, err
}

// Add adds delta, which may be negative, and returns the sum.
func (n *Counter) Add(ctx context.Context, delta int64) (sum int64, err error) {
	err = writeOnce(ctx, n.c, func(ctx context.Context) error {
		sum, err = n.add(ctx, delta)
		return err
	})
	return sum, err
}

func (n *Counter) add(ctx context.Context, delta int64) (int64, error) {
	write := newOnce(n.c, n.path)
	for {
		var value int64
		var version int32
		err := withPath(ctx, n.c, n.path, func() (err error) {
			value, version, err = n.value(ctx)
			return err
		})
		if err != nil {
			return 0, err
		}
		sum := value + delta
		err = write.do(ctx, func(ops *client.Ops) { ops.Set(n.path, strconv.AppendInt(nil, sum, 10), version) })
		if err == nil {
			return sum, nil
		}
		if !errors.Is(err, client.ErrBadVersion) && !errors.Is(err, client.ErrNoNode) {
			return 0, err
		}
		if err := syncPath(ctx, n.c, n.path); err != nil { // another client changed the counter first
			return 0, err
		}
	}
}

func (n *Counter) value(ctx context.Context) (value int64, version int32, err error) {
	data, stat, err := read(ctx, n.c, n.path)
	if err != nil || len(data) == 0 {
		return 0, stat.Version, err
	}
	if value, err = strconv.ParseInt(string(data), 10, 64); err != nil {
		return 0, 0, fmt.Errorf("counter %s: %w: %.40q", n.path, ErrNotANumber, data)
	}
	return value, stat.Version, nil
}
