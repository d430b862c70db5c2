package follower

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/storage/wal"
)

// AwaitCaughtUp waits until the follower has every write that was acknowledged before the call, and returns
// a proof of how current its data is.
func (f *Follower) AwaitCaughtUp(ctx context.Context) (backup.Proof, error) {
	asked := time.Now()
	if err := f.awaitAcknowledgedWrites(ctx); err != nil {
		return backup.Proof{}, fmt.Errorf("no quorum has confirmed that the backup is current: %w", err)
	}
	return backup.Proof{Zxid: f.Applied(), At: asked}, nil
}

// confirmEvery is the pause between two confirmations.
const confirmEvery = time.Second

// ReportCaughtUpPeriodically passes a new proof to the given function about once a second while a quorum answers, until ctx ends.
// It reuses one session, because each new session would add transactions to an otherwise idle cluster.
func (f *Follower) ReportCaughtUpPeriodically(ctx context.Context, confirmed func(backup.Proof)) {
	for again := true; again; again = wait.For(confirmEvery, ctx.Done()) {
		session, err := remote.DialSelf(ctx, f.Node.DialInternal, client.Options{ReadOnly: true})
		if err != nil {
			continue
		}
		for asked := time.Now(); session.Sync(ctx, "/") == nil; asked = time.Now() {
			confirmed(backup.Proof{Zxid: f.Applied(), At: asked})
			f.members.Refresh(ctx)
			wait.For(confirmEvery, ctx.Done())
		}
		remote.Close(session)
	}
}

// WhyCannotCatchUp implements backup.Source.
func (f *Follower) WhyCannotCatchUp(ctx context.Context) error {
	if !f.AdmittedByLeader() && anyServesClients(ctx, f.contact.Cluster, f.members.Addresses()) {
		return errors.New("the servers have a leader, but the follower cannot follow it: they may be a new cluster, or have moved")
	}
	return nil
}

// Members implements backup.Source.
func (f *Follower) Members() *pull.Members { return f.members }

// ReadLog implements backup.Server.
func (f *Follower) ReadLog(after wal.Position, maxBytes int) ([]byte, error) {
	return f.Node.ReadLog(after.Zxid, maxBytes)
}

// Load implements backup.Source.
func (f *Follower) Load(ctx context.Context) (backup.Loaded, error) {
	proof, err := f.AwaitCaughtUp(ctx)
	if err != nil {
		return backup.Loaded{}, err
	}
	state, err := backup.LoadRunning(ctx, f.dir, proof.Zxid)
	state.Confirmed = proof.At
	return state, err
}

// LoadAndClose implements backup.Source.
func (f *Follower) LoadAndClose(ctx context.Context) (state backup.Loaded, err error) {
	proof, err := f.AwaitCaughtUp(ctx)
	diskFull, dir := f.WaitsForDiskSpace(), f.dir
	// Close the follower before loading its files, so that only one tree is in memory at a time.
	if err = errors.Join(err, f.Close()); err != nil {
		return state, err
	}
	// Free the follower's tree now. The garbage collector on its own would keep it in memory until the next tree is
	// almost completely loaded.
	f.Node = nil
	debug.FreeOSMemory()
	if state, err = backup.LoadCommitted(dir); err == nil && state.Zxid < proof.Zxid {
		err = fmt.Errorf("the follower's files end at %s, before %s; try again", state.Zxid, proof.Zxid)
		if diskFull {
			err = syscall.ENOSPC
		}
	}
	state.Confirmed = proof.At
	return state, err
}
