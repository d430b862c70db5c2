package recipes

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
)

// LockOptions are the options of Lock, RWLock, Semaphore and Election. The zero value
// is valid.
type LockOptions struct {
	// Identifier is what other participants see of this one, as in kazoo.
	Identifier string
	// Waiting is called with the number of participants ahead in the queue, when the
	// wait begins and when the number has changed. The number is checked every second
	// near the front, and less often further back.
	Waiting func(ahead int)
	// Curator has no effect: locks and elections always exclude those of Curator.
	Curator bool
}

// Lock is a fair mutual exclusion lock: participants acquire it in the order in which
// their znodes were created. It waits for the holders of kazoo's, Curator's and
// go-zookeeper's locks at the same path, and for those of a Semaphore. kazoo's and
// go-zookeeper's Lock and Curator's InterProcessMutex wait for it, because a participant
// has a znode with the name that each of them knows. It refuses the path of a semaphore of Curator.
// Any other ephemeral, sequential child counts as a writer, but its library may not wait in turn.
//
// Guarantees: while a participant's znode exists and is first in the queue, no other
// participant holds the lock. Release deletes the znode, and so does the end of the
// session. Every new owner has a higher fencing token. A release wakes one participant.
//
// The lock is not reentrant: every Acquire joins the end of the queue.
type Lock struct {
	c         *client.Client
	path      string
	infixes   []string // one for each znode of a participant; all but the first are for Curator
	blockedBy []string // the infixes of the znodes that a participant waits for
	options   LockOptions
}

// NewLock returns the lock at path.
func NewLock(c *client.Client, path string, o LockOptions) *Lock {
	return newLock(c, path, o, allInfixes, infixLock, infixCuratorLock)
}

func newLock(c *client.Client, path string, o LockOptions, blockedBy []string, infixes ...string) *Lock {
	return &Lock{c, path, infixes, blockedBy, o}
}

// Acquire waits for the lock until ctx ends. Once it is acquired, the lock does not depend on ctx.
func (l *Lock) Acquire(ctx context.Context) (*Held, error) {
	return l.acquire(ctx, (*contender).waitForTurn)
}

// Do acquires the lock, calls the function 'work', and releases the lock when that returns. The function's context is
// canceled when the lock is lost; context.Cause says why. It is also pinned to the lock's session (Client.PinSession).
// FencedMulti and Update write with it only while the lock is held.
//
// The argument 'token' is the fencing token. Do returns the function's error, or why it could not acquire the lock. If
// the lock was lost before the function returned, the error also wraps Held.Err, even if the function returned nil. If
// the function was stopped through ctx, Do returns its error unwrapped.
//
// As its last step, the function may delete the lock's path, or a subtree that contains it, through the lock's client.
// That ends the lock, but if the function then returns nil, so does Do. Wrap the function's context in
// context.WithoutCancel for the deletion, because the loss of the lock can cancel that context before the reply
// arrives.
func (l *Lock) Do(ctx context.Context, work func(ctx context.Context, token int64) error) error {
	return l.whileHeld(ctx, func(working context.Context, held *Held) error {
		cleanedUp, stop := l.watchCleanup(held)
		defer stop()
		err := work(working, held.Token())
		if err == nil && errors.Is(held.Err(), ErrLost) && cleanedUp() {
			return nil
		}
		if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
			// Do not report a loss here. A program that is shutting down may have closed its client, which also ends
			// the lock.
			return err
		}
		return l.withLoss(err, held.Err())
	})
}

// watchCleanup detects whether the holder deletes the lock's own path. The returned function cleanedUp reports whether
// the lock's client was asked to delete both the path and the holder's znode. The request for the holder's znode counts
// only if the lock was still held at that time.
func (l *Lock) watchCleanup(held *Held) (cleanedUp func() bool, stop func()) {
	var holderDeleted, pathDeleted atomic.Bool
	stopHolder := l.c.BeforeDelete(held.Path(), func() {
		select {
		case <-held.Lost():
		default:
			holderDeleted.Store(true)
		}
	})
	stopPath := l.c.BeforeDelete(l.path, func() { pathDeleted.Store(true) })
	cleanedUp = func() bool { return holderDeleted.Load() && pathDeleted.Load() }
	return cleanedUp, func() {
		stopHolder()
		stopPath()
	}
}

// whileHeld acquires the lock, calls the function 'work' with the context that Do describes, and releases the lock.
func (l *Lock) whileHeld(ctx context.Context, work func(context.Context, *Held) error) error {
	held, err := l.Acquire(ctx)
	if err != nil {
		return err
	}
	defer func() { held.release().awaitBriefly() }()
	working, end := held.Context(ctx)
	defer end()
	return work(working, held)
}

// withLoss combines the result of the work with the reason why the lock was lost, if it was lost.
func (l *Lock) withLoss(result, loss error) error {
	switch {
	case loss == nil || errors.Is(result, loss):
		return result
	case result == nil:
		return fmt.Errorf("%s was lost during the work: %w", l.path, errortext.InWords(loss))
	}
	return fmt.Errorf("%s was lost during the work: %w: %w", l.path, errortext.InWords(loss), result)
}

// TryAcquire acquires the lock if it is free and no participant waits for it.
// Otherwise it returns ErrTaken.
func (l *Lock) TryAcquire(ctx context.Context) (*Held, error) {
	return l.acquire(ctx, (*contender).failIfBlocked)
}

func (l *Lock) acquire(ctx context.Context, wait func(*contender, context.Context) error) (held *Held, err error) {
	err = retryInNewSession(ctx, l.c, func(ctx context.Context) (err error) {
		held, err = (&contender{Lock: l, id: newID()}).contend(ctx, wait)
		return err
	})
	return held, err
}

// Contenders returns the identifiers of the holder and of all waiting participants, in
// queue order. The holders of a Semaphore at the same path are among them.
func (l *Lock) Contenders(ctx context.Context) ([]string, error) {
	names, err := children(ctx, l.c, l.path)
	if err != nil {
		return nil, err
	}
	all, err := participants(ctx, l.c, l.path, names)
	if err != nil {
		return nil, err
	}
	return readAllData(ctx, l.c, l.path, namesOf(all))
}

// RWLock is a fair reader/writer lock: many readers or one writer can hold it. A writer
// waits for everyone ahead in the queue, a reader only for the writers ahead. The two
// sides are compatible with kazoo's ReadLock and WriteLock and with Curator's
// InterProcessReadWriteLock, and give Lock's guarantees.
type RWLock struct{ read, write *Lock }

// NewRWLock returns the lock at path.
func NewRWLock(c *client.Client, path string, o LockOptions) *RWLock {
	return &RWLock{
		read:  newLock(c, path, o, writerInfixes, infixRead, infixCuratorRead),
		write: newLock(c, path, o, allInfixes, infixLock, infixCuratorLock, infixCuratorWrite),
	}
}

// Read returns the readers' side.
func (l *RWLock) Read() *Lock { return l.read }

// Write returns the writers' side.
func (l *RWLock) Write() *Lock { return l.write }
