package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// patch overwrites bytes of a file.
func patch(t *testing.T, fsys vfs.FS, name string, off int64, b []byte) {
	t.Helper()
	f, err := fsys.OpenWrite(name)
	require.NoError(t, err)
	_, err = f.WriteAt(b, off)
	require.NoError(t, err)
	require.NoError(t, f.Sync())
	require.NoError(t, f.Close())
}

// TestEndOfLog is the table of rule damage-is-not-a-torn-tail. The frames after an invalid one
// decide whether it is corruption or a torn tail.
func TestEndOfLog(t *testing.T) {
	t.Run("plain", func(t *testing.T) { testEndOfLog(t, 1200, false) })
	t.Run("compressed", func(t *testing.T) { testEndOfLog(t, 900, true) })
}

// testEndOfLog runs the table with frames of one record of 1200 bytes. Each takes more than 900
// bytes on disk, including two whole sectors.
func testEndOfLog(t *testing.T, noise int, packed bool) {
	var h history
	recs := h.noisy(5, 1200, noise)
	sizes := framesOf(t, recs, packed)
	frameAt := func(i int) int64 {
		off := int64(segmentHeader)
		for _, size := range sizes[:i] {
			off += size
		}
		return off
	}
	first := dir + "/" + segmentName(0)
	zeros := make([]byte, 2048)
	type damage struct {
		off int64
		b   []byte // nil: one bit flips
	}
	tests := []struct {
		name      string
		synced    int  // how many of the four frames are fsynced
		seal      bool // there is a seal after the fourth frame
		afterSeal bool // there is a fifth frame after the seal
		clean     bool
		damage    []damage
		left      int // number of frames left; -1 means corruption
		torn      bool
		doubtful  bool
	}{
		{name: "untouched, not synced", left: 4},
		{name: "untouched, sealed, clean", synced: 4, seal: true, clean: true, left: 4},
		{name: "last frame never written", damage: []damage{{frameAt(3), zeros}}, left: 3},
		{name: "middle of the last frame never written",
			damage: []damage{{(frameAt(3) + 511) / 512 * 512, zeros[:512]}}, left: 3, torn: true},
		{name: "last record rots", damage: []damage{{frameAt(3) + 700, nil}}, left: 3, torn: true, doubtful: true},
		{name: "last header rots", damage: []damage{{frameAt(3) + 20, nil}}, left: 3, torn: true},
		{name: "unsynced frames, the first of them lost", synced: 2, damage: []damage{{frameAt(2) + 100, nil}},
			left: 2, torn: true, doubtful: true},
		{name: "synced frame rots, a later one knows", synced: 2, damage: []damage{{frameAt(1) + 100, nil}}, left: -1},
		{name: "synced header rots, a later one knows", synced: 3, damage: []damage{{frameAt(0) + 1, nil}}, left: -1},
		{name: "sealed record rots", synced: 4, seal: true, damage: []damage{{frameAt(3) + 100, nil}}, left: -1},
		{name: "sealed frame reads as never written", synced: 4, seal: true,
			damage: []damage{{frameAt(3), zeros[:sizes[3]]}}, left: -1},
		{name: "seal rots", synced: 4, seal: true, damage: []damage{{frameAt(4) + 17, nil}}, left: 4, torn: true},
		{name: "seal rots after a clean shutdown", synced: 4, seal: true, clean: true,
			damage: []damage{{frameAt(4) + 17, nil}}, left: -1},
		{name: "torn behind the seal", synced: 4, seal: true, afterSeal: true,
			damage: []damage{{frameAt(4) + frameHeader + 100, nil}}, left: 4, torn: true, doubtful: true},
		{name: "torn behind the seal although clean", synced: 4, seal: true, afterSeal: true, clean: true,
			damage: []damage{{frameAt(4) + frameHeader + 100, nil}}, left: -1},
		{name: "torn although clean", clean: true, damage: []damage{{frameAt(3) + 700, nil}}, left: -1},
		{name: "header of the segment rots", damage: []damage{{40, nil}}, left: -1},
	}
	for _, tt := range tests {
		fsys := vfs.NewMemory()
		o := smallSegments()
		o.SegmentBytes = 16 << 10
		l, _ := mustOpen(t, fsys, o)
		recs, afterSeal := recs[:4], recs[4:]
		for i, r := range recs {
			require.NoError(t, l.Append([]record.Record{r}))
			if i < tt.synced {
				require.NoError(t, l.Sync())
			}
		}
		if tt.seal {
			require.NoError(t, l.WriteSeal())
		}
		if tt.afterSeal {
			require.NoError(t, l.Append(afterSeal))
		}
		for _, d := range tt.damage {
			if d.b == nil {
				require.NoError(t, fsys.FlipBit(first, d.off))
			} else {
				patch(t, fsys, first, d.off, d.b)
			}
		}
		before, err := vfs.ReadFile(fsys, first, 1<<20)
		require.NoError(t, err)
		o.Clean = tt.clean
		l, rec, err := Open(fsys, o)
		if tt.left < 0 {
			var where *CorruptError
			if !errors.Is(err, ErrCorrupt) || !errors.As(err, &where) || where.File != segmentName(0) {
				t.Errorf("%s: got %v, want ErrCorrupt", tt.name, err)
			}
			if after, err := vfs.ReadFile(fsys, first, 1<<20); err != nil || !bytes.Equal(before, after) {
				t.Errorf("%s: Open changed the damaged file, %v", tt.name, err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", tt.name, err)
			continue
		}
		if got := content(t, l); !bytes.Equal(got, raw(recs[:tt.left])) {
			t.Errorf("%s: %d bytes left, want %d records", tt.name, len(got), tt.left)
		}
		if (rec.Torn != nil) != tt.torn || tt.torn && rec.Torn.Doubtful != tt.doubtful {
			t.Errorf("%s: got torn %+v, want %v, doubtful %v", tt.name, rec.Torn, tt.torn, tt.doubtful)
		}
		// The torn tail must be removed from the file too, so that it does not reappear.
		o.Clean = false
		if _, again, err := Open(fsys, o); err != nil || again.Torn != nil || again.Last != rec.Last {
			t.Errorf("%s: second Open: got %+v, %v, want last %v and no torn tail", tt.name, again, err, rec.Last)
		}
	}
}

// TestMiddleOfTheLogIsNeverRemoved damages every byte of an older segment.
func TestMiddleOfTheLogIsNeverRemoved(t *testing.T) {
	fsys := vfs.NewMemory()
	l, _ := mustOpen(t, fsys, smallSegments())
	var h history
	mustAppend(t, l, h.run(40, 200))
	name := dir + "/" + l.segs[1].name
	end := l.segs[1].end
	require.NoError(t, l.Close())
	for off := int64(0); off < end; off += 13 {
		if off >= headerBytes-4 && off < segmentHeader {
			continue // unused
		}
		require.NoError(t, fsys.FlipBit(name, off))
		if _, _, err := Open(fsys, smallSegments()); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("bit flipped at %d: got %v, want ErrCorrupt", off, err)
		}
		require.NoError(t, fsys.FlipBit(name, off))
	}
	require.NoError(t, fsys.Remove(name))
	if _, _, err := Open(fsys, smallSegments()); !errors.Is(err, ErrCorrupt) {
		t.Errorf("segment missing: got %v, want ErrCorrupt", err)
	}
}

// TestDamageWhileTheLogIsOpen: readers must detect the damage.
func TestDamageWhileTheLogIsOpen(t *testing.T) {
	fsys := vfs.NewMemory()
	l, _ := mustOpen(t, fsys, smallSegments())
	var h history
	mustAppend(t, l, h.run(4, 100))
	require.NoError(t, fsys.FlipBit(dir+"/"+segmentName(0), segmentHeader+frameHeader+50))
	if _, err := l.Read(0, 1000, nil); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Read: got %v, want ErrCorrupt", err)
	}
	if err := l.TruncateAfter(zxid.New(1, 1)); !errors.Is(err, ErrCorrupt) {
		t.Errorf("TruncateAfter: got %v, want ErrCorrupt", err)
	}
}

// TestOldContentIsIgnored writes a valid frame of an older generation at the position of the next frame.
func TestOldContentIsIgnored(t *testing.T) {
	fsys := vfs.NewMemory()
	l, _ := mustOpen(t, fsys, smallSegments())
	var h history
	recs := h.run(3, 100)
	mustAppend(t, l, recs[:2])
	end := l.active().end
	l.encode(l.active(), recs[2:], 0)
	binary.LittleEndian.PutUint64(l.buf[8:], l.active().generation-1)
	binary.LittleEndian.PutUint32(l.buf[4:], frameChecksum(l.buf, end))
	patch(t, fsys, dir+"/"+segmentName(0), end, l.buf)
	_, rec := mustOpen(t, fsys, smallSegments())
	if rec.Last != recs[1].Zxid || rec.Torn != nil {
		t.Errorf("got last %v, torn %+v, want %v", rec.Last, rec.Torn, recs[1].Zxid)
	}
}

// FuzzOpen opens a log whose newest segment has arbitrary content. It must not panic or use much
// more memory than the file's size, and accepted records must survive a second Open.
func FuzzOpen(f *testing.F) {
	var h history
	mem := vfs.NewMemory()
	l, _, err := Open(mem, smallSegments())
	require.NoError(f, err)
	for _, r := range h.run(5, 100) {
		require.NoError(f, errors.Join(l.Append([]record.Record{r}), l.Sync()))
	}
	seed, err := vfs.ReadFile(mem, dir+"/"+segmentName(0), 1<<20)
	require.NoError(f, err)
	f.Add(seed[segmentHeader:l.active().end])
	require.NoError(f, errors.Join(l.Append(h.noisy(9, 80, 20)), l.Append(h.noisy(9, 80, 80)), l.WriteSeal()))
	seed, err = vfs.ReadFile(mem, dir+"/"+segmentName(0), 1<<20)
	require.NoError(f, err)
	f.Add(seed[segmentHeader:l.active().end])
	f.Add(seed[segmentHeader : l.active().end-30])
	f.Add([]byte{})
	head := header{generation: l.active().generation}.encode()
	f.Fuzz(func(t *testing.T, b []byte) {
		fsys := vfs.NewMemory()
		require.NoError(t, fsys.MkdirAll(dir))
		c, err := fsys.Create(dir + "/" + segmentName(0))
		require.NoError(t, err)
		_, err = c.WriteAt(append(head, b...), 0)
		require.NoError(t, err)
		var l *Log
		var rec Recovered
		allocated := allocation.Bytes(func() { l, rec, err = Open(fsys, smallSegments()) })
		if got, most := allocated, uint64(64*len(b)+4<<20); got > most {
			t.Errorf("Open of %d bytes allocates %d, want at most %d", len(b), got, most)
		}
		if err != nil {
			if !errors.Is(err, ErrCorrupt) {
				t.Errorf("got %v", err)
			}
			return
		}
		got := content(t, l)
		_, again, err := Open(fsys, smallSegments())
		if err != nil || again.Last != rec.Last || again.Torn != nil {
			t.Errorf("second Open: got %+v, %v, want last %v", again, err, rec.Last)
		}
		if !bytes.Equal(content(t, l), got) {
			t.Errorf("content changed")
		}
	})
}
