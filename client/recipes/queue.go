package recipes

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
)

// ErrPriority is returned for a priority outside 0 to 999.
var ErrPriority = errors.New("bad priority")

const entryPrefix = "entry-"

// Queue is a distributed priority queue. It delivers the entry with the lowest priority
// number first, and the oldest first among equals. It is compatible with kazoo's Queue.
//
// Guarantees: if Put returned nil, exactly one Take returns the entry, even if answers are
// lost. Take removes the entry before it returns it, so a program that crashes afterwards
// loses the entry. A call that fails has changed nothing, unless its error is ErrUnknown.
type Queue struct {
	c    *client.Client
	path string
}

// NewQueue returns the queue at path.
func NewQueue(c *client.Client, path string) *Queue { return &Queue{c, path} }

// DefaultPriority is kazoo's default priority.
const DefaultPriority = 100

// Put adds an entry.
func (q *Queue) Put(ctx context.Context, data []byte, priority int) error {
	if priority < 0 || priority > 999 {
		return fmt.Errorf("%w: %d is not between 0 and 999", ErrPriority, priority)
	}
	name := child(q.path, fmt.Sprintf("%s%03d-", entryPrefix, priority))
	return writeOnce(ctx, q.c, func(ctx context.Context) error {
		return below(ctx, q.c, q.path, func() error {
			return newOnce(q.c, q.path).do(ctx, func(ops *client.Ops) {
				ops.Create(name, data, client.CreateOptions{Mode: client.ModePersistentSequential})
			})
		})
	})
}

// Take removes and returns the first entry. If the queue is empty, it waits until ctx ends.
func (q *Queue) Take(ctx context.Context) (data []byte, err error) {
	err = writeOnce(ctx, q.c, func(ctx context.Context) error {
		data, err = q.take(ctx)
		return err
	})
	return data, err
}

func (q *Queue) take(ctx context.Context) ([]byte, error) {
	for {
		names, changed, err := childrenW(ctx, q.c, q.path)
		if err != nil {
			return nil, err
		}
		for _, name := range names { // sorted: by priority, then by number
			if !strings.HasPrefix(name, entryPrefix) {
				continue
			}
			if data, err := q.takeEntry(ctx, name); !errors.Is(err, client.ErrNoNode) {
				changed.stop()
				return data, err
			}
		}
		if _, err := changed.await(ctx); err != nil {
			return nil, err
		}
	}
}

func (q *Queue) takeEntry(ctx context.Context, name string) ([]byte, error) {
	path := child(q.path, name)
	data, _, err := read(ctx, q.c, path)
	if err != nil {
		return nil, err
	}
	err = newOnce(q.c, q.path).do(ctx, func(ops *client.Ops) { ops.Delete(path, client.AnyVersion) })
	return data, err
}

// Len returns the number of entries.
func (q *Queue) Len(ctx context.Context) (int, error) {
	names, err := children(ctx, q.c, q.path)
	return len(names), err
}
