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
// its error is ErrUnknown. An Add handles conflicts as Update does.
type Counter struct {
	c    *client.Client
	path string
}

// NewCounter returns the counter at path.
func NewCounter(c *client.Client, path string) *Counter { return &Counter{c, path} }

// Value returns the number. It may lag behind, because any server can answer.
func (n *Counter) Value(ctx context.Context) (int64, error) {
	data, _, err := read(ctx, n.c, n.path)
	if err != nil && !errors.Is(err, client.ErrNoNode) {
		return 0, err
	}
	return n.parse(data)
}

// Add adds delta, which may be negative, and returns the sum.
func (n *Counter) Add(ctx context.Context, delta int64) (sum int64, err error) {
	err = writeOnce(ctx, n.c, func(ctx context.Context) error {
		return update(ctx, n.c, n.path, nil, func(data []byte) ([]byte, error) {
			value, err := n.parse(data)
			sum = value + delta
			return strconv.AppendInt(nil, sum, 10), err
		})
	})
	if err != nil {
		return 0, err
	}
	return sum, nil
}

func (n *Counter) parse(data []byte) (int64, error) {
	if len(data) == 0 {
		return 0, nil
	}
	value, err := strconv.ParseInt(string(data), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("counter %s: %w: %.40q", n.path, ErrNotANumber, data)
	}
	return value, nil
}
