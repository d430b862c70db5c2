package wal

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestInspectWhileTheLogIsOpen(t *testing.T) {
	fs := vfs.NewMemory()
	l, _, err := Open(fs, Options{Dir: "/log", SegmentBytes: 4096, Create: true})
	require.NoError(t, err)
	chain, z := uint64(0), zxid.New(1, 0)
	for i := range 100 {
		kind := record.Transaction
		if i == 0 {
			kind = record.Epoch
		}
		raw := record.Append(nil, chain, z, kind, []byte("some body of a transaction"))
		r, err := record.Decode(raw)
		require.NoError(t, err)
		require.NoError(t, l.Append([]record.Record{r}))
		require.NoError(t, l.Sync())
		require.NoError(t, l.PreallocateNextSegment())
		chain, z = r.Chain, z+1
	}
	l.SetCommitted(zxid.New(1, 70))
	require.NoError(t, l.WriteSeal())
	var got []zxid.Zxid
	base, committed, err := ForEachCommittedRecord(fs, "/log", func(r record.Record) error {
		got = append(got, r.Zxid)
		return nil
	})
	if err != nil || base != 0 || committed != zxid.New(1, 70) {
		t.Errorf("base %v, committed %v, %v; want 0, 0x100000046, nil", base, committed, err)
	}
	if len(got) != 71 || got[0] != zxid.New(1, 0) || got[70] != zxid.New(1, 70) {
		t.Errorf("%d records up to %v; want 71 up to 0x100000046", len(got), got[len(got)-1])
	}
	if err := l.Close(); err != nil {
		t.Errorf("closing the log after Inspect: %v", err)
	}
}

// TestInspectWhileSegmentsAreRemoved: a server removes segments that its snapshots have made superfluous.
func TestInspectWhileSegmentsAreRemoved(t *testing.T) {
	for removedAt := range 12 {
		disk := vfs.NewMemory()
		l, _ := mustOpen(t, disk, smallSegments())
		recs := new(history).run(100, 500)
		mustAppend(t, l, recs)
		last := recs[len(recs)-1].Zxid
		l.SetCommitted(last)
		require.NoError(t, l.WriteSeal())
		opened := 0
		running := vfs.Faulty{Base: disk, Hook: func(op vfs.Op, name string) error {
			if op == vfs.OpOpen && strings.Contains(name, segmentPrefix) {
				if opened++; opened == removedAt+1 {
					require.NoError(t, l.TrimThrough(last))
				}
			}
			return nil
		}}
		var got zxid.Zxid
		_, committed, err := ForEachCommittedRecord(running, dir, func(r record.Record) error {
			got = r.Zxid
			return nil
		})
		if err != nil || committed != last || got != last {
			t.Errorf("segments were removed when the reader opened number %d: read up to %v, committed %v, %v; want %v", removedAt+1, got, committed, err, last)
		}
		require.NoError(t, l.Close())
	}
}

// TestInspectWhileTheLogGrows: a frame that the reader has missed is no damage.
func TestInspectWhileTheLogGrows(t *testing.T) {
	disk := vfs.NewMemory()
	l, _ := mustOpen(t, disk, Options{Dir: dir, SegmentBytes: 4 * windowSize, Create: true})
	h := new(history)
	mustAppend(t, l, h.run(5, 100))
	writes, reads := 0, 0
	running := vfs.Faulty{Base: disk, Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpOpen {
			reads = 0
		}
		if reads++; op == vfs.OpRead && strings.Contains(name, segmentPrefix) && reads < 4 && writes < 15 {
			writes++
			mustAppend(t, l, h.run(1, 100))
			mustAppend(t, l, h.run(1, 100)) // says that the one before is durable
		}
		return nil
	}}
	_, _, err := ForEachCommittedRecord(running, dir, func(record.Record) error { return nil })
	assert.NoError(t, err)
	require.NoError(t, l.Close())
}

// TestInspectWhileSegmentsAreReused: the content of a segment that the server reuses is gone, but not damaged.
func TestInspectWhileSegmentsAreReused(t *testing.T) {
	disk := vfs.NewMemory()
	l, _ := mustOpen(t, disk, smallSegments())
	h := new(history)
	mustAppend(t, l, h.run(100, 500))
	l.SetCommitted(h.last)
	require.NoError(t, l.WriteSeal())
	last := h.last
	read := 0
	_, _, err := ForEachCommittedRecord(disk, dir, func(record.Record) error {
		if read++; read == 1 {
			require.NoError(t, l.TrimThrough(last))
			mustAppend(t, l, h.noisy(100, 500, 500))
			require.NoError(t, l.WriteSeal())
		}
		return nil
	})
	if !errors.Is(err, errChanged) {
		t.Errorf("got %v after %d records, want %v", err, read, errChanged)
	}
	if l.Stats().Recycled == 0 {
		t.Error("no segment was reused")
	}
	require.NoError(t, l.Close())
}
