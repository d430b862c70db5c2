package wal

import (
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// heldFiles is a file system in which another program reads some files, as on Windows.
type heldFiles struct {
	vfs.FS
	names []string
	err   error
}

func (h *heldFiles) holds(name string) bool { return slices.Contains(h.names, path.Base(name)) }

func (h *heldFiles) Rename(oldName, newName string) error {
	if h.holds(oldName) || h.holds(newName) {
		return h.err
	}
	return h.FS.Rename(oldName, newName)
}

func (h *heldFiles) Remove(name string) error {
	if h.holds(name) {
		return h.err
	}
	return h.FS.Remove(name)
}

func (h *heldFiles) OpenWrite(name string) (vfs.File, error) {
	if h.holds(name) {
		return nil, h.err
	}
	return h.FS.OpenWrite(name)
}

func (h *heldFiles) list(t *testing.T, prefix string) []string {
	t.Helper()
	names, err := h.List(dir)
	require.NoError(t, err)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, prefix) })
}

// heldLog is a log of several segments on heldFiles.
type heldLog struct {
	*Log
	files   *heldFiles
	history history
}

func newHeldLog(t *testing.T) *heldLog {
	t.Helper()
	l := &heldLog{files: &heldFiles{FS: vfs.NewMemory(), err: vfs.ErrInUse}}
	l.Log, _ = mustOpen(t, l.files, smallSegments())
	l.fillSegments(t, 4)
	return l
}

func (l *heldLog) fillSegments(t *testing.T, count int) {
	t.Helper()
	for want := len(l.segs) + count; len(l.segs) < want; {
		mustAppend(t, l.Log, l.history.noisy(1, 500, 500))
	}
}

// requireRestart checks that a new start finds the end of the log.
func (l *heldLog) requireRestart(t *testing.T) {
	t.Helper()
	last := l.LastZxid()
	require.NoError(t, l.Close())
	_, recovered := mustOpen(t, l.files.FS, smallSegments())
	require.Equal(t, last, recovered.Last)
}

func TestSegmentInUseWaitsForTheNextPurge(t *testing.T) {
	l := newHeldLog(t)
	before, all := l.files.list(t, segmentPrefix), content(t, l.Log)
	l.files.names = before[1:2]
	require.Equal(t, all, content(t, l.Log))
	require.ErrorIs(t, l.TrimThrough(l.LastZxid()), vfs.ErrInUse)
	require.Equal(t, before[1:], l.files.list(t, segmentPrefix), "the files must have no gap")
	l.fillSegments(t, 1)

	l.files.names = nil
	require.NoError(t, l.TrimThrough(l.LastZxid()))
	require.Len(t, l.files.list(t, segmentPrefix), 1)
	l.requireRestart(t)
}

func TestRestartBeforeThePostponedPurge(t *testing.T) {
	l := newHeldLog(t)
	l.files.names = l.files.list(t, segmentPrefix)[1:2]
	require.ErrorIs(t, l.TrimThrough(l.LastZxid()), vfs.ErrInUse)
	l.requireRestart(t)
}

func TestOtherErrorOfAPurgeIsFinal(t *testing.T) {
	l := newHeldLog(t)
	l.files.names, l.files.err = l.files.list(t, segmentPrefix)[:1], syscall.EBUSY
	require.ErrorIs(t, l.TrimThrough(l.LastZxid()), syscall.EBUSY)
	require.ErrorIs(t, l.Append(l.history.run(1, 10)), ErrFailed)
}

func TestSparesInUseAreNotRecycled(t *testing.T) {
	l := newHeldLog(t)
	require.NoError(t, l.TrimThrough(l.LastZxid()))
	require.NoError(t, l.prepareSpareSegment()) // one spare is already open when the reader comes
	held := l.files.list(t, sparePrefix)
	require.Len(t, held, 2)
	l.files.names = held
	l.fillSegments(t, 3)

	l.files.names = nil
	require.NoError(t, l.TrimThrough(l.LastZxid()))
	require.NotSubset(t, l.files.list(t, sparePrefix), held)
	l.requireRestart(t)
}

func TestRebaseLeavesSegmentsInUse(t *testing.T) {
	l := newHeldLog(t)
	l.files.names = l.files.list(t, segmentPrefix)[:2]
	base := l.segs[1]
	require.NoError(t, l.ResetTo(l.LastZxid()+10, 7))
	require.Len(t, l.files.list(t, segmentPrefix), 3)

	l.files.names = nil
	require.NoError(t, l.ResetTo(base.base, base.chain)) // this takes the name of an obsolete file
	require.NoError(t, l.TrimThrough(l.LastZxid()))
	require.Equal(t, []string{base.name}, l.files.list(t, segmentPrefix))
	l.requireRestart(t)
}

func TestTruncationWithASpareInUseSurvivesAPowerCut(t *testing.T) {
	l := newHeldLog(t)
	last, kept := l.LastZxid(), content(t, l.Log)
	mustAppend(t, l.Log, l.history.run(1, 10))
	require.NoError(t, l.prepareSpareSegment())
	l.files.names = l.files.list(t, sparePrefix)
	require.NoError(t, l.TruncateAfter(last))

	memory, ok := l.files.FS.(*vfs.Memory)
	require.True(t, ok)
	for seed := range uint64(10) {
		restarted, _ := mustOpen(t, memory.CloneAfterPowerCut(rand.New(rand.NewPCG(seed, 1))), smallSegments())
		require.Equal(t, kept, content(t, restarted))
	}
}
