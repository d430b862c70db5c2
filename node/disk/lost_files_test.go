package disk

import (
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// emptyServer returns a server with an empty directory in memory, which has promised epoch 1.
func emptyServer(t *testing.T) (*diskModel, *vfs.Memory) {
	t.Helper()
	fsys := vfs.NewMemory()
	model := &diskModel{state: replica.NewState()}
	var err error
	model.disk, _, _, _, err = Open(options(fsys))
	require.NoError(t, err)
	require.NoError(t, model.persistPromise(1))
	return model, fsys
}

// fill writes and applies enough records for several segments.
func (model *diskModel) fill(t *testing.T) {
	t.Helper()
	for range 50 {
		require.NoError(t, model.write(1))
	}
	model.apply()
}

// withSnapshots returns a server whose log no longer reaches back to the beginning, and has records after the newest snapshot.
func withSnapshots(t *testing.T) (*diskModel, *vfs.Memory) {
	t.Helper()
	model, fsys := emptyServer(t)
	for range 2 {
		model.fill(t)
		require.NoError(t, model.snapshot())
		require.NoError(t, model.trim())
	}
	model.fill(t)
	return model, fsys
}

// expectReopens checks that the directory has everything that the server has acknowledged.
func (model *diskModel) expectReopens(t *testing.T, fsys *vfs.Memory) {
	t.Helper()
	fsys.SimulateProcessDeath()
	_, _, rec, _, err := Open(options(fsys))
	require.NoError(t, err)
	if rec.Last != model.reportedDurable {
		t.Errorf("the server starts with %s, but has acknowledged %s", rec.Last, model.reportedDurable)
	}
}

// repair does what the engine does about known damage, until none is left.
func (model *diskModel) repair(t *testing.T) {
	t.Helper()
	for range 5 {
		switch damage := model.disk.Damage(); {
		case damage.Err == nil:
			return
		case damage.SnapshotFrom != 0:
			model.apply()
			require.NoError(t, model.snapshot())
		default:
			require.NoError(t, model.trim())
		}
	}
	t.Fatalf("the damage stays: %v", model.disk.Damage().Err)
}

// filesOf returns the paths that begin with prefix, in the order of their names.
func filesOf(t *testing.T, fsys vfs.FS, prefix string) (paths []string) {
	t.Helper()
	names, err := fsys.List(path.Dir(prefix))
	require.NoError(t, err)
	for _, name := range names {
		if file := path.Join(path.Dir(prefix), name); strings.HasPrefix(file, prefix) {
			paths = append(paths, file)
		}
	}
	return paths
}

func truncateFiles(t *testing.T, fsys vfs.FS, size int64, paths ...string) {
	t.Helper()
	for _, name := range paths {
		f, err := fsys.OpenWrite(name)
		require.NoError(t, err)
		require.NoError(t, f.Truncate(size))
		require.NoError(t, f.Close())
	}
}

const (
	segments  = "/data/log/log."
	snapshots = "/data/snap/snapshot."
)

func TestWriteNoticesALogThatWasCutShort(t *testing.T) {
	for _, size := range []int64{0, 600} {
		model, fsys := withSnapshots(t)
		files := filesOf(t, fsys, segments)
		truncateFiles(t, fsys, size, files[len(files)-1])
		require.NoError(t, model.write(1))
		model.repair(t)
		model.expectReopens(t, fsys)
	}
}

// A seal makes an emptied file as long as its frames were, but not as long as it was.
func TestSealDoesNotHideAnEmptiedLog(t *testing.T) {
	model, fsys := withSnapshots(t)
	require.NoError(t, model.write(1))
	files := filesOf(t, fsys, segments)
	truncateFiles(t, fsys, 0, files[len(files)-1])
	require.NoError(t, model.disk.SealLog(model.reportedDurable))
	require.NoError(t, model.write(1))
	model.repair(t)
	model.expectReopens(t, fsys)
}

// The snapshot has all earlier records, so the server starts even if it crashes before any repair.
func TestWriteAfterAnEmptiedLogFileSurvives(t *testing.T) {
	model, fsys := withSnapshots(t)
	require.NoError(t, model.snapshot())
	files := filesOf(t, fsys, segments)
	truncateFiles(t, fsys, 0, files[len(files)-1])
	require.NoError(t, model.write(1))
	model.expectReopens(t, fsys)
}

func TestStopNoticesFilesThatWereCutShort(t *testing.T) {
	for name, corrupt := range map[string]func(fsys vfs.FS, log []string){
		"the active segment is emptied":    func(fsys vfs.FS, log []string) { truncateFiles(t, fsys, 0, log[len(log)-1]) },
		"an earlier segment is emptied":    func(fsys vfs.FS, log []string) { truncateFiles(t, fsys, 0, log[len(log)-2]) },
		"an earlier segment is cut short":  func(fsys vfs.FS, log []string) { truncateFiles(t, fsys, 600, log[len(log)-2]) },
		"the snapshots are emptied":        func(fsys vfs.FS, _ []string) { truncateFiles(t, fsys, 0, filesOf(t, fsys, snapshots)...) },
		"the snapshots have lost the ends": func(fsys vfs.FS, _ []string) { truncateFiles(t, fsys, 400, filesOf(t, fsys, snapshots)...) },
	} {
		t.Run(name, func(t *testing.T) {
			model, fsys := withSnapshots(t)
			corrupt(fsys, filesOf(t, fsys, segments))
			needsSnapshot, err := model.disk.RepairBeforeStop()
			require.NoError(t, err)
			if needsSnapshot {
				require.NoError(t, model.snapshot())
			}
			require.NoError(t, model.disk.Close(true))
			model.expectReopens(t, fsys)
		})
	}
}

// No scrub runs, so only the first damage can make the server look for the second.
func TestRepairLooksForMoreDamage(t *testing.T) {
	for _, second := range []string{"/data/meta", "/data/" + datadir.IdentityFile} {
		t.Run("log and "+path.Base(second), func(t *testing.T) {
			model, fsys := withSnapshots(t)
			files := filesOf(t, fsys, segments)
			require.NoError(t, fsys.Remove(files[len(files)-1]))
			require.NoError(t, fsys.Remove(second))
			require.NoError(t, model.write(1))
			model.repair(t)
			model.expectReopens(t, fsys)
		})
		t.Run("snapshot and "+path.Base(second), func(t *testing.T) {
			model, fsys := withSnapshots(t)
			require.NoError(t, fsys.Remove(model.disk.NewestSnapshotFile()))
			require.NoError(t, fsys.Remove(second))
			model.disk.ScrubSnapshot(model.disk.NewestSnapshotIfIntact()).Step()
			model.repair(t)
			model.expectReopens(t, fsys)
		})
	}
}

// The newest snapshot covers the damaged segment, so its repair seems to need only a trim.
func TestTrimLooksForMoreDamage(t *testing.T) {
	for name, second := range map[string]func(*Disk) string{
		"meta":         func(*Disk) string { return "/data/meta" },
		"the snapshot": (*Disk).NewestSnapshotFile,
	} {
		t.Run(name, func(t *testing.T) {
			model, fsys := withSnapshots(t)
			require.NoError(t, fsys.Remove(filesOf(t, fsys, segments)[0]))
			require.NoError(t, fsys.Remove(second(model.disk)))
			base, _ := model.disk.log.Base()
			if _, err := model.disk.ReadLog(base, 1); err == nil {
				t.Fatal("a deleted segment was read")
			}
			model.repair(t)
			model.expectReopens(t, fsys)
		})
	}
}

// Rule keep-good-snapshots: while the snapshots are damaged, the log is the only copy of their records.
func TestLogIsKeptWhileSnapshotsAreDamaged(t *testing.T) {
	model, fsys := emptyServer(t)
	var written []string
	for range 2 {
		model.fill(t)
		require.NoError(t, model.snapshot())
		written = append(written, snapshot.Name(model.state.Zxid))
	}
	for _, name := range written {
		require.NoError(t, fsys.FlipBit("/data/snap/"+name, 400))
	}
	for scrub, done := model.disk.ScrubAll(), false; !done; {
		_, done = scrub.Step()
	}
	require.NoError(t, model.trim())
	model.expectReopens(t, fsys)
}
