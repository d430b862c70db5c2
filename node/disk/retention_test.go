package disk

import (
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const snapshotFiles = "/data/snap/snapshot."

func TestReceivedSnapshotsCount(t *testing.T) {
	model, fsys := withSnapshots(t)
	for range 3 {
		previous := model.disk.NewestSnapshotFile()
		require.NoError(t, model.install(5))
		require.Equal(t, []string{previous, model.disk.NewestSnapshotFile()}, filesOf(t, fsys, snapshotFiles))
	}
	model.expectReopens(t, fsys)
}

// Version 0.9.0 has left such directories.
func TestTrimRemovesAPileOfReceivedSnapshots(t *testing.T) {
	model, fsys := withSnapshots(t)
	model.disk.opt.SnapshotsKept = 5
	for range 3 {
		require.NoError(t, model.install(5))
	}
	pile := filesOf(t, fsys, snapshotFiles)
	require.Len(t, pile, 5)
	model.disk.opt.SnapshotsKept = 2
	require.NoError(t, model.trim())
	require.Equal(t, pile[3:], filesOf(t, fsys, snapshotFiles))
}

func TestLowerSettingFreesAFullDisk(t *testing.T) {
	for name, store := range map[string]func(*diskModel) error{
		"written":  (*diskModel).snapshot,
		"received": func(model *diskModel) error { return model.install(5) },
	} {
		const capacity = 3
		model, fsys := withSnapshots(t)
		model.disk.opt.SnapshotsKept = capacity
		require.NoError(t, model.snapshot())
		require.NoError(t, model.disk.Close(true))

		full := vfs.Faulty{Base: fsys, Hook: func(op vfs.Op, file string) error {
			if op == vfs.OpCreate && strings.HasPrefix(file, "/data/snap/") && len(filesOf(t, fsys, snapshotFiles)) >= capacity {
				return syscall.ENOSPC
			}
			return nil
		}}
		var err error
		model.disk, _, _, _, err = Open(options(full))
		require.NoError(t, err)
		require.Len(t, filesOf(t, fsys, snapshotFiles), capacity, "a start alone must not shorten the history")
		model.fill(t)
		require.NoError(t, store(model), name)
	}
}

func TestStopRemovesUninstalledSnapshots(t *testing.T) {
	for _, server := range []func(*testing.T) (*diskModel, *vfs.Memory){emptyServer, withTenRecords, withSnapshots} {
		model, fsys := server(t)
		own := model.disk.NewestSnapshotIfIntact()
		for range 4 { // more than are kept
			_, err := model.receive(5)
			require.NoError(t, err)
		}
		require.NoError(t, model.disk.Close(true))
		d, _, rec, found, err := Open(options(fsys))
		require.NoError(t, err)
		require.Empty(t, found.Unused)
		require.Equal(t, model.reportedDurable, rec.Last)
		require.Equal(t, own, d.NewestSnapshotIfIntact())
	}
}

func TestStopKeepsASnapshotThatReplacesDamagedFiles(t *testing.T) {
	model, fsys := withSnapshots(t)
	own := filesOf(t, fsys, snapshotFiles)
	received, err := model.receive(5)
	require.NoError(t, err)
	truncateFiles(t, fsys, 0, own...)
	_, err = model.disk.RepairBeforeStop()
	require.NoError(t, err)
	require.NoError(t, model.disk.Close(true))
	model.reportedDurable = received.Zxid
	model.expectReopens(t, fsys)
}

func TestUninstalledSnapshotsDisplaceNoNeededOne(t *testing.T) {
	model, fsys := withSnapshots(t)
	model.disk.opt.SnapshotsKept = 5
	for range 2 {
		_, err := model.receive(5)
		require.NoError(t, err)
	}
	model.disk.opt.SnapshotsKept = 2
	require.NoError(t, model.trim())
	require.Equal(t, model.disk.NewestSnapshotFile(), filesOf(t, fsys, snapshotFiles)[0])
}

func TestSnapshotReplacesALogThatHasFilledItsDisk(t *testing.T) {
	for cutAt := 1; ; cutAt++ {
		model, fsys := withSnapshots(t)
		require.NoError(t, model.disk.Close(true))
		capacity := len(filesOf(t, fsys, "/data/log/")) + 1
		changesLeft := -1
		small := vfs.Faulty{Base: fsys, Hook: func(op vfs.Op, file string) error {
			if op.ModifiesDisk() && changesLeft > 0 {
				changesLeft--
			}
			if changesLeft == 0 {
				return vfs.ErrPowerCut
			}
			if op == vfs.OpCreate && strings.HasPrefix(file, "/data/log/") && len(filesOf(t, fsys, "/data/log/")) >= capacity {
				return syscall.ENOSPC
			}
			return nil
		}}
		var err error
		model.disk, _, _, _, err = Open(options(small))
		for err == nil {
			err = model.write(1)
		}
		require.True(t, IsResourceShortage(err), err)

		changesLeft = cutAt
		installErr := model.install(5)
		_, state, rec, _, err := Open(options(fsys.CloneAfterPowerCut(rand.New(rand.NewPCG(1, uint64(cutAt))))))
		require.NoError(t, err)
		require.NoError(t, model.check(state, &rec))
		if installErr == nil {
			return
		}
		require.ErrorIs(t, installErr, vfs.ErrPowerCut)
	}
}

func TestKilledServerStartsBesideAPileOfSnapshots(t *testing.T) {
	const pile = 5
	model, fsys := withSnapshots(t)
	model.disk.opt.SnapshotsKept = pile
	for range 3 {
		require.NoError(t, model.install(5))
	}
	require.NoError(t, model.write(1)) // without a seal, the next start must copy this segment
	fsys.SimulateProcessDeath()
	for _, spare := range filesOf(t, fsys, "/data/log/spare.") { // a log that has filled its disk has used them up
		require.NoError(t, fsys.Remove(spare))
	}

	full := vfs.Faulty{Base: fsys, Hook: func(op vfs.Op, _ string) error {
		if op == vfs.OpPreallocate && len(filesOf(t, fsys, snapshotFiles)) >= pile {
			return syscall.ENOSPC
		}
		return nil
	}}
	_, state, rec, _, err := Open(options(full))
	require.NoError(t, err)
	require.NoError(t, model.check(state, &rec))
	require.Len(t, filesOf(t, fsys, snapshotFiles), 2)
}

func TestStopKeepsASnapshotThatItMayNeed(t *testing.T) {
	for name, proceed := range map[string]func(*diskModel, zxid.Zxid) error{
		"the log is trimmed for it": func(model *diskModel, z zxid.Zxid) error { return model.disk.log.TrimThrough(z) },
		"its members are recorded":  func(model *diskModel, z zxid.Zxid) error { return model.disk.dir.MarkConfigCommitted(z) },
		"the log has caught up": func(model *diskModel, _ zxid.Zxid) error {
			return model.disk.log.Append(model.records[len(model.records)-1:])
		},
	} {
		t.Run(name, func(t *testing.T) {
			model, fsys := withSnapshots(t)
			received, err := model.receive(1)
			require.NoError(t, err)
			require.NoError(t, proceed(model, received.Zxid))
			require.NoError(t, model.disk.Close(true))
			d, _, _, _, err := Open(options(fsys))
			require.NoError(t, err)
			require.Equal(t, received.Zxid, d.NewestSnapshotIfIntact())
		})
	}
}

// withSurplusSnapshot returns a restarted server that keeps two snapshots, and whose log continues three.
func withSurplusSnapshot(t *testing.T) (*diskModel, *vfs.Memory) {
	t.Helper()
	model, fsys := withSnapshots(t)
	model.disk.opt.SnapshotsKept = 3
	require.NoError(t, model.snapshot())
	require.NoError(t, model.disk.Close(true))
	var err error
	model.disk, _, _, _, err = Open(options(fsys))
	require.NoError(t, err)
	return model, fsys
}

func TestStartOnAFullDiskKeepsTheHistory(t *testing.T) {
	model, fsys := withSurplusSnapshot(t)
	require.False(t, model.disk.purgeSnapshotsBeforeLogBase())
	require.Len(t, filesOf(t, fsys, snapshotFiles), 3)
}

func TestStartOnAFullDiskKeepsTheSnapshotsOfFilesThatItSetsAside(t *testing.T) {
	model, fsys := withSnapshots(t)
	model.disk.opt.SnapshotsKept = 5
	for range 2 {
		model.fill(t)
		require.NoError(t, model.snapshot())
	}
	require.NoError(t, model.write(1))
	fsys.SimulateProcessDeath()
	files := filesOf(t, fsys, segments)
	truncateFiles(t, fsys, 600, files[len(files)-3])
	for _, spare := range filesOf(t, fsys, "/data/log/spare.") {
		require.NoError(t, fsys.Remove(spare))
	}
	before := filesOf(t, fsys, snapshotFiles)

	full := vfs.Faulty{Base: fsys, Hook: func(op vfs.Op, _ string) error {
		if op == vfs.OpPreallocate {
			return syscall.ENOSPC
		}
		return nil
	}}
	_, _, _, _, err := Open(options(full))
	require.ErrorIs(t, err, syscall.ENOSPC)
	require.NotEmpty(t, filesOf(t, fsys, "/data/log/set-aside-"))
	require.Equal(t, before, filesOf(t, fsys, snapshotFiles))
}

func TestDamagedSnapshotDisplacesNoGoodOne(t *testing.T) {
	model, fsys := withSurplusSnapshot(t)
	files := filesOf(t, fsys, snapshotFiles)
	truncateFiles(t, fsys, 0, files[1])
	require.NoError(t, model.disk.purgeOldSnapshots())
	require.Contains(t, filesOf(t, fsys, snapshotFiles), files[0])
}

func TestLogIsNotTrimmedForUninstalledSnapshots(t *testing.T) {
	model, fsys := emptyServer(t)
	model.fill(t)
	before := filesOf(t, fsys, segments)
	require.Greater(t, len(before), 1)
	for range model.disk.opt.SnapshotsKept {
		_, err := model.receive(5)
		require.NoError(t, err)
	}
	require.NoError(t, model.trim())
	require.Equal(t, before, filesOf(t, fsys, segments))
}
