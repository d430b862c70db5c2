package disk

import (
	"errors"
	"path"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
)

// TestDamageAfterAnOrderlyStop: a server whose log was damaged while it was stopped refuses each start, also when a service
// manager starts it again and again.
func TestDamageAfterAnOrderlyStop(t *testing.T) {
	fsys := vfs.NewMemory()
	model := diskModel{state: replica.NewState()}
	var err error
	model.disk, _, _, _, err = Open(options(fsys))
	require.NoError(t, err)
	require.NoError(t, model.write(10))
	require.NoError(t, model.disk.Close(true))
	damageLog(t, fsys)
	for start := range 3 {
		if d, _, _, _, err := Open(options(fsys)); !errors.Is(err, wal.ErrCorrupt) {
			t.Errorf("start %d: got %v, want a corrupt log", start+1, err)
			_ = d.Close(false)
		}
	}
}

// damageLog overwrites all records of the log.
func damageLog(t *testing.T, fsys vfs.FS) {
	t.Helper()
	names, err := fsys.List("/data/log")
	require.NoError(t, err)
	for _, name := range names {
		f, err := fsys.OpenWrite(path.Join("/data/log", name))
		require.NoError(t, err)
		const header = 512
		_, err = f.WriteAt(make([]byte, 4096-header), header)
		err = errors.Join(err, f.Sync(), f.Close())
		require.NoError(t, err)
	}
}

func TestReceivedSnapshotHidesNoOtherDamage(t *testing.T) {
	model, fsys := withSnapshots(t)
	truncateFiles(t, fsys, 0, filesOf(t, fsys, "/data/log/log.")[0])
	require.NoError(t, fsys.Remove("/data/identity"))
	model.disk.recordTruncatedFiles()
	require.Error(t, model.disk.Damage().Err)

	require.NoError(t, model.install(5))
	require.ErrorContains(t, model.disk.Damage().Err, "identity")
	require.NoError(t, model.trim())
	model.expectReopens(t, fsys)
}

func TestTruncationHidesNoOtherDamage(t *testing.T) {
	model, fsys := withSnapshots(t)
	const uncommitted = 100 // several segments
	for range uncommitted {
		require.NoError(t, model.write(1))
	}
	files := filesOf(t, fsys, segments)
	truncateFiles(t, fsys, 0, files[len(files)-2])
	require.NoError(t, fsys.Remove("/data/identity"))
	model.disk.recordTruncatedFiles()
	require.Error(t, model.disk.Damage().Err)

	require.NoError(t, model.truncate(uncommitted))
	require.ErrorContains(t, model.disk.Damage().Err, "identity")
}
