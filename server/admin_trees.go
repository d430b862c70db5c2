package server

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/migration"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// snapshotAndRestoreCommands returns the admin commands 'snapshot' and 'restore', each only if the settings enable it.
func snapshotAndRestoreCommands(c *config.Config, n *node.Node) (t monitor.Trees) {
	if c.Admin.Snapshot {
		t.Snapshot = func(ctx context.Context) (*monitor.TreeCopy, error) { return exportZooKeeperSnapshot(ctx, c.Data, n) }
	}
	if c.Admin.Restore {
		t.Restore = func(ctx context.Context, r io.Reader) (int64, error) {
			return restoreClusterFromSnapshot(ctx, c.Data, r, n)
		}
	}
	return t
}

// exportZooKeeperSnapshot loads a second tree from the server's own files, so it does not delay writes or reads.
func exportZooKeeperSnapshot(ctx context.Context, data string, n *node.Node) (*monitor.TreeCopy, error) {
	state, err := backup.LoadRunning(ctx, data, n.Applied())
	if err != nil {
		return nil, err
	}
	f, err := createUnlinkedFile(data)
	if err != nil {
		return nil, err
	}
	size := int64(0)
	if err = backup.Snapshot(f, state.State); err == nil {
		size, err = f.Seek(0, io.SeekCurrent)
	}
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &monitor.TreeCopy{ReadCloser: f, Zxid: int64(state.Zxid), Size: size}, nil
}

// createUnlinkedFile creates a file in dir that the system deletes when it is closed.
func createUnlinkedFile(dir string) (*os.File, error) {
	root, err := os.OpenRoot(dir) // on Windows, only a file opened through a Root can be removed while open
	if err != nil {
		return nil, err
	}
	defer root.Close() //nolint:errcheck // it was only read
	name := "admin-" + rand.Text()
	f, err := root.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	if err := root.Remove(name); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// restoreClusterFromSnapshot replaces the content of the whole cluster by a snapshot. Before it changes anything, it
// reads the whole snapshot and verifies its checksums.
func restoreClusterFromSnapshot(ctx context.Context, data string, r io.Reader, n *node.Node) (int64, error) {
	f, err := createUnlinkedFile(data)
	if err != nil {
		return 0, err
	}
	defer f.Close() //nolint:errcheck // the file is deleted anyway
	free, _, err := resources.MeasureDisk(data)
	if err != nil {
		return 0, err
	}
	// Use at most half of the free disk space, so that the transaction log can still grow.
	upload := &io.LimitedReader{R: r, N: free / 2}
	// The file is checked as it arrives, so a wrong one is refused at its first bytes.
	zxid, err := readSnapshot(io.TeeReader(upload, f), zkfiles.Discard{})
	if upload.N == 0 {
		return 0, errors.New("the snapshot is larger than half of the free disk space")
	}
	if err != nil {
		return 0, err
	}
	dial := func(ctx context.Context) (*client.Client, error) {
		return remote.DialSelf(ctx, n.DialInternal, client.Options{FrameBytesMax: remote.OperatorFrameBytesMax, ReadOnly: true})
	}
	copier := migration.NewCopier(ctx, dial)
	copier.Replace = true
	defer copier.Close()
	err = copier.Restore(&migration.Restoration{Zxid: zxid, Wait: migration.FullWait, Fill: func(into zookeeper.Receiver) error {
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
		_, err := readSnapshot(f, into)
		return err
	}})
	if err != nil {
		return 0, err
	}
	return zxid, nil
}

func readSnapshot(r io.Reader, to zookeeper.Receiver) (zxid int64, err error) {
	return zkfiles.ReadSnapshot(bufio.NewReaderSize(r, 1<<18), to)
}
