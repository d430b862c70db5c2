package recipes

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Claim is an entry of a LockingQueue that a worker has taken. It is a lock on that entry: Lost, Err and Context tell the
// worker if the entry may have gone to another one, and Release returns the entry to its place in the queue.
type Claim struct {
	*Held
	// Data is the entry's data.
	Data []byte

	znode *claimZnode
}

var errClaimEnded = errors.New("the claim has ended already, by Release or by an Ack that failed")

// Ack removes the entry from the queue, because its work is done. If the claim is lost, it removes nothing, and returns an error
// that wraps ErrLost and the reason.
//
// Ack always ends the claim. After an error, the entry goes to the next worker, unless the error is ErrUnknown: then the entry
// may also have been removed. After a success, further calls of Ack and Release do nothing.
//
// Ack creates a marker, from which it learns the outcome after a lost reply. If a quota or missing rights forbid the marker,
// Ack does without one. A lost reply then ends in ErrUnknown, unless the claim still exists.
func (c *Claim) Ack(ctx context.Context) error {
	err := c.acknowledge(ctx)
	c.release().awaitBriefly()
	return err
}

func (c *Claim) acknowledge(ctx context.Context) error {
	z := c.znode
	z.mu.Lock()
	defer z.mu.Unlock()
	if z.acknowledged {
		return nil
	}
	wasHeld := c.stopMonitoring() // the monitor would mistake our own deletion for a loss
	if loss := c.Err(); loss != nil {
		return &lostClaimError{z.entry, loss}
	}
	if !wasHeld {
		return fmt.Errorf("acknowledge %s: %w", z.entry, errClaimEnded)
	}
	err := z.removeWithEntry(pinnedContext{ctx, c.pin})
	z.acknowledged = err == nil
	if loss := lossIn(err); loss != nil {
		c.markLost(loss)
		return &lostClaimError{z.entry, loss}
	}
	return err
}

// lossIn returns why a claim is lost, if the error of its acknowledgement proves that, and otherwise nil.
func lossIn(err error) error {
	switch {
	case errors.Is(err, ErrUnknown):
		return nil
	case errors.Is(err, client.ErrSessionExpired):
		return client.ErrSessionExpired
	case isGone(err):
		return ErrLost
	}
	return nil
}

// lostClaimError matches ErrLost, whatever the reason for the loss was. It also matches that reason.
type lostClaimError struct {
	entry string
	why   error
}

func (e *lostClaimError) Error() string {
	return fmt.Sprintf("cannot acknowledge %s, because its claim was lost: %s", e.entry, client.Describe(e.why))
}

func (e *lostClaimError) Unwrap() []error { return []error{ErrLost, e.why} }

// pinnedContext is a caller's context, pinned to the session of a Held.
type pinnedContext struct {
	context.Context
	pin context.Context
}

func (c pinnedContext) Value(key any) any {
	if value := c.pin.Value(key); value != nil {
		return value
	}
	return c.Context.Value(key)
}

// claimZnode is one attempt to claim an entry, in one session. Unlike a lock's znode, a claim's znode has the same name
// for all workers. So its data identifies the owner, and the owner is checked before every deletion.
type claimZnode struct {
	c        *client.Client
	path     string
	entry    string
	id       string // the znode's data; it is new for every attempt, because workers may share a session
	mayExist bool   // a create has succeeded, or its outcome is unknown

	mu           sync.Mutex // keeps a release from overtaking the acknowledgement
	acknowledged bool
}

// acquire creates the znode, and reads the entry. It returns ErrTaken if another worker has the entry, or has removed it.
func (z *claimZnode) acquire(ctx context.Context) (*Claim, error) {
	if err := z.create(ctx); err != nil {
		return nil, err
	}
	data, _, err := read(ctx, z.c, z.entry)
	if err != nil {
		return nil, takenIfGone(err)
	}
	stat, err := z.findOwn(ctx)
	if err != nil {
		return nil, takenIfGone(err)
	}
	held, err := hold(ctx, z.c, z.path, z.remove)
	if err != nil {
		return nil, takenIfGone(err)
	}
	if held.Token() != stat.Czxid { // our claim was just deleted, and this znode is the next worker's
		held.stopMonitoring()
		return nil, ErrTaken
	}
	held.nameRecurs = true
	return &Claim{Held: held, Data: data, znode: z}, nil
}

func takenIfGone(err error) error {
	if isGone(err) {
		return ErrTaken
	}
	return err
}

// create creates the znode. It also returns nil if the znode exists and may be from an earlier try whose reply was
// lost. The transaction checks that the entry still exists, so that a worker with an outdated list does not claim an
// entry that is done.
func (z *claimZnode) create(ctx context.Context) error {
	ops := new(client.Ops).
		Check(z.entry, client.AnyVersion).
		Create(z.path, []byte(z.id), client.CreateOptions{Mode: client.ModeEphemeral})
	return withPath(ctx, z.c, wire.Parent(z.path), func() error {
		return retryWhileUnknown(func() error {
			results, err := z.c.Multi(ctx, ops)
			z.mayExist = z.mayExist || err == nil || mayHaveHappened(err)
			exists := errors.Is(err, client.ErrNodeExists)
			entryIsGone := len(results) > 0 && errors.Is(results[0].Err, client.ErrNoNode)
			switch {
			case exists && z.mayExist:
				return nil
			case exists, entryIsGone:
				return ErrTaken
			}
			return err
		})
	})
}

// findOwn returns the znode's Stat. It returns ErrNodeReplaced if the znode is another worker's.
func (z *claimZnode) findOwn(ctx context.Context) (client.Stat, error) {
	data, stat, err := read(ctx, z.c, z.path)
	if err == nil && string(data) != z.id {
		err = client.ErrNodeReplaced
	}
	return stat, err
}

// ifOwn calls the function 'write' as unlessReplaced does, if the znode belongs to this attempt.
func (z *claimZnode) ifOwn(ctx context.Context, write func(guard *client.Ops) error) error {
	if err := syncPath(ctx, z.c, z.path); err != nil {
		return err
	}
	stat, err := z.findOwn(ctx)
	if err != nil {
		return err
	}
	return unlessReplaced(z.path, stat.Czxid, write)
}

// removeWithEntry deletes the znode and its entry together, exactly once.
func (z *claimZnode) removeWithEntry(ctx context.Context) error {
	write := newOnce(z.c, wire.Parent(z.entry), queueWriters)
	err := z.ifOwn(ctx, func(guard *client.Ops) error { return write.do(ctx, z.deleteBoth(guard)) })
	// A queue must be able to shrink, even if it has no space to grow.
	if err != nil && write.markerRefused {
		return z.removeWithoutMarker(ctx, write.replyLost)
	}
	return err
}

func (z *claimZnode) deleteBoth(ops *client.Ops) *client.Ops {
	return ops.Delete(z.entry, client.AnyVersion).Delete(z.path, client.AnyVersion)
}

// removeWithoutMarker is removeWithEntry for a queue that refuses markers. If the claim still exists after a lost reply, the
// deletion has not happened, and is sent again. If it is gone, nothing tells who has deleted it, so the error is ErrUnknown.
func (z *claimZnode) removeWithoutMarker(ctx context.Context, replyLost bool) error {
	err := retryWhileUnknown(func() error {
		return z.ifOwn(ctx, func(guard *client.Ops) error {
			_, err := z.c.Multi(ctx, z.deleteBoth(guard))
			replyLost = replyLost || err != nil && mayHaveHappened(err)
			return err
		})
	})
	switch {
	case err == nil || !replyLost:
		return err
	case isGone(err):
		return fmt.Errorf("%w: the reply to the acknowledgement of %s was lost, and its claim is gone", ErrUnknown, z.entry)
	}
	return fmt.Errorf("%w: %w", ErrUnknown, clearNotSent(err, true))
}

// remove deletes the znode if it belongs to this attempt.
func (z *claimZnode) remove(ctx context.Context) error {
	z.mu.Lock()
	acknowledged := z.acknowledged
	z.mu.Unlock()
	if acknowledged {
		return nil
	}
	return removeOwn(ctx, z.c, z.path, func(data []byte, _ client.Stat) bool { return string(data) == z.id })
}
