package recipes

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// positionInterval returns how long a waiting contender pauses before it counts the participants ahead of it again, if
// LockOptions.Waiting is set. Each count lists the whole queue, so those at its end count rarely. The pause does not delay
// getting the lock, because a watch tells the contender when its predecessor is gone.
func positionInterval(ahead int) time.Duration {
	return max(time.Second, time.Duration(ahead)*time.Second/4)
}

// contender is one attempt to get to the front of a queue of ephemeral
// sequential znodes, in one session.
type contender struct {
	*Lock
	id             string   // new for every attempt, so that the znode of an older attempt is not mistaken for this one's
	names          []string // the names of its znodes, of which the first is its place in the queue; empty before they exist
	outcomeUnknown bool     // the reply to a create was lost, so the contender may own a znode whose name it does not know
	pathCreatedIn  string   // the existing znode below which it has created the lock's path; "" if the path existed

	// Only for a lease of a semaphore:
	head    string // the participant's znode in the semaphore's own queue, which must exist
	dirData []byte // the data of the lock's path, if the contender has to create it
}

// contend enters the queue and waits for the front. If that fails, it leaves again.
func (q *contender) contend(ctx context.Context, wait func(*contender, context.Context) error) (held *Held, err error) {
	err = q.enter(ctx)
	if err == nil {
		err = wait(q, ctx)
	}
	if err == nil {
		held, err = hold(ctx, q.c, zpath.Child(q.path, q.names[0]), q.leave)
	}
	if err != nil {
		cleanUp(ctx, q.c, q.leave).awaitBriefly()
	}
	return held, err
}

// enter puts the contender into the queue exactly once, even if replies are lost.
func (q *contender) enter(ctx context.Context) error {
	request := createRequest{
		dir:     q.path,
		data:    q.options.Identifier,
		mode:    client.ModeEphemeralSequential,
		guard:   q.head,
		dirData: q.dirData,
	}
	for _, infix := range q.infixes {
		request.names = append(request.names, q.id+infix)
	}
	for {
		names, err := request.do(ctx, q.c)
		if err == nil {
			q.names = names
			q.pathCreatedIn = request.pathCreatedIn
			// Delete idle paths now. The method 'leave' does that too, but cannot once the session has ended.
			deleteIdlePaths(ctx, q.c, q.pathCreatedIn, effortOnEntering)
			return nil
		}
		q.outcomeUnknown = q.outcomeUnknown || mayHaveHappened(err)
		if !isConnectionError(err) {
			return err
		}
		q.names, err = q.ownNodes(ctx)
		if err != nil || len(q.names) > 0 {
			return err
		}
	}
}

// ownNodes lists the znodes of this attempt in queue order, including those of creates whose replies were lost.
func (q *contender) ownNodes(ctx context.Context) ([]string, error) {
	if err := syncPath(ctx, q.c, q.path); err != nil {
		return nil, err
	}
	names, err := children(ctx, q.c, q.path)
	var mine []string
	for _, m := range queueOf(names, q.infixes...) {
		if m.id == q.id {
			mine = append(mine, m.name)
		}
	}
	return mine, err
}

// leave deletes all znodes that the contender may have.
func (q *contender) leave(ctx context.Context) error {
	defer deleteIdlePaths(ctx, q.c, q.pathCreatedIn, effortOnLeaving)
	if err := removeAtOnce(ctx, q.c, q.path, q.names); err != nil || !q.outcomeUnknown {
		return err
	}
	mine, err := q.ownNodes(ctx)
	return cmp.Or(removeAtOnce(ctx, q.c, q.path, mine), err)
}

// failIfBlocked returns ErrTaken if a participant ahead in the queue blocks the contender.
func (q *contender) failIfBlocked(ctx context.Context) error {
	ahead, err := q.blockers(ctx)
	if err == nil && len(ahead) > 0 {
		return ErrTaken
	}
	return err
}

// blockers lists the participants that the contender waits for, in queue order.
func (q *contender) blockers(ctx context.Context) ([]member, error) {
	names, err := children(ctx, q.c, q.path)
	if err != nil {
		return nil, err
	}
	// After a lost reply, ownNodes may have found only the znodes for Curator.
	if !slices.Contains(names, q.names[0]) || isForCurator(q.names[0]) {
		return nil, ErrLost // another client deleted it
	}
	_, own, _ := sequence(q.names[0])
	// Drop the later ones before the queue is sorted, because a release waits for this.
	earlier := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, number, _ := sequence(name)
		return number >= own
	})
	unknown, err := unknownContenders(ctx, q.c, q.path, earlier)
	if err != nil {
		return nil, err
	}
	ahead := inQueueOrder(append(contendersOf(earlier, q.blockedBy...), unknown...))
	// This contender is a semaphore's lease. Other leases do not block it, because the semaphore has already counted
	// them and found one free.
	if q.head != "" {
		return slices.DeleteFunc(ahead, member.isLease), nil
	}
	if err := refuseCuratorSemaphore(ctx, q.c, q.path, names); err != nil {
		return nil, err
	}
	leases, err := plainLeases(ctx, q.c, q.path, names)
	return append(leases, ahead...), err
}

// waitForTurn waits until nothing ahead blocks the contender. It only watches its nearest
// predecessor, so that a release wakes one contender and not all of them.
func (q *contender) waitForTurn(ctx context.Context) error {
	for {
		ahead, err := q.blockers(ctx)
		if err != nil || len(ahead) == 0 {
			return err
		}
		_, _, gone, err := watchContender(ctx, q.c, q.path, ahead[len(ahead)-1].name)
		if errors.Is(err, client.ErrNoNode) {
			continue
		}
		if err == nil {
			err = q.awaitPredecessor(ctx, gone, len(ahead))
		}
		if err != nil {
			return err
		}
	}
}

// awaitPredecessor waits for the end of the nearest predecessor, and reports the position in the queue until then.
func (q *contender) awaitPredecessor(ctx context.Context, gone watch, ahead int) error {
	if q.options.Waiting == nil {
		_, err := gone.await(ctx)
		return err
	}
	defer gone.stop()
	q.options.Waiting(ahead)
	for {
		select {
		case e := <-gone.events:
			return e.Err
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(positionInterval(ahead)):
			now, err := q.blockers(ctx)
			if err != nil {
				return err
			}
			if len(now) != ahead && len(now) > 0 {
				ahead = len(now)
				q.options.Waiting(ahead)
			}
		}
	}
}
