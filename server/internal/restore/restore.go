// Package restore fills an empty data directory with a tree, so that its server becomes the first
// server of a new cluster (design note "A restore without a server").
package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/realms"
	"github.com/zabkeeper/zabkeeper/internal/system/product"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/server/internal/datadirs"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
)

// Target is the data directory to fill, and what is known of its server.
type Target struct {
	Directories  datadirs.Settings
	SegmentBytes int64
	User         string // who runs the server if a package has installed it
}

// FillFunc writes the tree, through sessions that it opens with its argument.
type FillFunc func(dial func(context.Context) (*client.Client, error)) error

// Fill restores the tree that the writer writes. No server can start from the directory until a
// call of Fill has succeeded.
func (t Target) Fill(fill FillFunc) error {
	data := t.Directories.Data
	chown := t.chownFunc()
	lock, err := t.markRestoring()
	if err != nil {
		return datadirs.WithChownAdvice(err, data)
	}
	// Change the owner before the restore as well as after it, so that the server's user can read the files even if the
	// restore is killed.
	err = chown()
	if err == nil {
		err = t.restoreViaTemporaryNode(fill)
	}
	err = errors.Join(err, chown(), lock.Close())
	if err == nil {
		err = os.RemoveAll(filepath.Join(data, datadir.RestoringDir))
	}
	if err == nil {
		err = vfs.OS{}.SyncDir(data)
	}
	if err != nil {
		return fmt.Errorf("%w\nNo server starts from %s until this command has succeeded. %s", err, data, datadir.AbortRestoreAdvice(data))
	}
	return nil
}

// markRestoring durably marks the data directory as being restored, which keeps servers from starting with it. It
// returns a lock that keeps other restores out.
func (t Target) markRestoring() (io.Closer, error) {
	data := t.Directories.Data
	if err := mkdirWorldSearchable(filepath.Dir(data)); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	if err := (vfs.OS{}).MkdirAll(data); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	// Take the server's lock. Then a server that starts concurrently has either used the directory before CheckEmpty
	// runs, or finds the mark.
	serverLock, err := vfs.OS{}.Lock(filepath.Join(data, "lock"))
	if err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	defer serverLock.Close() //nolint:errcheck // the mark takes its place
	if err := datadirs.CheckHasNoServerData(t.Directories); err != nil {
		return nil, err
	}
	mark := filepath.Join(data, datadir.RestoringDir)
	if err := (vfs.OS{}).MkdirAll(mark); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	// Sync the parent, in case the data directory is new. A failure is ignored: a parent that cannot be synced is not
	// one that this process has just created.
	_ = vfs.OS{}.SyncDir(filepath.Dir(data))
	if err := (vfs.OS{}).SyncDir(data); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	return vfs.OS{}.Lock(filepath.Join(mark, "lock"))
}

// restoreViaTemporaryNode fills a temporary server, and then writes its state into the data directory.
func (t Target) restoreViaTemporaryNode(fill FillFunc) error {
	data := t.Directories.Data
	staging := filepath.Join(data, datadir.RestoringDir, "data")
	if err := discardEarlierAttempt(data, staging); err != nil {
		return fmt.Errorf("remove what an earlier restore has left: %w", err)
	}
	settings := t.Directories
	settings.Restores = true
	if settings.LogDir != "" { // datadirs.LockAndLinkLog would create it with access only for root
		if err := mkdirWorldSearchable(settings.LogDir); err != nil {
			return fmt.Errorf("dataLogDir: %w", err)
		}
	}
	_, logLock, err := datadirs.LockAndLinkLog(settings)
	if err != nil {
		return err
	}
	if logLock != nil {
		defer logLock.Close() //nolint:errcheck // the process ends
	}
	n, err := openOfflineNode(t.Directories.Server, staging)
	if err == nil {
		err = fillThenCloseNode(n, fill)
	}
	// The state is in memory, so its snapshot can have the space of the temporary server's files.
	if err = errors.Join(err, os.RemoveAll(staging)); err != nil {
		return err
	}
	n.WithStateLocked(func(state *replica.State) { err = t.writeRestoredDataDir(state) })
	if err != nil {
		return errors.Join(err, discardEarlierAttempt(data, staging)) // a full disk gets its space back
	}
	return nil
}

// discardEarlierAttempt removes the files of an interrupted restore. CheckEmpty has found that no server has started with them.
func discardEarlierAttempt(data, staging string) error {
	if err := os.Remove(filepath.Join(data, datadir.IdentityFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errors.Join(datadir.RemoveServerData(vfs.OS{}, data), os.RemoveAll(staging))
}

// writeRestoredDataDir writes the restored state as one snapshot and an empty log, so that the directory's history never
// contains a partial tree.
func (t Target) writeRestoredDataDir(state *replica.State) error {
	members, err := zab.DecodeConfiguration(state.Config)
	if err != nil {
		return err
	}
	members.Table = zab.RestoredTable
	state.Config = zab.AppendConfiguration(nil, members)
	o := node.Options{
		ID:           t.Directories.Server,
		DataDir:      t.Directories.Data,
		Program:      product.SourceVersion(),
		SegmentBytes: t.SegmentBytes,
	}
	directory := o.DiskOptions()
	directory.Incarnation = members.Members[0].Incarnation
	asNewCluster := func() error { return realms.MarkMapped(t.Directories.Data) }
	return disk.Create(directory, &disk.InitialContent{State: state, Ready: asNewCluster})
}
