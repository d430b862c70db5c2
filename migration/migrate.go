package migration

import (
	"context"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Move migrates a running ZooKeeper ensemble: it copies the ensemble's data through To, and moves its clients to the
// new cluster.
type Move struct {
	From *learner.Learner
	To   *Copier
	// Addresses are the cluster's client addresses, if its configuration has none: a server on its own has no members.
	Addresses []string
	// Log prints messages for people.
	Log func(format string, args ...any)
	// Show shows the progress of a Copier until the returned function is called.
	Show func(*Copier) (done func())
}

// pollPause is the pause between checks of the copy's progress.
const pollPause = 50 * time.Millisecond

// Run copies the ensemble to the cluster, waits until the copy is up to date, ends the ensemble, and lets the cluster
// take over. If the given context is canceled before the ensemble ends, Run aborts the move, and the ensemble continues
// as before. Run returns the ensemble's last transaction, and how long neither side served clients.
func (m *Move) Run(interrupted context.Context) (last int64, paused time.Duration, err error) {
	ctx, stop := context.WithCancelCause(m.To.ctx)
	ignoreInterrupts := context.AfterFunc(interrupted, func() { stop(context.Cause(interrupted)) })
	copier := NewCopier(ctx, m.To.dial)
	copier.Forward = m.To.Forward
	followErr, followEnded := make(chan error, 1), make(chan struct{})
	go func() {
		defer close(followEnded)
		followErr <- copier.Follow(m.From, func(err error) { m.Log("disconnected from the ensemble, retrying: %v", err) })
	}()
	defer func() {
		stop(nil)
		<-followEnded // only one goroutine may use the copier
		copier.Close()
	}()
	stopShowing := m.Show(copier)
	err = m.awaitUpToDate(ctx, copier, followErr)
	stopShowing()
	if err != nil {
		return 0, 0, err
	}
	fence := &learner.Fence{Ensemble: m.From, Last: copier.Progress().Zxid}
	if fence.Clients, err = clientAddresses(ctx, copier); err != nil {
		return 0, 0, err
	}
	if len(fence.Clients) == 0 {
		fence.Clients = m.Addresses
	}
	defer fence.Release()
	m.Log("telling clients about the new servers; they have %v to notice", learner.ReadingTime)
	if err := fence.Prepare(ctx); err != nil {
		return 0, 0, err
	}
	if err := m.awaitUpToDate(ctx, copier, followErr); err != nil { // a new leader may have caused a new copy
		return 0, 0, err
	}
	if err := checkCopy(ctx, copier); err != nil && interrupted.Err() == nil {
		return 0, 0, fmt.Errorf("the ensemble continues as before, because the new cluster could not take over; "+
			"check it with 'zabkeeper status', and run this command again: %w", err)
	}
	if !ignoreInterrupts() || interrupted.Err() != nil {
		return 0, 0, context.Cause(interrupted)
	}
	m.Log("the copy is up to date; ending the ensemble now")
	began := time.Now()
	if err := fence.Raise(); err != nil {
		return 0, 0, err
	}
	err = m.takeOver(fence, copier.Progress().Zxid)
	return fence.Zxid, time.Since(began), err
}

// checkTimeout is how long the new cluster may take to confirm its copy. That is enough for an election.
const checkTimeout = 30 * time.Second

// checkCopy returns an error unless the cluster still has what was copied, and still has a quorum. The request for its
// status is a transaction, so it succeeds only with a quorum. Progress cannot show this: with few writes, the copy in a
// dead cluster looks up to date.
func checkCopy(ctx context.Context, running *Copier) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	copied := running.Progress().Zxid
	asker := NewCopier(ctx, running.dial)
	defer asker.Close()
	status, err := asker.Status()
	if err != nil {
		return fmt.Errorf("it does not answer: %w", err)
	}
	if status.Phase != wire.MirrorFollowing || status.Zxid < copied {
		return fmt.Errorf("transactions up to 0x%x were copied, but %s", copied, Describe(status))
	}
	return nil
}

// clientAddresses returns the client addresses of the new cluster's servers.
func clientAddresses(ctx context.Context, to *Copier) (addresses []string, err error) {
	cluster, err := to.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = cluster.Close(ctx) }() // its session owns nothing
	members, err := ensembleMembers(ctx, cluster)
	for _, m := range members {
		if a := memberlist.Address(&m, false); a != "" {
			addresses = append(addresses, a)
		}
	}
	return addresses, err
}

// awaitUpToDate waits until the copy has almost caught up with the leader.
func (m *Move) awaitUpToDate(ctx context.Context, copier *Copier, followErr <-chan error) error {
	for {
		select {
		case err := <-followErr:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pollPause):
		}
		// Under load the leader is always a little ahead, so this accepts a small lag.
		copied, proposed := copier.Progress().Zxid, m.From.Proposed()
		if m.From.Joined() != "" && copied != 0 && proposed != 0 && proposed-copied < lagMax {
			return nil
		}
	}
}

// lagMax is how many transactions the copy may lag when the ensemble ends.
const lagMax = 1000

// takeOver adds the transactions from the fence that the copy does not have yet, and lets the cluster take over.
func (m *Move) takeOver(fence *learner.Fence, copied int64) error {
	for _, e := range fence.Entries {
		if e.Zxid <= copied {
			continue
		}
		if err := m.To.Transaction(e.Zxid, e.Data); err != nil {
			return notTakenOver(fence.Zxid, err)
		}
	}
	if err := m.To.TakeOver(fence.Zxid); err != nil {
		return notTakenOver(fence.Zxid, err)
	}
	return nil
}

// notTakenOver explains what to do if the ensemble has ended with the given transaction, and the cluster has not taken
// over.
func notTakenOver(last int64, err error) error {
	return fmt.Errorf("the ensemble has ended, but the new cluster has not taken over yet. "+
		"Run 'zabkeeper migrate --finish DIRECTORY' with the data directory of an old server "+
		"for which --dry-run shows transaction 0x%x or a later one, "+
		"or restore the ensemble as described in docs/migrate/migrating-live.md: %w", last, err)
}
