package recipes

import (
	"context"
	"errors"

	"github.com/zabkeeper/zabkeeper/client"
)

// Election elects one of the participants as the leader. It is compatible with kazoo's
// Election, and with Curator's LeaderLatch and LeaderSelector. The leader is the holder
// of a Lock, so Lock's guarantees apply. When the leader resigns or its session ends,
// the next participant in the queue takes over.
type Election struct{ lock *Lock }

// NewElection returns the election at path.
func NewElection(c *client.Client, path string, o LockOptions) *Election {
	return &Election{newLock(c, path, o, allInfixes, infixLock, infixCuratorLock, infixCuratorLatch)}
}

// Run waits until this participant is the leader, calls the function 'lead', and resigns when that returns. The
// function's context is canceled when leadership is lost; context.Cause says why. Its argument 'token' is the fencing
// token. Run returns the function's error, or why this participant could not become the leader. Unlike Lock.Do, it adds
// no error for a loss, which is the usual end of a term.
func (e *Election) Run(ctx context.Context, lead func(ctx context.Context, token int64) error) error {
	return e.lock.whileHeld(ctx, func(ctx context.Context, held *Held) error { return lead(ctx, held.Token()) })
}

// Campaign waits until this participant is the leader. It leads until the Held is released or lost.
func (e *Election) Campaign(ctx context.Context) (*Held, error) { return e.lock.Acquire(ctx) }

// Leader is the participant that leads an election. The zero value means that there is none.
type Leader struct {
	Identifier string
	Token      int64 // its fencing token
}

// Observe calls the function 'changed' with the current leader, and again whenever the leader changes or there is no
// longer one. It does not take part in the election. It may skip leaders that follow each other quickly, and lags
// behind like every read: only a Held proves leadership. Observe returns when ctx or the client ends, with the reason.
func (e *Election) Observe(ctx context.Context, changed func(Leader)) error {
	last := Leader{Token: -1}
	return retryInNewSession(ctx, e.lock.c, func(ctx context.Context) error {
		for {
			leader, next, err := e.leader(ctx)
			if err != nil {
				return err
			}
			if leader != last {
				last = leader
				changed(leader)
			}
			if _, err := next.await(ctx); err != nil {
				return err
			}
		}
	})
}

// leader returns the current leader, and a watch that fires when the leader's znode changes or is deleted. If there is
// no leader, the watch fires when a participant joins.
func (e *Election) leader(ctx context.Context) (Leader, watch, error) {
	c, path := e.lock.c, e.lock.path
	for {
		names, joined, err := childrenW(ctx, c, path)
		if err != nil {
			return Leader{}, joined, err
		}
		queue, err := wholeQueue(ctx, c, path, names)
		if err == nil && len(queue) == 0 {
			return Leader{}, joined, nil
		}
		joined.stop()
		if err != nil {
			return Leader{}, watch{}, err
		}
		data, stat, gone, err := watchContender(ctx, c, path, queue[0].name)
		if !errors.Is(err, client.ErrNoNode) {
			return Leader{string(data), stat.Czxid}, gone, err
		}
	}
}

// Contenders returns the identifiers of the leader and of all waiting participants, in
// the order in which they will lead.
func (e *Election) Contenders(ctx context.Context) ([]string, error) {
	return e.lock.Contenders(ctx)
}
