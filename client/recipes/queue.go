package recipes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// ErrPriority is returned for a priority outside 0 to 999.
var ErrPriority = errors.New("bad priority")

const entryPrefix = "entry-"

// Queue is a distributed priority queue. It delivers the entry with the lowest priority
// number first, and the oldest first among equals. It is compatible with kazoo's Queue.
//
// Guarantees: if Put returned nil, exactly one Take returns the entry, even if replies are
// lost. Take removes the entry before it returns it, so a program that crashes afterwards
// loses the entry; LockingQueue keeps it. A call that fails has changed nothing, unless its error is ErrUnknown.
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
	name := zpath.Child(q.path, fmt.Sprintf("%s%03d-", entryPrefix, priority))
	return writeOnce(ctx, q.c, func(ctx context.Context) error {
		return withPath(ctx, q.c, q.path, func() error {
			put := new(client.Ops).Create(name, data, client.CreateOptions{Mode: client.ModePersistentSequential})
			return newOnce(q.c, q.path, queueWriters).do(ctx, put)
		})
	})
}

// Take removes and returns the first entry. If the queue is empty, it waits until ctx ends. After it has lost entries to
// other workers, it may be up to half a second late for the next one.
func (q *Queue) Take(ctx context.Context) (data []byte, err error) {
	err = writeOnce(ctx, q.c, func(ctx context.Context) error {
		data, err = q.take(ctx)
		return err
	})
	return data, err
}

// take tries the first entry until it wins one.
func (q *Queue) take(ctx context.Context) ([]byte, error) {
	var losses backoff
	for {
		began := time.Now()
		page, err := q.list(ctx, "", 1)
		if err != nil {
			return nil, err
		}
		if len(page.Children) == 0 {
			if err := q.awaitEntry(ctx); err != nil {
				return nil, err
			}
			continue
		}
		path := zpath.Child(q.path, page.Children[0].Name)
		data, stat, err := read(ctx, q.c, path)
		if err == nil {
			// A queue that was deleted and created again gives out the same names.
			err = unlessReplaced(path, stat.Czxid, func(guard *client.Ops) error {
				return newOnce(q.c, q.path, queueWriters).do(ctx, guard.Delete(path, client.AnyVersion))
			})
			losses.lengthen(began)
		}
		if !isGone(err) {
			return data, err
		}
		if err := losses.pause(ctx); err != nil {
			return nil, err
		}
	}
}

// list returns a page of the entries that sort after the given name. They are sorted by priority, and then by number.
func (q *Queue) list(ctx context.Context, after string, limit int) (page client.Page, err error) {
	err = retryWhileUnknown(func() error {
		page, err = q.c.ListPage(ctx, q.path, client.PageOptions{Prefix: entryPrefix, After: after, Limit: limit})
		return err
	})
	if errors.Is(err, client.ErrNoNode) {
		return client.Page{}, nil
	}
	return page, err
}

// awaitEntry returns when the queue may have an entry.
func (q *Queue) awaitEntry(ctx context.Context) error {
	names, changed, err := childrenW(ctx, q.c, q.path)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(names, isEntry) {
		changed.stop()
		return nil
	}
	_, err = changed.await(ctx)
	return err
}

func isEntry(name string) bool { return strings.HasPrefix(name, entryPrefix) }

// Len returns the number of entries.
func (q *Queue) Len(ctx context.Context) (int, error) {
	names, err := children(ctx, q.c, q.path)
	return len(slices.DeleteFunc(names, func(name string) bool { return !isEntry(name) })), err
}
