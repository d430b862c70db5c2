package disk

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// watching returns the options of a server that keeps four snapshots, and watches the disk 'mem'.
func watching(fsys vfs.FS, mem *vfs.Memory) Options {
	o := options(fsys)
	o.SnapshotsKept = 4
	o.DiskSpace.Space = func(string) diskspace.Space {
		return diskspace.Space{Free: mem.Capacity() - mem.UsedBytes(), Size: mem.Capacity()}
	}
	return o
}

// withThreeSnapshots returns a server that watches its disk. Its log reaches back to the beginning.
func withThreeSnapshots(t *testing.T) (*diskModel, *vfs.Memory) {
	t.Helper()
	model, fsys := emptyServer(t)
	require.NoError(t, model.disk.Close(true))
	var err error
	model.disk, _, _, _, err = Open(watching(fsys, fsys))
	require.NoError(t, err)
	for range 3 {
		model.fill(t)
		require.NoError(t, model.snapshot())
	}
	model.fill(t)
	return model, fsys
}

// removeAllOutdated calls PurgeOldest until it removes nothing.
func (model *diskModel) removeAllOutdated() (removals int, err error) {
	for ; ; removals++ {
		if _, removed, err := model.disk.PurgeOldest(); !removed || err != nil {
			return removals, err
		}
	}
}

func TestMakeRoomRemovesTheOldestFilesOneAtATime(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	others := []string{"/data/snap/set-aside-1-snapshot.0000000100000001", "/data/snap/backup", "/data/log/set-aside-1-log.0000000000000000"}
	for _, name := range others {
		require.NoError(t, vfs.WriteFile(fsys, name, []byte("x")))
	}
	all := filesOf(t, fsys, snapshotFiles)
	for i := range all {
		logBefore := filesOf(t, fsys, segments)
		_, removed, err := model.disk.PurgeOldest()
		require.NoError(t, err)
		require.True(t, removed)
		require.Equal(t, all[i:], filesOf(t, fsys, snapshotFiles))
		require.Less(t, len(filesOf(t, fsys, segments)), len(logBefore))
	}
	removals, err := model.removeAllOutdated()
	require.NoError(t, err)
	require.Zero(t, removals)
	for _, name := range others {
		require.Len(t, filesOf(t, fsys, name), 1)
	}
	model.expectReopens(t, fsys)
}

func TestMakeRoomReadsTheRemainingSnapshotAgain(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	all := filesOf(t, fsys, snapshotFiles)
	require.NoError(t, fsys.FlipBit(all[2], 600))
	_, err := model.removeAllOutdated()
	require.Error(t, err)
	require.Error(t, model.disk.Damage().Err)
	require.Equal(t, all[1:], filesOf(t, fsys, snapshotFiles))
	model.expectReopens(t, fsys)
}

// staleCache is a file system whose page cache has a good copy of a file that is damaged on the disk. vfs.EvictFromPageCache does
// nothing in memory, so a file counts as evicted once it was opened and closed without a read.
type staleCache struct {
	*vfs.Memory
	name string
}

func (c *staleCache) Open(name string) (vfs.File, error) {
	f, err := c.Memory.Open(name)
	if err != nil || name != c.name {
		return f, err
	}
	return &cachedFile{File: f, cache: c}, nil
}

type cachedFile struct {
	vfs.File
	cache   *staleCache
	wasRead bool
}

func (f *cachedFile) ReadAt(p []byte, at int64) (int, error) {
	f.wasRead = true
	return f.File.ReadAt(p, at)
}

func (f *cachedFile) Close() error {
	if f.wasRead {
		return f.File.Close()
	}
	name := f.cache.name
	f.cache.name = ""
	return errors.Join(f.cache.FlipBit(name, 600), f.File.Close())
}

func TestMakeRoomDoesNotTrustThePageCache(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	all := filesOf(t, fsys, snapshotFiles)
	model.disk.opt.FS = &staleCache{Memory: fsys, name: all[2]}
	_, err := model.removeAllOutdated()
	require.Error(t, err)
	require.Equal(t, all[1:], filesOf(t, fsys, snapshotFiles))
}

// A snapshot that came back without its log could not replace a damaged later one.
func TestPowerCutAfterMakeRoomLeavesNoSnapshotWithoutItsLog(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	_, err := model.removeAllOutdated()
	require.NoError(t, err)
	require.NoError(t, fsys.SyncDir("/data/log"))
	for seed := range uint64(16) {
		after := fsys.CloneAfterPowerCut(rand.New(rand.NewPCG(seed, 0)))
		require.Equal(t, []string{model.disk.NewestSnapshotFile()}, filesOf(t, after, snapshotFiles))
	}
}

func TestMakeRoomRemovesNothing(t *testing.T) {
	for name, prepare := range map[string]func(*diskModel, *vfs.Memory){
		"while damage is known": func(model *diskModel, fsys *vfs.Memory) {
			require.NoError(t, fsys.FlipBit(model.disk.NewestSnapshotFile(), 600))
			scrub := model.disk.ScrubAll()
			for done := false; !done; {
				_, done = scrub.Step()
			}
		},
		"if an operator has chosen the limit of the tree": func(model *diskModel, _ *vfs.Memory) {
			model.disk.gauge = diskspace.New(diskspace.Options{Unlimited: true}, 4096, 4)
			model.disk.MeasureFreeSpace()
		},
		"if the disk does not say its size": func(model *diskModel, _ *vfs.Memory) { model.disk.gauge.Record(diskspace.Reading{}) },
	} {
		t.Run(name, func(t *testing.T) {
			model, fsys := withThreeSnapshots(t)
			prepare(model, fsys)
			before := fsys.UsedBytes()
			_, err := model.removeAllOutdated()
			require.NoError(t, err)
			require.Equal(t, before, fsys.UsedBytes())
			require.Len(t, filesOf(t, fsys, snapshotFiles), 3)
		})
	}
}

func TestMakeRoomDoesNotRelyOnAnUninstalledSnapshot(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	own := model.disk.NewestSnapshotFile()
	_, err := model.receive(5)
	require.NoError(t, err)
	_, err = model.removeAllOutdated()
	require.NoError(t, err)
	require.Equal(t, own, filesOf(t, fsys, snapshotFiles)[0])
	require.NoError(t, model.disk.Close(true))
	model.expectReopens(t, fsys)
}

func TestMakeRoomKeepsTheOnlySnapshotThatTheLogContinues(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	require.NoError(t, model.install(5))
	_, err := model.removeAllOutdated()
	require.NoError(t, err)
	require.Equal(t, []string{model.disk.NewestSnapshotFile()}, filesOf(t, fsys, snapshotFiles))
	model.expectReopens(t, fsys)
}

// killOnAFullDisk leaves a directory whose next start must copy a segment, and has no space for that.
func killOnAFullDisk(t *testing.T, fsys *vfs.Memory) {
	t.Helper()
	fsys.SimulateProcessDeath()
	for _, spare := range filesOf(t, fsys, "/data/log/spare.") {
		require.NoError(t, fsys.Remove(spare))
	}
	require.NoError(t, fsys.SyncDir("/data/log"))
	fsys.SetCapacity(fsys.UsedBytes())
}

func TestStartFreesSpace(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	killOnAFullDisk(t, fsys)
	chosen := watching(fsys, fsys)
	chosen.DiskSpace.Unlimited = true
	_, _, _, _, err := Open(chosen)
	require.True(t, vfs.IsDiskFull(err), err)

	_, _, rec, found, err := Open(watching(fsys, fsys))
	require.NoError(t, err)
	require.Equal(t, model.reportedDurable, rec.Last)
	require.Equal(t, 1, found.Removals)
}

func TestPowerCutWhileAStartFreesSpace(t *testing.T) {
	for at, done := 1, false; !done; at++ {
		model, fsys := withThreeSnapshots(t)
		killOnAFullDisk(t, fsys)
		var err error
		model.disk, _, _, _, err = Open(watching(cutAfter(fsys, at), fsys))
		if err == nil {
			_, err = model.removeAllOutdated()
		}
		done = err == nil
		if !done && !errors.Is(err, vfs.ErrPowerCut) {
			t.Fatalf("cut at %d: %v", at, err)
		}
		for seed := range uint64(4) {
			after := fsys.CloneAfterPowerCut(rand.New(rand.NewPCG(seed, uint64(at))))
			_, state, rec, _, err := Open(watching(after, after))
			require.NoError(t, err, "cut at %d", at)
			require.NoError(t, model.check(state, &rec), "cut at %d", at)
		}
	}
}

func TestASnapshotGivesBackItsReservation(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	fsys.SetCapacity(fsys.UsedBytes() + 1<<20)
	s := model.disk.BeginSnapshot(model.state)
	defer s.ReleaseImage()
	require.True(t, vfs.IsDiskFull(s.Preallocate(2<<20)))
	require.NoError(t, s.Preallocate(1<<20))
	require.Equal(t, fsys.Capacity(), fsys.UsedBytes())
	for done := false; !done; {
		if !s.ImageComplete() {
			s.CopyNextChunk()
		}
		var err error
		done, err = s.WriteStep()
		require.NoError(t, err)
	}
	require.Less(t, fsys.UsedBytes(), fsys.Capacity()-1<<19)
	model.expectReopens(t, fsys)
}
