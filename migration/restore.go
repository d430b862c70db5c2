package migration

import (
	"fmt"
	"math"
	"time"

	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Restoration is an earlier state of a cluster whose clients may still run
// (design note "A restore uses ordinary transactions").
type Restoration struct {
	Zxid int64     // the last transaction of the state
	At   time.Time // the time of the state; zero if it is not known
	// Source is the history of the state's znodes, which the cluster keeps in its list of epochs.
	Source lineage.History
	// Fill passes the state's sessions and znodes to a Receiver. It must not call Copied.
	Fill func(zookeeper.Receiver) error
	// Above is a zxid that a client is known to have seen, or 0.
	Above int64
	// LastEpoch is the highest epoch of which the source, or the data of an earlier cluster, has a trace; or 0. Unlike
	// Above, it gets no jump for the state's age, because it may already contain that of an earlier restore.
	LastEpoch zxid.Epoch
	// Lease is the longest timeout among the sessions that have ephemeral znodes in the state, and that the restore
	// does not keep. For that long, their clients may still believe that they hold locks.
	Lease time.Duration
	// Wait limits how long the cluster refuses clients while it waits for sessions with ephemeral znodes to expire. See FullWait.
	Wait time.Duration
	// Say prints a message for people; it may be nil.
	Say func(text string)
}

// FullWait is the Restoration.Wait without a limit: clients stay out for the longest timeout of those sessions, because a
// client that is cut off trusts its lock for so long.
const FullWait time.Duration = math.MaxInt64

// Restore replaces the cluster's tree. The cluster's sessions end, and the cluster continues with zxids far above those
// of the state. It serves clients again when the holders of locks have had time to notice their loss.
func (c *Copier) Restore(r *Restoration) error {
	floor, err := r.zxidFloor(time.Now())
	if err != nil {
		return err
	}
	c.source = r.Source
	leaseMs, err := c.begin()
	if err != nil {
		return err
	}
	lease := max(r.Lease, time.Duration(leaseMs)*time.Millisecond)
	wait := min(lease, r.Wait)
	switch {
	case wait < lease:
		r.report(fmt.Sprintf("clients stay out for %s, but sessions have timeouts of up to %s: a client that is cut off may trust its lock for so long",
			wait, lease))
	case wait > 0:
		r.report(fmt.Sprintf("clients stay out for %s, until the sessions that may hold locks have run out", wait))
	}
	waited := time.After(wait)
	err = c.load(true, int64(floor), func() error {
		err := r.Fill(c)
		if err == nil {
			err = c.Flush()
		}
		if err != nil {
			return err
		}
		select {
		case <-waited:
			return c.Copied(int64(floor)) // the cluster begins an epoch above it
		case <-c.ctx.Done():
			return c.ctx.Err()
		}
	})
	if err != nil {
		return fmt.Errorf("the restore failed, and the cluster serves no clients until another one has replaced its tree: %w", err)
	}
	return nil
}

func (r *Restoration) report(text string) {
	if r.Say != nil {
		r.Say(text)
	}
}

// zxidFloor returns a zxid above all that clients have seen. The last epoch of the backed-up cluster is unknown, so
// zxidFloor skips more epochs than that cluster can have used.
//
// The number of skipped epochs grows with the age of the state, so that a second restore of the same state gets higher
// zxids than the first. It grows only with the square root of the age, so that zxids stay exact as floating-point
// numbers. About 31,000 epochs are skipped for a state that is a day old, and 560,000 for one that is a year old.
func (r *Restoration) zxidFloor(now time.Time) (zxid.Zxid, error) {
	const (
		ageMax     = 10 * 365 * 24 * time.Hour // an older state comes from a wrong clock
		epochsLeft = 1 << 20
	)
	age := 24 * time.Hour
	if !r.At.IsZero() {
		age = min(max(now.Sub(r.At), 0), ageMax)
	}
	seen := zxid.Zxid(max(r.Zxid, r.Above))
	epoch := uint64(seen.Epoch()) + lineage.RestoredEpochs + uint64(100*math.Sqrt(age.Seconds()))
	epoch = max(epoch, uint64(r.LastEpoch)+lineage.RestoredEpochs)
	if epoch > uint64(zxid.EpochMax-epochsLeft) {
		return 0, fmt.Errorf("too few epochs are left above zxid %s", max(seen, zxid.New(r.LastEpoch, 0)))
	}
	return zxid.New(zxid.Epoch(epoch), 0), nil
}
