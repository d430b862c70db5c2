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
)

// ErrLeases means that the participants do not agree on the number of leases.
var ErrLeases = errors.New("the semaphore has a different number of leases")

// numberKept is how long a new semaphore keeps its number of leases although nobody uses it, so that short jobs notice if they disagree.
var numberKept = time.Minute

// Semaphore lets a limited number of participants in at a time, in the order in which they
// arrived. It is compatible with kazoo's Semaphore: the leases are znodes below path, and
// the queue is a Lock at path+"-__lock__". The data of path is the number of leases; the
// first participant writes it, and the others check it while the semaphore is in use.
//
// Guarantees: there are never more leases than that number. Release ends a lease, and so
// does the end of the session.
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

// TryAcquire acquires a lease if one is free and no participant waits for it. Otherwise it
// returns ErrTaken.
func (s *Semaphore) TryAcquire(ctx context.Context) (*Held, error) {
	return s.acquire(ctx, true)
}

func (s *Semaphore) acquire(ctx context.Context, try bool) (held *Held, err error) {
	o := s.o
	o.Curator = false
	if o.Waiting != nil { // the head of the queue waits for a lease
		o.Waiting = func(ahead int) { s.o.Waiting(ahead + 1) }
	}
	wait := (*contender).waitForTurn
	if try {
		wait = (*contender).first
	}
	err = inSessions(ctx, s.c, func(ctx context.Context) error {
		if err := s.agree(ctx); err != nil {
			return err
		}
		q := &contender{Lock: NewLock(s.c, s.path+"-"+markLock, o), id: newID()}
		defer func() { cleanUp(ctx, s.c, q.leave).linger() }()
		err := q.enter(ctx)
		if err == nil {
			err = wait(q, ctx)
		}
		if err == nil {
			err = s.awaitFree(ctx, try)
		}
		if err == nil {
			held, err = s.take(ctx, child(q.path, q.name))
		}
		return err
	})
	return held, err
}

// agree checks the number of leases that another participant wrote, or writes it if the znode exists without one.
func (s *Semaphore) agree(ctx context.Context) error {
	for {
		data, stat, err := read(ctx, s.c, s.path)
		if errors.Is(err, client.ErrNoNode) {
			return nil
		}
		if err != nil {
			return err
		}
		if text := strings.TrimSpace(string(data)); text != "" {
			n, err := strconv.Atoi(text)
			if err == nil && n != s.leases { // ignore data that is not a number, as kazoo does
				if s.giveUpNumber(ctx, stat) {
					continue
				}
				return fmt.Errorf("%w: %s has %d, this participant wants %d; "+
					"use the same number everywhere, or delete %s first", ErrLeases, s.path, n, s.leases, s.path)
			}
			return nil
		}
		_, err = s.c.Set(ctx, s.path, s.number(), stat.Version)
		if err != nil && !errors.Is(err, client.ErrBadVersion) && !cutOff(err) && !errors.Is(err, client.ErrNoNode) {
			return err
		}
	}
}

// giveUpNumber deletes the semaphore's znode if it is old and idle, and reports whether it did.
func (s *Semaphore) giveUpNumber(ctx context.Context, stat client.Stat) bool {
	if stat.Ctime == 0 { // a server for tests has no clock
		return false
	}
	if time.Since(time.UnixMilli(stat.Ctime)) < numberKept {
		return false
	}
	return deleteIfIdle(ctx, s.c, s.path)
}

func (s *Semaphore) number() []byte { return strconv.AppendInt(nil, int64(s.leases), 10) }

// awaitFree waits for a free lease. Only the head of the queue gets here. The previous
// head created its lease before it left the queue, so this one sees all leases.
func (s *Semaphore) awaitFree(ctx context.Context, try bool) error {
	if err := s.agree(ctx); err != nil { // again: the previous head may have created the semaphore
		return err
	}
	for {
		names, changed, err := childrenW(ctx, s.c, s.path)
		switch {
		case err != nil:
			return err
		case slices.Contains(names, "leases") || slices.Contains(names, "locks"):
			changed.stop()
			return fmt.Errorf("%s is a semaphore of Curator, which counts its leases differently; use another path", s.path)
		case len(names) < s.leases:
			changed.stop()
			return nil
		case try:
			changed.stop()
			return ErrTaken
		}
		if s.o.Waiting != nil {
			s.o.Waiting(1)
		}
		if _, err := changed.await(ctx); err != nil {
			return err
		}
	}
}

// take creates a lease, provided that the participant's znode at the head of the queue still exists.
func (s *Semaphore) take(ctx context.Context, head string) (held *Held, err error) {
	id := newID()
	lease := create{dir: s.path, names: []string{id}, data: s.o.Identifier, dirData: s.number(), guard: head}
	leave := func(ctx context.Context) error {
		defer tidy(ctx, s.c, lease.grown)
		return remove(ctx, s.c, child(s.path, id))
	}
	err = lease.enroll(ctx, s.c)
	if err == nil {
		held, err = hold(ctx, s.c, child(s.path, id), leave)
	}
	if err != nil {
		cleanUp(ctx, s.c, leave).linger()
	}
	return held, err
}

// Holders returns the identifiers of all participants that have a lease, in no particular
// order.
func (s *Semaphore) Holders(ctx context.Context) ([]string, error) {
	names, err := children(ctx, s.c, s.path)
	if err != nil {
		return nil, err
	}
	return describeAll(ctx, s.c, s.path, names)
}
