package backup

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
)

// freshness tracks whether a continuous backup is up to date. Only the methods 'record' and 'latest' are safe for
// concurrent use.
type freshness struct {
	latestProof      atomic.Pointer[confirmation]
	arrivals         chan struct{} // gets a value when there is a new proof
	warnings         loglimit.Limiter
	lastLeaderCheck  time.Time // when the servers were last asked for their leader
	leaderlessChecks int       // checks in a row in which the servers had a leader, but the source got nothing
}

type confirmation struct {
	Proof
	arrived time.Time
}

func (f *freshness) record(p Proof) {
	f.latestProof.Store(&confirmation{p, time.Now()})
	select {
	case f.arrivals <- struct{}{}:
	default:
	}
}

func (f *freshness) latest() *confirmation { return f.latestProof.Load() }

const (
	// unconfirmedMax is how long a backup may go without a quorum's confirmation before the job warns. It is longer
	// than a normal leader election.
	unconfirmedMax = 3 * time.Second
	// The job gives up on its source if that is stranded in leaderlessChecksMax checks in a row.
	// The checks are leaderCheckEvery apart.
	leaderCheckEvery    = 5 * time.Second
	leaderlessChecksMax = 3
)

// checkFreshness warns for as long as no quorum confirms the backup. It returns an error if only a new source can
// help. During an outage of the cluster it keeps the existing source, which can catch up afterwards without a gap in
// the archive.
func (a *archiver) checkFreshness(ctx context.Context) error {
	f, report := &a.freshness, a.Report
	last := f.latest()
	if time.Since(last.arrived) < unconfirmedMax {
		if f.warnings.Reset() {
			report("the backup is current again")
		}
		f.leaderlessChecks = 0
		return nil
	}
	if f.warnings.Allow() {
		report(fmt.Sprintf("warning: the backup is not current: no quorum of %s has answered since %s; no backup is added or removed until one does",
			a.cluster.Name, FormatTime(last.At)))
	}
	if time.Since(f.lastLeaderCheck) < leaderCheckEvery {
		return nil
	}
	f.lastLeaderCheck = time.Now()
	if err := a.source.WhyCannotCatchUp(ctx); err == nil {
		f.leaderlessChecks = 0
	} else if f.leaderlessChecks++; f.leaderlessChecks == leaderlessChecksMax {
		return err
	}
	return nil
}
