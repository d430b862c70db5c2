package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// A Kubernetes Deployment starts the new pod before it ends the old one, with the same volume but
// with other ports. ZooKeeper locks nothing, so only its open log shows that it still runs (design
// note "A server looks for a running ZooKeeper").

const deploymentAdvice = "in Kubernetes, a Deployment needs 'strategy: Recreate'"

const (
	// exitTimeMax is how long a ZooKeeper that was just killed or stopped may need to close its log.
	exitTimeMax = 5 * time.Second
	exitPoll    = 50 * time.Millisecond
)

// checkZooKeeperLogsClosed returns an error if the system knows that a process has one of ZooKeeper's
// transaction logs open for writing.
func (p *Plan) checkZooKeeperLogsClosed() error {
	dir := cmp.Or(p.Config.DataLogDir, p.Config.Data)
	logs, _ := fs.Glob(os.DirFS(dir), "version-2/log.*") // the pattern is valid
	for _, name := range logs {
		if file := filepath.Join(dir, name); isOpenForWriting(file) {
			return fmt.Errorf("ZooKeeper still runs, or another program has %s open for writing; stop it first (%s)",
				file, deploymentAdvice)
		}
	}
	return nil
}

// awaitZooKeeperLogsClosed is checkZooKeeperLogsClosed, but gives a ZooKeeper that is exiting the time to do so.
func (p *Plan) awaitZooKeeperLogsClosed(ctx context.Context, limit time.Duration) error {
	for began := time.Now(); ; {
		err := p.checkZooKeeperLogsClosed()
		if err == nil {
			return nil
		}
		if time.Since(began) >= limit {
			return fmt.Errorf("%w. ZooKeeper's data was not changed", err)
		}
		if !wait.For(exitPoll, ctx.Done()) {
			return ctx.Err()
		}
	}
}

// checkNoNewerZooKeeperWrites returns an error if this server runs alone, and lacks writes that ZooKeeper has
// made after the takeover. A cluster's quorum may depend on a member, so that one always starts.
func (p *Plan) checkNoNewerZooKeeperWrites() error {
	if len(p.Table.Rows) > 1 {
		return nil
	}
	return directoriesOf(p.Config).CheckLateWrites()
}

// watchForLateZooKeeperWrites returns a channel that tells a server that runs alone why it must stop, if the
// ZooKeeper that it has replaced turns out to run.
func (p *Plan) watchForLateZooKeeperWrites(ctx context.Context) <-chan error {
	if len(p.Table.Rows) > 1 {
		return nil
	}
	return directoriesOf(p.Config).WatchLog(ctx)
}

// explainLockedDirError adds advice to the error of a locked directory, and returns any other unchanged.
func explainLockedDirError(err error) error {
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("%w (%s)", err, deploymentAdvice)
	}
	return err
}
