package migration

import (
	"context"
	"errors"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/wire"
)

// rejoinPause is the pause between attempts to find a leader.
const rejoinPause = 100 * time.Millisecond

// Follow copies the ensemble that l follows, and keeps the copy up to date until the Copier's context ends or the
// cluster has taken over. The leaders of both sides may change in the meantime. Follow continues an earlier copy. It
// calls onDisconnect when it loses the ensemble's leader.
func (c *Copier) Follow(l *learner.Learner, onDisconnect func(error)) error {
	onDisconnect = withoutRepeats(onDisconnect)
	for {
		status, err := c.Status()
		if err != nil {
			return err
		}
		last := int64(0)
		switch status.Phase {
		case wire.MirrorFollowing:
			last = status.Zxid
			// Send the forwarding addresses again, because the ensemble may have new servers.
			if err := c.forward(); err != nil {
				return err
			}
		case wire.MirrorNone:
			if c.applied.Load() != 0 {
				return ErrTookOver
			}
		case wire.MirrorCopying, wire.MirrorHandedOver, wire.MirrorGone:
		}
		err = l.Follow(c.ctx, last, c)
		if errors.Is(err, learner.ErrStartAgain) {
			err = l.Follow(c.ctx, 0, c)
		}
		if c.ctx.Err() != nil {
			return context.Cause(c.ctx)
		}
		switch {
		case errors.Is(err, ErrInUse):
			// Return the bare ErrInUse. The wrapped error names the ensemble's leader, although the problem is in the
			// new cluster.
			return ErrInUse
		case errors.Is(err, errTooLong):
			return err
		}
		if !errors.Is(err, errCopied) {
			onDisconnect(err)
		}
		_ = c.awaitBatch()
		c.batch = c.batch[:0] // the next leader sends it again
		wait.For(rejoinPause, c.ctx.Done())
	}
}

// ErrTookOver is returned when the cluster has taken over.
var ErrTookOver = errors.New("the cluster has taken over, and no longer follows the ensemble")

// withoutRepeats wraps onDisconnect so that it is called only once while there is no leader, not for every attempt to find one.
func withoutRepeats(onDisconnect func(error)) func(error) {
	reportedNoLeader := false
	return func(err error) {
		noLeader := errors.Is(err, learner.ErrNoLeader)
		if !noLeader || !reportedNoLeader {
			onDisconnect(err)
		}
		reportedNoLeader = noLeader
	}
}
