package recipes

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
)

// LockingQueue is a priority queue with acknowledgement. Take claims an entry, which stays in the queue until its worker
// acknowledges it. It shares a queue with kazoo's LockingQueue.
//
// Order: while no workers compete, entries are delivered in the order of Queue. Otherwise the order within a priority is
// approximate. But Take never passes over a better priority that it has listed, and no entry starves within its priority.
//
// Guarantees: if Put returned nil, the entry is in the queue once, and stays there until a worker acknowledges it. An entry has
// at most one claim at a time. If the claim is released or its session ends, the entry goes to the next worker. So each entry is
// done at least once, and the work must be safe to repeat. A worker that has lost its claim cannot acknowledge.
//
// Limits: kazoo's methods consume() and release() check their claim first, and delete it in a second request. If
// another client deletes that claim in between, they can remove the claim of the next worker, and consume() also
// removes its entry. With ZooKeeper's servers, Ack and Release have the same gap. Only zabkeeper can make a deletion
// depend on who created the znode.
//
// The znodes "entries" and "taken" below the queue's path are persistent and never removed, because kazoo creates them
// only once. Put and Ack create markers below "entries-__once__". A hard quota belongs on "entries", because a claim needs
// room too.
type LockingQueue struct {
	c       *client.Client
	entries *Queue
	taken   string // has an ephemeral znode for each claim, with the name of its entry
}

// NewLockingQueue returns the queue at path.
func NewLockingQueue(c *client.Client, path string) *LockingQueue {
	return &LockingQueue{
		c:       c,
		entries: NewQueue(c, child(path, "entries")),
		taken:   child(path, "taken"),
	}
}

// Put adds an entry. The priority is between 0 and 999, and lower numbers come first. If Put fails, it has
// added nothing, unless its error is ErrUnknown.
func (q *LockingQueue) Put(ctx context.Context, data []byte, priority int) error {
	return q.entries.Put(ctx, data, priority)
}

// Len returns the number of entries, including the claimed ones.
func (q *LockingQueue) Len(ctx context.Context) (int, error) { return q.entries.Len(ctx) }

// Take claims the first entry that has no claim. If there is none, it waits until ctx ends. The claim does not depend on ctx.
// End every claim with Ack or Release.
//
// If another worker claims that entry first, Take may pass over free entries of the same priority. If there are too few
// entries for the competing workers, it also pauses before its next attempt, for half a second at most.
func (q *LockingQueue) Take(ctx context.Context) (claim *Claim, err error) {
	err = retryInNewSession(ctx, q.c, func(ctx context.Context) (err error) {
		claim, err = q.take(ctx)
		return err
	})
	return claim, err
}

func (q *LockingQueue) take(ctx context.Context) (*Claim, error) {
	var rivals contention
	for {
		began := time.Now()
		taken, err := children(ctx, q.c, q.taken)
		if err != nil {
			return nil, err
		}
		free, err := q.firstFree(ctx, taken, rivals.window())
		if err != nil {
			return nil, err
		}
		var pause time.Duration
		if len(free) == 0 {
			if err := q.awaitFreeEntry(ctx); err != nil {
				return nil, err
			}
			pause = rivals.wake()
		} else {
			if claim, err := q.claim(ctx, free[rand.N(len(free))]); !errors.Is(err, ErrTaken) {
				return claim, err
			}
			pause = rivals.lose(len(free), len(taken), time.Since(began))
		}
		if pause > 0 {
			if err := sleep(ctx, pause); err != nil {
				return nil, err
			}
		}
	}
}

// firstFree returns the first entries that are not in the sorted list 'taken'. There are at most n, and all have the
// same priority. It lists only the head of the queue, which can be very long.
func (q *LockingQueue) firstFree(ctx context.Context, taken []string, n int) (free []string, _ error) {
	// One page is enough, unless the server shortens it.
	for after := ""; ; {
		page, err := q.entries.list(ctx, after, len(taken)+n)
		if err != nil {
			return nil, err
		}
		for _, entry := range page.Children {
			after = entry.Name
			if !isFree(entry.Name, taken) {
				continue
			}
			if len(free) > 0 && priorityOf(entry.Name) != priorityOf(free[0]) {
				return free, nil
			}
			if free = append(free, entry.Name); len(free) == n {
				return free, nil
			}
		}
		if !page.More {
			return free, nil
		}
	}
}

// priorityOf returns the digits of the priority in an entry's name.
func priorityOf(name string) string {
	priority, _, _ := strings.Cut(strings.TrimPrefix(name, entryPrefix), "-")
	return priority
}

// isFree reports whether name is an entry without a claim. The list 'taken' must be sorted.
func isFree(name string, taken []string) bool {
	_, isTaken := slices.BinarySearch(taken, name)
	return isEntry(name) && !isTaken
}

// awaitFreeEntry returns when an entry may be free: one was added, or a claim has ended.
func (q *LockingQueue) awaitFreeEntry(ctx context.Context) error {
	entries, entriesChanged, err := childrenW(ctx, q.c, q.entries.path)
	if err != nil {
		return err
	}
	defer entriesChanged.stop()
	taken, takenChanged, err := childrenW(ctx, q.c, q.taken)
	if err != nil {
		return err
	}
	defer takenChanged.stop()
	if slices.ContainsFunc(entries, func(name string) bool { return isFree(name, taken) }) {
		return nil
	}
	select {
	case e := <-entriesChanged.events:
		return e.Err
	case e := <-takenChanged.events:
		return e.Err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// claim claims one entry. It returns ErrTaken if another worker was faster.
func (q *LockingQueue) claim(ctx context.Context, name string) (*Claim, error) {
	z := &claimZnode{
		c:     q.c,
		path:  child(q.taken, name),
		entry: child(q.entries.path, name),
		id:    newID(),
	}
	claim, err := z.acquire(ctx)
	if err != nil && z.mayExist {
		cleanUp(ctx, q.c, z.remove).awaitBriefly()
	}
	return claim, err
}
