package wal

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

func TestLazySealSurvivesTheProcess(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		fsys := vfs.NewMemory()
		l, _ := mustOpen(t, fsys, smallSegments())
		var h history
		mustAppend(t, l, h.run(1, 100))
		l.SetCommitted(h.last)
		require.NoError(t, l.SealWithoutFsync())
		fsys.SimulateProcessDeath()
		if damaged {
			require.NoError(t, fsys.FlipBit(l.path(l.active().name), segmentHeader+frameHeader+50))
			_, _, err := Open(fsys, smallSegments())
			require.ErrorIs(t, err, ErrCorrupt)
			continue
		}
		l, found := mustOpen(t, fsys, smallSegments())
		require.Equal(t, Recovered{Last: h.last}, found)
		require.Equal(t, h.last, l.Committed())
	}
}

func TestOnlyRecordsNeedASync(t *testing.T) {
	syncs := 0
	l, _ := mustOpen(t, vfs.Faulty{Base: vfs.NewMemory(), Hook: func(op vfs.Op, _ string) error {
		if op == vfs.OpSync {
			syncs++
		}
		return nil
	}}, smallSegments())
	var h history
	for range 3 {
		syncs = 0
		require.NoError(t, l.Append(h.run(1, 10)))
		require.NoError(t, l.Sync())
		require.Equal(t, 1, syncs)
		require.NoError(t, l.SealWithoutFsync())
		l.SetCommitted(h.last) // as on a leader whose followers are far away
		require.NoError(t, l.SealWithoutFsync())
		require.NoError(t, l.Sync())
		require.Equal(t, 1, syncs)
	}
}

func TestCleanShutdownAfterLazySeals(t *testing.T) {
	for seed := range uint64(30) {
		fsys := vfs.NewMemory()
		o := smallSegments()
		l, _ := mustOpen(t, fsys, o)
		var h history
		records := h.run(1+int(seed%3), 100)
		mustAppend(t, l, records)
		for _, r := range records {
			l.SetCommitted(r.Zxid)
			require.NoError(t, l.SealWithoutFsync())
		}
		require.NoError(t, l.Close())
		o.Clean = true
		l, found := mustOpen(t, fsys.CloneAfterPowerCut(rand.New(rand.NewPCG(seed, 1))), o)
		require.Equal(t, Recovered{Last: h.last}, found)
		require.Equal(t, h.last, l.Committed())
	}
}

// A copy of the segment would take time, and space that the disk may lack.
func TestLazySealsNeedNoCopyAfterAKill(t *testing.T) {
	for seed := range uint64(30) {
		fsys := vfs.NewMemory()
		o := smallSegments()
		l, _ := mustOpen(t, fsys, o)
		var h history
		records := h.run(1+int(seed%5), 100)
		mustAppend(t, l, records)
		for _, r := range records {
			l.SetCommitted(r.Zxid)
			require.NoError(t, l.SealWithoutFsync())
		}
		size := l.Bytes()
		fsys.SimulateProcessDeath()
		l, found := mustOpen(t, fsys, o)
		require.Equal(t, Recovered{Last: h.last}, found)
		require.Equal(t, size, l.Bytes())

		o.Clean = true
		l, found = mustOpen(t, fsys.CloneAfterPowerCut(rand.New(rand.NewPCG(seed, 1))), o)
		require.Equal(t, Recovered{Last: h.last}, found)
		require.Equal(t, h.last, l.Committed())
	}
}
