package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// hundredWrites returns a data directory with the transactions 1 to 100, and where the frame of each begins. It has a snapshot as of
// one of them, unless that is 0.
func hundredWrites(t *testing.T, snapshotAt int) (dir string, offsets []int64) {
	t.Helper()
	dir, state := t.TempDir(), replica.NewState()
	require.NoError(t, os.Mkdir(filepath.Join(dir, snapshotDir), 0o700))
	log, _, err := wal.Open(vfs.OS{}, wal.Options{Dir: filepath.Join(dir, logDir), SegmentBytes: 1 << 20, Create: true})
	require.NoError(t, err)
	for i := range 101 {
		kind, b := record.Epoch, record.Begin(nil)
		if i > 0 {
			create := wire.CreateRequest{Path: fmt.Appendf(nil, "/%d", i), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}
			kind, b = record.Transaction, tree.AppendTransaction(b, &tree.Transaction{Op: tree.OpCreate, TimeMs: int64(i) * 1000, Body: create.Append(nil)})
		}
		r := record.View(record.Finish(b, 0, state.Chain, zxid.New(1, uint32(i)), kind))
		offsets = append(offsets, log.Bytes())
		require.NoError(t, log.Append([]record.Record{r}))
		if state.Apply(r, nil); i == snapshotAt && i > 0 {
			_, err = disk.WriteStateSnapshot(vfs.OS{}, filepath.Join(dir, snapshotDir), state)
			require.NoError(t, err)
		}
	}
	require.NoError(t, log.Close())
	return dir, offsets
}

func flip(t *testing.T, pattern string, offset int64) {
	t.Helper()
	files, _ := filepath.Glob(pattern)
	if len(files) != 1 {
		t.Fatalf("%s: %v", pattern, files)
	}
	b, err := os.ReadFile(files[0])
	if err == nil {
		b[offset] ^= 1
		err = os.WriteFile(files[0], b, 0o600)
	}
	require.NoError(t, err)
}

func TestSalvage(t *testing.T) {
	const inHeader, inRecord = 2, 60
	for name, test := range map[string]struct {
		snapshot, damaged int
		within            int64
		saved             int
		lost              string
	}{
		"a record":                     {0, 90, inRecord, 89, "11 transactions after it, up to 0x100000064 of 1970-01-01T00:01:40Z"},
		"the header of a frame":        {50, 90, inHeader, 89, "11 transactions"},
		"the last record":              {0, 100, inRecord, 99, "unknown"},
		"a record before the snapshot": {50, 20, inRecord, 100, "nothing"},
		"the header of the segment":    {0, 0, -500, 100, "nothing"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, offsets := hundredWrites(t, test.snapshot)
			flip(t, dir+"/log/log.*", offsets[test.damaged]+test.within)
			l, loss, err := Salvage(dir)
			require.NoError(t, err)
			if got := l.Tree.NodeCount() - tree.New().NodeCount(); got != test.saved || l.At.Unix() != int64(test.saved) {
				t.Errorf("%d znodes as of %s, want %d", got, l.At, test.saved)
			}
			if text := loss.String(); !strings.Contains(text, "lost: "+test.lost) || !strings.Contains(text, "damaged: corrupt log: log.0") {
				t.Errorf("want the loss of %s:\n%s", test.lost, text)
			}
		})
	}
}

func TestSalvageWithoutSnapshot(t *testing.T) {
	dir, offsets := hundredWrites(t, 50)
	flip(t, dir+"/snap/snapshot.*", 200)
	if _, loss, err := Salvage(dir); err != nil || !strings.HasSuffix(loss.String(), "lost: nothing") {
		t.Errorf("the log has everything: %v, %v", loss, err)
	}
	flip(t, dir+"/log/log.*", offsets[0]+2)
	if _, _, err := Salvage(dir); !IsDamaged(err) || !strings.Contains(err.Error(), "nothing in") {
		t.Errorf("the log lacks its beginning: %v", err)
	}
}

// The snapshot is later than the last readable record, so it hides that the log went on.
func TestLossIsUnknownIfTheEndOfTheLogIsUnreadable(t *testing.T) {
	dir, _ := hundredWrites(t, 50)
	file := filepath.Join(dir, logDir, "log.0000000000000000")
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	clear(content[:4096])
	require.NoError(t, os.WriteFile(file, content, 0o600))
	_, loss, err := Salvage(dir)
	require.NoError(t, err)
	require.Contains(t, loss.String(), "lost: unknown, because the end of the log is unreadable")
}

func TestLossOfAnOlderCopyIsUnknown(t *testing.T) {
	dir := t.TempDir()
	d, _, _, _, err := disk.Open(disk.Options{FS: vfs.OS{}, Dir: dir, Server: 1, Incarnation: [16]byte{1}, SegmentBytes: 1 << 16})
	require.NoError(t, err)
	require.ErrorIs(t, d.MarkRefusedByCluster("it had acknowledged more"), datadir.ErrRefused)
	require.NoError(t, d.Close(true))
	_, loss, err := disk.Salvage(vfs.OS{}, dir)
	require.NoError(t, err)
	require.Equal(t, "unknown, because this directory is known to be an older copy", loss.Describe(""))
}
