package recipes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// ErrLeases means that the participants do not agree on the number of leases.
var ErrLeases = errors.New("the semaphore has a different number of leases")

// queueSuffix turns the path of a semaphore into that of its queue.
const queueSuffix = "-" + infixLock

// leaseCountRetention is how long a new semaphore keeps its number of leases even if it is unused. That lets short jobs
// notice that they disagree on the number, although they never overlap.
var leaseCountRetention = time.Minute

// Semaphore lets a limited number of participants in at a time, in the order in which they
// arrived. It is compatible with kazoo's Semaphore: the leases are znodes below path, and
// the queue is a Lock at path+"-__lock__". The data of path is the number of leases; the
// first participant writes it, and the others check it while the semaphore is in use.
//
// Guarantees: there are never more leases than that number. Release ends a lease, and so
// does the end of the session. The holders of leases and those of a Lock, RWLock or Election at
// the same path exclude each other. Other znodes below path do not count as leases.
type Semaphore struct {
	c      *client.Client
	path   string
	leases int
	o      LockOptions
}

// NewSemaphore returns the semaphore at path with that many leases.
func NewSemaphore(c *client.Client, path string, leases int, o LockOptions) *Semaphore {
	return &Semaphore{c, path, leases, o}
}

// Acquire waits for a lease until ctx ends.
func (s *Semaphore) Acquire(ctx context.Context) (*Held, error) {
	return s.acquire(ctx, false)
}

// TryAcquire acquires a lease if enough leases are free for this participant and for all participants ahead of it in
// the queue. Otherwise it returns ErrTaken. It does not wait for a holder to release a lease. It waits only while the
// participants ahead take their free leases, and for one session timeout at most.
func (s *Semaphore) TryAcquire(ctx context.Context) (*Held, error) {
	return s.acquire(ctx, true)
}

func (s *Semaphore) acquire(ctx context.Context, try bool) (held *Held, err error) {
	o := s.o
	// Add one to the position, because even the head of the queue waits for one holder to release a lease.
	if o.Waiting != nil {
		o.Waiting = func(ahead int) { s.o.Waiting(ahead + 1) }
	}
	wait := (*contender).waitForTurn
	if try {
		wait = func(waiter *contender, ctx context.Context) error { return s.waitWhileFree(ctx, waiter) }
	}
	err = retryInNewSession(ctx, s.c, func(ctx context.Context) error {
		if err := s.checkLeaseCount(ctx); err != nil {
			return err
		}
		waiter := &contender{Lock: newLock(s.c, s.path+queueSuffix, o, allInfixes, infixLock), id: newID()}
		defer func() { cleanUp(ctx, s.c, waiter.leave).awaitBriefly() }()
		err := waiter.enter(ctx)
		if err == nil {
			err = wait(waiter, ctx)
		}
		if err == nil {
			err = s.awaitFree(ctx, try)
		}
		if err == nil {
			held, err = s.take(ctx, waiter, try)
		}
		return err
	})
	return held, err
}

// checkLeaseCount checks the number of leases that another participant wrote, or writes it if the znode exists without one.
func (s *Semaphore) checkLeaseCount(ctx context.Context) error {
	for {
		data, stat, err := read(ctx, s.c, s.path)
		if errors.Is(err, client.ErrNoNode) {
			return nil
		}
		if err != nil {
			return err
		}
		if strings.TrimSpace(string(data)) != "" {
			if n, ok := parseLeaseCount(data); ok && n != s.leases { // ignore data that is not a number, as kazoo does
				if s.deleteIfUnused(ctx, stat) {
					continue
				}
				return fmt.Errorf("%w: %s has %d, this participant wants %d; "+
					"use the same number everywhere, or delete %s first", ErrLeases, s.path, n, s.leases, s.path)
			}
			return nil
		}
		if err := unlessOutdated(setIfUnchanged(ctx, s.c, s.path, s.encodedLeaseCount(), stat)); err != nil {
			return err
		}
	}
}

// deleteIfUnused deletes the semaphore's znode if it is old and idle, and reports whether it did.
func (s *Semaphore) deleteIfUnused(ctx context.Context, stat client.Stat) bool {
	// The server of package clienttest has no clock, so the znode's age is unknown.
	if stat.Ctime == 0 {
		return false
	}
	if time.Since(time.UnixMilli(stat.Ctime)) < leaseCountRetention {
		return false
	}
	return deleteIfIdle(ctx, s.c, s.path)
}

func (s *Semaphore) encodedLeaseCount() []byte { return strconv.AppendInt(nil, int64(s.leases), 10) }

// waitWhileFree waits until the participant is at the head of the queue, and returns ErrTaken as soon as no lease would be
// left by then.
func (s *Semaphore) waitWhileFree(ctx context.Context, waiter *contender) error {
	for began := time.Now(); time.Since(began) < s.c.SessionTimeout(); {
		ahead, err := waiter.blockers(ctx)
		if err != nil || len(ahead) == 0 {
			return err
		}
		if err := s.checkLeaseAvailable(ctx, ahead); err != nil {
			return err
		}
		// Wait only briefly, and then check again. The head of the queue may have begun to wait for a lock at the same
		// path, and then stays in the queue for long.
		briefly, cancel := context.WithTimeout(ctx, time.Second)
		err = untilGone(briefly, s.c, zpath.Child(waiter.path, ahead[len(ahead)-1].name))
		timedOut := briefly.Err() != nil && ctx.Err() == nil
		cancel()
		if err != nil && !timedOut {
			return err
		}
	}
	return ErrTaken
}

// checkLeaseAvailable returns ErrTaken unless a lease is left after all participants ahead in the queue have taken one.
// Some of those participants may hold their lease already, and count only once.
func (s *Semaphore) checkLeaseAvailable(ctx context.Context, ahead []member) error {
	all, err := s.participants(ctx)
	if err != nil {
		return err
	}
	needed, locked := countLeases(all)
	for _, waiter := range ahead {
		if !slices.ContainsFunc(all, func(m member) bool { return strings.HasPrefix(m.name, waiter.id) }) {
			needed++
		}
	}
	if locked || needed >= s.leases {
		return ErrTaken
	}
	return nil
}

func (s *Semaphore) participants(ctx context.Context) ([]member, error) {
	names, err := children(ctx, s.c, s.path)
	if err != nil {
		return nil, err
	}
	return participants(ctx, s.c, s.path, names)
}

// awaitFree waits for a free lease. Only the head of the queue gets here. The previous
// head created its lease before it left the queue, so this one sees all leases.
func (s *Semaphore) awaitFree(ctx context.Context, try bool) error {
	// Check the number of leases again, because the previous head may have created the semaphore in the meantime.
	if err := s.checkLeaseCount(ctx); err != nil {
		return err
	}
	for {
		names, changed, err := childrenW(ctx, s.c, s.path)
		if err != nil {
			return err
		}
		free, err := s.hasFree(ctx, names)
		if err == nil && !free && try {
			err = ErrTaken
		}
		if err != nil || free {
			changed.stop()
			return err
		}
		if s.o.Waiting != nil {
			s.o.Waiting(1)
		}
		if _, err := changed.await(ctx); err != nil {
			return err
		}
	}
}

// hasFree reports whether the children of the semaphore's path leave a lease free.
func (s *Semaphore) hasFree(ctx context.Context, names []string) (bool, error) {
	if slices.Contains(names, curatorLeases) || slices.Contains(names, curatorLocks) {
		return false, curatorSemaphoreError(s.path)
	}
	kazooLeases, err := ephemeralIDs(ctx, s.c, s.path, names)
	return len(kazooLeases)+len(queueOf(names, infixLease)) < s.leases, err
}

// take creates a lease, provided that the participant is still the head of the semaphore's queue. If participants of a
// lock at the same path are ahead of the lease, it waits for them, or returns ErrTaken if 'try' is set.
func (s *Semaphore) take(ctx context.Context, head *contender, try bool) (held *Held, err error) {
	lease := &contender{
		Lock:    &Lock{c: s.c, path: s.path, infixes: []string{infixLease}, blockedBy: allInfixes, options: s.o},
		id:      head.id,
		head:    zpath.Child(head.path, head.names[0]),
		dirData: s.encodedLeaseCount(),
	}
	if try {
		return lease.contend(ctx, (*contender).failIfBlocked)
	}
	return lease.contend(ctx, (*contender).waitForTurn)
}

// Holders returns the identifiers of all participants that have a lease, in no particular
// order.
func (s *Semaphore) Holders(ctx context.Context) ([]string, error) {
	all, err := s.participants(ctx)
	if err != nil {
		return nil, err
	}
	leases, _ := countLeases(all)
	return readAllData(ctx, s.c, s.path, namesOf(all[:leases]))
}
