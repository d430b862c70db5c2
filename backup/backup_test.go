package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
)

// TestDirectoryOfACrashedServer: the server has acknowledged ten writes, and its log marks four of them as committed.
func TestDirectoryOfACrashedServer(t *testing.T) {
	h, dir := &history{start: time.Now()}, t.TempDir()
	for range 10 {
		h.create()
	}
	server, err := datadir.Open(vfs.OS{}, dir, datadir.Options{ServerID: 1})
	require.NoError(t, err)
	require.NoError(t, server.Close())
	_, err = save(dir, h.state(2))
	require.NoError(t, err)
	log, _, err := wal.Open(vfs.OS{}, wal.Options{Dir: filepath.Join(dir, logDir), Create: true})
	require.NoError(t, err)
	log.SetCommitted(h.records[3].Zxid)
	require.NoError(t, errors.Join(log.Append(h.records), log.Close()))
	if l, err := Load(dir, time.Time{}); err != nil || l.Tree.Digest() != h.state(10).Tree.Digest() {
		t.Errorf("the newest state: %+v, %v", l, err)
	}
	if l, err := Load(dir, h.at(7)); err != nil || l.Tree.Digest() != h.state(7).Tree.Digest() {
		t.Errorf("the state after seven writes: %+v, %v", l, err)
	}
	if l, err := LoadCommitted(dir); err != nil || l.Zxid != h.records[3].Zxid {
		t.Errorf("the committed state: %+v, %v", l, err)
	}

	// A copy of a directory whose log is on another volume has only a link.
	require.NoError(t, errors.Join(os.RemoveAll(filepath.Join(dir, logDir)), os.Symlink("elsewhere", filepath.Join(dir, logDir))))
	if l, err := Load(dir, time.Time{}); err == nil {
		t.Errorf("without its log, the directory yields the state of %s", l.Zxid)
	}
}
