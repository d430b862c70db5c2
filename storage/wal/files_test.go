package wal

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// withSegments returns a log of several segments, in which each record has this size.
func withSegments(t *testing.T, fsys vfs.FS, size int) *Log {
	t.Helper()
	l, _ := mustOpen(t, fsys, smallSegments())
	var h history
	for len(l.segs) < 4 {
		mustAppend(t, l, h.noisy(1, size, size))
	}
	return l
}

func checkAll(l *Log) {
	for place, read := l.Scrub(ScrubPosition{}, 1000); read > 0; {
		place, read = l.Scrub(place, 1000)
	}
}

// The segment has the right name and valid frames, but continues other records.
func TestSegmentOfAnotherHistoryIsRefused(t *testing.T) {
	fsys, other := vfs.NewMemory(), vfs.NewMemory()
	l := withSegments(t, fsys, 1500)
	name := l.path(l.active().name)
	require.NoError(t, l.Close())
	require.NoError(t, withSegments(t, other, 1501).Close())
	b, err := vfs.ReadFile(other, name, 1<<20)
	require.NoError(t, err)
	require.NoError(t, vfs.WriteFile(fsys, name, b))
	_, _, err = Open(fsys, smallSegments())
	require.ErrorIs(t, err, ErrCorrupt)
}

// Nothing is left of the last frames, so only the missing seal shows the loss.
func TestCleanLogWithoutItsEndIsRefused(t *testing.T) {
	fsys := vfs.NewMemory()
	l, _ := mustOpen(t, fsys, smallSegments())
	var h history
	mustAppend(t, l, h.run(2, 100))
	end := l.active().end
	mustAppend(t, l, h.run(2, 100))
	require.NoError(t, l.Close())
	patch(t, fsys, l.path(segmentName(0)), end, make([]byte, 2000))
	o := smallSegments()
	o.Clean = true
	_, _, err := Open(fsys, o)
	require.ErrorIs(t, err, ErrCorrupt)
}

// An operation that fails once while the log is opened must not look like the end of the log.
func TestFailureInOpenLosesNoRecord(t *testing.T) {
	for failing, failed := 1, true; failed; failing++ {
		fsys := vfs.NewMemory()
		last := withSegments(t, fsys, 1500).LastZxid()
		fsys.SimulateProcessDeath()
		operations := 0
		l, _, err := Open(vfs.Faulty{Base: fsys, Hook: func(vfs.Op, string) error {
			if operations++; operations == failing {
				return syscall.EIO
			}
			return nil
		}}, smallSegments())
		failed = operations >= failing
		if err != nil {
			l, _ = mustOpen(t, fsys, smallSegments())
		}
		require.Equal(t, last, l.LastZxid(), "operation %d has failed", failing)
	}
}

func TestCheckFindsDamageInEachSegment(t *testing.T) {
	for i := range 4 {
		for _, offset := range []int64{40, segmentHeader + frameHeader + 50} {
			fsys := vfs.NewMemory()
			l := withSegments(t, fsys, 1500)
			require.NoError(t, fsys.FlipBit(l.path(l.segs[i].name), offset))
			checkAll(l)
			damage := l.Damage()
			require.Error(t, damage.Err, "segment %d, offset %d", i, offset)
			require.Equal(t, i == 3, damage.Active)

			require.NoError(t, l.RollIfDamaged())
			require.NoError(t, l.TrimThrough(damage.Through))
			require.NoError(t, l.Damage().Err)
			require.Len(t, l.segs, max(1, 3-i), "the undamaged segments after it stay")
		}
	}
}

func TestLackOfDescriptorsIsNoDamage(t *testing.T) {
	var lack error
	l := withSegments(t, vfs.Faulty{Base: vfs.NewMemory(), Hook: func(op vfs.Op, _ string) error {
		if op.OpensFile() {
			return lack
		}
		return nil
	}}, 1500)
	lack = syscall.EMFILE
	checkAll(l)
	require.NoError(t, l.Damage().Err)
}

// Rule keep-good-snapshots: records go only if a snapshot has them, and those of the newest segment never do.
func TestDamagedSegmentIsDroppedOnlyIfCovered(t *testing.T) {
	fsys := vfs.NewMemory()
	l := withSegments(t, fsys, 1500)
	segments := l.segs
	require.NoError(t, l.Close())
	for _, step := range []struct {
		damaged  int
		snapshot zxid.Zxid
		left     int
	}{{3, l.LastZxid(), 4}, {1, segments[2].base - 1, 4}, {1, segments[2].base, 2}} {
		_, err := DropSegmentsThroughDamage(fsys, dir, &CorruptError{File: segments[step.damaged].name}, step.snapshot)
		require.NoError(t, err)
		names, err := segmentNames(fsys, dir)
		require.NoError(t, err)
		require.Len(t, names, step.left, "%+v", step)
	}
}

// A file that is reused gets new frames, which its reader would take for damage. A damaged one may fail again.
func TestSegmentInUseOrDamagedIsNotReused(t *testing.T) {
	l := withSegments(t, vfs.NewMemory(), 1500)
	require.NoError(t, l.acquire(l.segs[0]))
	l.noteDamage(l.segs[1], syscall.EIO)
	require.NoError(t, l.TrimThrough(l.segs[2].base))
	require.Zero(t, l.Stats().Recycled)
	require.NoError(t, l.TrimThrough(l.LastZxid()))
	require.EqualValues(t, 1, l.Stats().Recycled)
}

func TestTruncationOutsideTheLogChangesNothing(t *testing.T) {
	l := withSegments(t, vfs.NewMemory(), 1500)
	require.NoError(t, l.TrimThrough(l.segs[1].base))
	before := content(t, l)
	require.ErrorIs(t, l.TruncateAfter(zxid.New(1, 0)), ErrTrimmed)
	require.ErrorIs(t, l.TruncateAfter(l.LastZxid()+1), ErrUnknown)
	require.NoError(t, l.Sync())
	require.Equal(t, before, content(t, l))
}
