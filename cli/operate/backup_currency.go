package operate

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/migration/backup"
)

// currency is what a continuous backup knows about being current. Only note and latest are safe for concurrent use.
type currency struct {
	last     atomic.Pointer[confirmation]
	warned   time.Time // zero while the backup is current
	asked    time.Time // when the servers were last asked for their leader
	stranded int       // how often in a row they had one, and the follower did not follow it
}

type confirmation struct {
	backup.Proof
	arrived time.Time
}

func (c *currency) note(p backup.Proof)   { c.last.Store(&confirmation{p, time.Now()}) }
func (c *currency) latest() *confirmation { return c.last.Load() }

const (
	// unconfirmedMax is longer than a usual change of leader.
	unconfirmedMax = 3 * time.Second
	// A follower that is stranded strandedMax times, askEvery apart, will not find the leader.
	askEvery    = 5 * time.Second
	strandedMax = 3
)

// checkCurrency warns while no quorum confirms the backup. It returns an error if only a new follower can help. During an outage
// the follower stays, because it then catches up without a gap in the archive.
func (a *archiver) checkCurrency(ctx context.Context) error {
	c, say := &a.currency, sayBackup(a.env)
	last := c.latest()
	if time.Since(last.arrived) < unconfirmedMax {
		if !c.warned.IsZero() {
			say("the backup is current again")
		}
		c.warned, c.stranded = time.Time{}, 0
		return nil
	}
	if time.Since(c.warned) > time.Minute {
		c.warned = time.Now()
		say(fmt.Sprintf("warning: the backup is not current: no quorum of %s has answered since %s; no backup is added or removed until one does",
			a.given, backup.FormatTime(last.At)))
	}
	if time.Since(c.asked) < askEvery {
		return nil
	}
	if c.asked = time.Now(); !a.follower.Stranded(ctx, a.follower.Addresses(a.source.Servers)) {
		c.stranded = 0
	} else if c.stranded++; c.stranded == strandedMax {
		return errors.New("the servers have a leader, but the follower cannot follow it: they may be a new cluster, or have moved")
	}
	return nil
}
