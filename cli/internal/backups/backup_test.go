package backups

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// directoryWithout returns the data directory of a server that has made one write, without some of its files.
func directoryWithout(t *testing.T, files ...string) string {
	dir := t.TempDir()
	d, _, _, _, err := disk.Open(disk.Options{FS: vfs.OS{}, Dir: dir, Server: 1, Incarnation: [16]byte{1}, SegmentBytes: 4096})
	require.NoError(t, err)
	body := (&wire.CreateRequest{Path: []byte("/app"), ACL: wire.NewACLs(wire.WorldAnyone(31))}).Append(nil)
	txn := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreate, TimeMs: 1000, Body: body})
	write := record.View(record.Append(nil, 0, zxid.New(1, 0), record.Transaction, txn))
	ops := []zab.PersistOp{{Kind: zab.PersistPromise, Epoch: 1, To: 1}, {Kind: zab.PersistAppend, Records: []record.Record{write}}}
	_, err = d.Persist(ops, func(*zab.PersistOp) {})
	err = errors.Join(err, d.Close(true))
	for _, file := range files {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, file)))
	}
	require.NoError(t, err)
	return dir
}

func TestRestoreNeedsOnlyTheData(t *testing.T) {
	for _, file := range []string{"identity", "meta"} {
		var stderr bytes.Buffer
		env := &cluster.Environment{}
		env.Stderr = &stderr
		state, err := backup.ReadBest(t.Context(), directoryWithout(t, file), time.Time{}, backupPrinter(env))
		if err != nil || state.Zxid != zxid.New(1, 0) || !strings.Contains(stderr.String(), "warning") {
			t.Errorf("without %s: %v, and it says %q", file, err, stderr.String())
		}
		if _, err := backup.ReadBest(t.Context(), directoryWithout(t, file, "log"), time.Time{}, backupPrinter(env)); err == nil {
			t.Errorf("a directory without %s and without its log is accepted", file)
		}
	}
}
