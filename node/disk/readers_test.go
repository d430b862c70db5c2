package disk

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// replaceNewestSnapshot writes a further snapshot, and then removes all older ones and the log's spare files.
func (model *diskModel) replaceNewestSnapshot(t *testing.T) {
	t.Helper()
	require.NoError(t, model.snapshot())
	_, err := model.removeAllOutdated()
	require.NoError(t, err)
	for dropped := true; dropped; {
		dropped = model.disk.log.RemoveSpareSegment()
	}
}

func TestAScrubLetsGoOfARemovedSnapshot(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	size, err := fsys.Stat(model.disk.NewestSnapshotFile())
	require.NoError(t, err)
	scrub := model.disk.ScrubSnapshot(model.disk.NewestSnapshotIfIntact())
	scrub.Step()
	model.replaceNewestSnapshot(t)
	before := fsys.UsedBytes()

	read, _ := scrub.Step()
	require.Zero(t, read)
	require.Equal(t, before-size, fsys.UsedBytes())
	require.NoError(t, model.disk.Damage().Err)
}

func TestAScrubThatLostItsFileDoesNotBlameANewOneOfThatName(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	name := model.disk.NewestSnapshotFile()
	content, err := vfs.ReadFile(fsys, name, 1<<20)
	require.NoError(t, err)
	check := model.disk.newSnapshotCheck(model.disk.NewestSnapshotIfIntact())
	require.NoError(t, check.begin()) // one step would read all of so small a file
	require.NoError(t, fsys.Remove(name))
	require.True(t, model.disk.readers.closeOneUnlinked())
	require.NoError(t, vfs.WriteFile(fsys, name, content))

	check.step()
	require.ErrorIs(t, check.err, errSpaceNeeded)
	require.NoError(t, model.disk.Damage().Err)
}

func TestATransferKeepsARemovedSnapshotUntilItsSpaceIsNeeded(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	_, file, err := model.disk.OpenNewestSnapshot()
	require.NoError(t, err)
	model.replaceNewestSnapshot(t)
	_, newest, err := model.disk.OpenNewestSnapshot()
	require.NoError(t, err)
	_, err = file.ReadAt(make([]byte, file.Size), 0)
	require.NoError(t, err)
	before := fsys.UsedBytes()

	require.True(t, model.disk.RemoveOneUnusedFile())
	require.Equal(t, before-file.Size, fsys.UsedBytes())
	_, err = file.ReadAt(make([]byte, 1), 0)
	require.ErrorIs(t, err, fs.ErrNotExist)

	require.False(t, model.disk.RemoveOneUnusedFile())
	_, err = newest.ReadAt(make([]byte, newest.Size), 0)
	require.NoError(t, errors.Join(err, newest.Close(), file.Close()))
}

func TestARemovedSnapshotThatIsOpenDoesNotLowerTheLimit(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	fsys.SetCapacity(fsys.UsedBytes() + 1<<20)
	limit := func() int64 {
		for range 3 { // the gauge takes a median
			model.disk.MeasureFreeSpace()
		}
		return model.disk.SpaceGauge().EnforcedTreeLimitBytes()
	}
	_, file, err := model.disk.OpenNewestSnapshot()
	require.NoError(t, err)
	model.replaceNewestSnapshot(t)
	whileOpen := limit()
	require.NoError(t, file.Close())
	require.Equal(t, limit(), whileOpen)
}

func TestARemovalNeedsAWholeReadingOfItsFallback(t *testing.T) {
	for name, interfere := range map[string]func(*diskModel, *vfs.Memory) (wholeReading bool){
		"the reading was abandoned": func(*diskModel, *vfs.Memory) bool { return false },
		"another snapshot has become the fallback": func(model *diskModel, _ *vfs.Memory) bool {
			_, _, err := model.disk.PurgeOldest()
			require.NoError(t, err)
			return true
		},
		"a scrub has found damage": func(model *diskModel, fsys *vfs.Memory) bool {
			require.NoError(t, fsys.FlipBit(model.disk.NewestSnapshotFile(), 600))
			scrub := model.disk.ScrubAll()
			for done := false; !done; {
				_, done = scrub.Step()
			}
			return true
		},
	} {
		t.Run(name, func(t *testing.T) {
			model, fsys := withThreeSnapshots(t)
			removal, err := model.disk.BeginPurgeOfOldest()
			require.NoError(t, err)
			done := removal.Verify()
			require.False(t, done)
			wholeReading := interfere(model, fsys)
			for wholeReading && !done {
				done = removal.Verify()
			}
			removal.Abandon()

			before := fsys.UsedBytes()
			_, removed, err := removal.Finish()
			require.NoError(t, err)
			require.False(t, removed)
			require.Equal(t, before, fsys.UsedBytes())
		})
	}
}

func TestAFailedReservationKeepsWhatNoRemovalCanSupply(t *testing.T) {
	model, fsys := withThreeSnapshots(t)
	const free, kept = 1 << 20, 1<<20 - 100
	fsys.SetCapacity(fsys.UsedBytes() + free)
	for range 3 { // the gauge takes a median
		model.disk.MeasureFreeSpace()
	}
	before := fsys.UsedBytes()
	s := model.disk.BeginSnapshot(model.state)
	defer s.ReleaseImage()
	size := kept + model.disk.purgeableBytesOnSnapshotDisk() - model.disk.opt.SegmentBytes // the snapshot may need one more segment
	require.True(t, vfs.IsDiskFull(s.Preallocate(size)))
	require.Equal(t, before+kept, fsys.UsedBytes())

	_, err := model.removeAllOutdated()
	require.NoError(t, err)
	for dropped := true; dropped; {
		dropped = model.disk.RemoveOneUnusedFile()
	}
	require.NoError(t, s.Preallocate(size))
}
