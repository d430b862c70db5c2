package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// frameAt describes a frame with records in a file.
type frameAt struct {
	frame
	off int64
}

// frames returns the frames of the newest segment, without seals.
func frames(t *testing.T, l *Log) []frameAt {
	t.Helper()
	s := l.active()
	b := make([]byte, s.end)
	_, err := s.f.ReadAt(b, 0)
	require.NoError(t, err)
	var out []frameAt
	for off := int64(segmentHeader); off < s.end; {
		h, ok := getFrame(b[off:], off, s.header)
		if !ok {
			t.Fatalf("no frame at %d", off)
		}
		if !h.isSeal() {
			out = append(out, frameAt{h, off})
		}
		off += frameHeader + h.length
	}
	return out
}

// framesOf writes each record in its own frame and returns the frames' sizes on disk. Either all or
// none must be compressed.
func framesOf(t *testing.T, recs []record.Record, packed bool) []int64 {
	t.Helper()
	l, _ := mustOpen(t, vfs.NewMemory(), largeSegments())
	mustAppend(t, l, recs)
	var sizes []int64
	for _, f := range frames(t, l) {
		if f.packed != packed {
			t.Fatalf("frame at %d compressed: %v, want %v", f.off, f.packed, packed)
		}
		sizes = append(sizes, frameHeader+f.length)
	}
	return sizes
}

// largeSegments returns options with a segment that is large enough for a whole test.
func largeSegments() Options { return Options{Dir: dir, SegmentBytes: 1 << 20, Create: true} }

// TestFrames checks which frames are compressed, and that readers see no difference.
func TestFrames(t *testing.T) {
	const h = record.HeaderSize
	most := frameTarget - frameHeader // maximum for several records
	tests := []struct {
		name               string
		count, size, noise int // of a batch's records; sizes without headers
		want               string
	}{
		{"one short record", 1, 100, 0, "."},
		{"a sector", 1, 512 - h, 0, "."},
		{"a byte more than a sector", 1, 513 - h, 0, "c"},
		{"a sector of two", 2, 256 - h, 0, "."},
		{"more than a sector of two", 2, 257 - h, 0, "c"},
		{"identical bodies", 100, 191, 0, "c"},
		{"noise", 100, 191, 191, "."},
		{"too little to save", 1, 4000, 3600, "."},
		{"enough to save", 1, 4000, 3400, "c"},
		{"several that fill a frame", 2, most/2 - h, 0, "c"},
		{"one too many for a frame", 2, most/2 - h + 1, 0, "cc"},
		{"three frames", 300, 600, 10, "ccc"},
		{"one that fills a frame", 1, most - h, 0, "c"},
		{"the longest that is compressed", 1, frameTarget - h, 0, "c"},
		{"one byte longer", 1, frameTarget - h + 1, 0, "."},
		{"much longer", 1, 4*frameTarget - h, 0, "."},
		{"noise of the maximum length", 1, frameTarget - h, frameTarget - h, "."},
	}
	for _, tt := range tests {
		fsys := vfs.NewMemory()
		l, _ := mustOpen(t, fsys, largeSegments())
		var hist history
		recs := hist.noisy(tt.count, tt.size, tt.noise)
		require.NoError(t, l.Append(recs))
		kinds, count := "", 0
		for _, f := range frames(t, l) {
			kinds += map[bool]string{true: "c", false: "."}[f.packed]
			count += int(f.count)
		}
		if kinds != tt.want || count != tt.count {
			t.Errorf("%s: got frames %q of %d records, want %q of %d", tt.name, kinds, count, tt.want, tt.count)
		}
		if got, want := l.Stats().Bytes, uint64(l.active().end-segmentHeader); got != want {
			t.Errorf("%s: Stats.Bytes is %d, but %d bytes were written", tt.name, got, want)
		}
		if got := content(t, l); !bytes.Equal(got, raw(recs)) {
			t.Errorf("%s: read %d bytes, want %d", tt.name, len(got), len(raw(recs)))
		}
		require.NoError(t, l.Close())
		o := largeSegments()
		o.Clean = true
		l, rec := mustOpen(t, fsys, o)
		if rec.Last != hist.last || l.LastChainHash() != hist.chain || !bytes.Equal(content(t, l), raw(recs)) {
			t.Errorf("%s: reopened: got %+v, want last %v", tt.name, rec, hist.last)
		}
	}
}

// bothKinds runs a test with a log of three frames of several records: once with a plain last
// frame, and once with a compressed one.
func bothKinds(t *testing.T, test func(t *testing.T, fsys *vfs.Memory, l *Log, recs []record.Record, last frameAt)) {
	for name, noise := range map[string]int{"plain": 90, "compressed": 30} {
		t.Run(name, func(t *testing.T) {
			fsys := vfs.NewMemory()
			l, _ := mustOpen(t, fsys, smallSegments())
			var h history
			recs := h.noisy(21, 90, noise)
			for i := 0; i < len(recs); i += 7 {
				require.NoError(t, l.Append(recs[i:i+7]))
			}
			require.NoError(t, l.Sync())
			all := frames(t, l)
			if len(all) != 3 || all[2].packed != (noise < 90) {
				t.Fatalf("got frames %+v, want three", all)
			}
			test(t, fsys, l, recs, all[2])
		})
	}
}

// TestEveryFlippedBitOfAFrame: neither a restart nor the running log ever returns damaged records.
func TestEveryFlippedBitOfAFrame(t *testing.T) {
	bothKinds(t, func(t *testing.T, fsys *vfs.Memory, l *Log, recs []record.Record, last frameAt) {
		name, whole, before := dir+"/"+segmentName(0), raw(recs), raw(recs[:14])
		file, err := vfs.ReadFile(fsys, name, 1<<20)
		require.NoError(t, err)
		harmless := 0
		for bit := range 8 * int(frameHeader+last.length) {
			off := last.off + int64(bit/8)
			flipped := file[off] ^ 1<<(bit%8)
			patch(t, fsys, name, off, []byte{flipped})
			var got []byte
			err := l.ForEach(0, func(recs []record.Record) error {
				got = append(got, raw(recs)...)
				return nil
			})
			if !bytes.HasPrefix(whole, got) || len(got) < len(before) || (err == nil) != (len(got) == len(whole)) ||
				err != nil && !errors.Is(err, ErrCorrupt) {
				t.Fatalf("bit %d: read %d bytes, %v", bit, len(got), err)
			}
			copied := vfs.NewMemory()
			putFile(t, copied, name, slices.Concat(file[:off], []byte{flipped}, file[off+1:]))
			again, rec := mustOpen(t, copied, smallSegments())
			switch got := content(t, again); {
			case bytes.Equal(got, whole) && rec.Torn == nil:
				harmless++
			case !bytes.Equal(got, before) || rec.Torn == nil && bit >= 128:
				t.Fatalf("bit %d: reopened with %d bytes, torn %+v", bit, len(got), rec.Torn)
			}
			patch(t, fsys, name, off, file[off:off+1])
		}
		// Some bits make no difference, because a block can encode the same data in several ways.
		if harmless > 0 && !last.packed || harmless > 20 {
			t.Errorf("%d flipped bits make no difference, more than expected", harmless)
		}
	})
}

// putFile creates a file with the given content.
func putFile(t *testing.T, fsys vfs.FS, name string, b []byte) {
	t.Helper()
	require.NoError(t, fsys.MkdirAll(dir))
	f, err := fsys.Create(name)
	require.NoError(t, err)
	_, err = f.WriteAt(b, 0)
	require.NoError(t, errors.Join(err, f.Sync(), f.Close()))
}

// TestFrameTruncatedAtEveryByte: an incomplete write is a torn tail, whether it is followed by
// zeros or by the end of the file.
func TestFrameTruncatedAtEveryByte(t *testing.T) {
	bothKinds(t, func(t *testing.T, fsys *vfs.Memory, _ *Log, recs []record.Record, last frameAt) {
		name := dir + "/" + segmentName(0)
		file, err := vfs.ReadFile(fsys, name, 1<<20)
		require.NoError(t, err)
		end := int64(len(bytes.TrimRight(file, "\x00"))) // a block may end with zeros
		for n := range end - last.off {
			for _, rest := range []int{0, len(file) - int(last.off+n)} {
				copied := vfs.NewMemory()
				putFile(t, copied, name, append(slices.Clone(file[:last.off+n]), make([]byte, rest)...))
				l, rec := mustOpen(t, copied, smallSegments())
				// An incomplete frame is recognised if its generation is there, possibly completed
				// by the zeros after it.
				known := n >= 16 || rest > 0 && n >= 9
				if got := content(t, l); !bytes.Equal(got, raw(recs[:14])) || (rec.Torn != nil) != known {
					t.Fatalf("%d bytes of the frame, followed by %d zeros: got %d bytes, torn %+v", n, rest, len(got), rec.Torn)
				}
				require.NoError(t, l.Close())
			}
		}
	})
}

// TestPositionsInsideAFrame reads from every record and truncates to every record.
func TestPositionsInsideAFrame(t *testing.T) {
	bothKinds(t, func(t *testing.T, fsys *vfs.Memory, l *Log, recs []record.Record, _ frameAt) {
		name := dir + "/" + segmentName(0)
		file, err := vfs.ReadFile(fsys, name, 1<<20)
		require.NoError(t, err)
		for i, r := range recs {
			rest := raw(recs[i+1:])
			if got, err := l.Read(r.Zxid, 1<<20, nil); err != nil || !bytes.Equal(got, rest) {
				t.Errorf("Read(%v): got %d bytes, %v, want %d", r.Zxid, len(got), err, len(rest))
			}
			if got, err := l.Read(r.Zxid, 250, nil); err != nil || !bytes.HasPrefix(rest, got) ||
				len(got) != min(len(rest), 228) {
				t.Errorf("Read(%v) of two records: got %d bytes, %v", r.Zxid, len(got), err)
			}
			copied := vfs.NewMemory()
			putFile(t, copied, name, file)
			cut, _ := mustOpen(t, copied, smallSegments())
			end := cut.active().end
			err := cut.TruncateAfter(r.Zxid)
			chain := cut.LastChainHash()
			if err != nil || chain != r.Chain || cut.active().end > end+sectorBytes {
				t.Fatalf("TruncateAfter(%v): got %x, %v, %d bytes of %d", r.Zxid, chain, err, cut.active().end, end)
			}
			h := history{r.Zxid, chain}
			more := append([]record.Record{h.add(zxid.New(2, 0), "two")}, h.run(9, 90)...)
			require.NoError(t, cut.Append(more))
			want := append(raw(recs[:i+1]), raw(more)...)
			require.NoError(t, cut.Close())
			if cut, _ = mustOpen(t, copied, smallSegments()); !bytes.Equal(content(t, cut), want) {
				t.Errorf("reopened after TruncateAfter(%v): the records differ", r.Zxid)
			}
		}
	})
}

// TestInspectEndsInsideAFrame: the last committed record can be inside a frame.
func TestInspectEndsInsideAFrame(t *testing.T) {
	bothKinds(t, func(t *testing.T, fsys *vfs.Memory, l *Log, recs []record.Record, _ frameAt) {
		l.SetCommitted(recs[16].Zxid)
		require.NoError(t, l.WriteSeal())
		var got []byte
		_, committed, err := ForEachCommittedRecord(fsys, dir, func(r record.Record) error {
			got = append(got, r.Raw...)
			return nil
		})
		if err != nil || committed != recs[16].Zxid || !bytes.Equal(got, raw(recs[:17])) {
			t.Errorf("got %d bytes, committed %v, %v, want %d, %v", len(got), committed, err, len(raw(recs[:17])),
				recs[16].Zxid)
		}
	})
}

// TestCopyIsNotLonger: rebuild keeps the boundaries of frames. With new ones, records that compress
// well would end up in frames that do not.
func TestCopyIsNotLonger(t *testing.T) {
	l, _ := mustOpen(t, vfs.NewMemory(), Options{Dir: dir, SegmentBytes: 8 << 20, Create: true})
	var h history
	for range 40 {
		require.NoError(t, l.Append(h.run(7, 976)))
		require.NoError(t, l.Append(h.noisy(57, 976, 976)))
	}
	before, end, last := frames(t, l), l.active().end, h.last
	require.NoError(t, l.Append(h.run(1, 1)))
	err := l.TruncateAfter(last)
	require.NoError(t, err)
	if got := l.active().end; got != end || len(frames(t, l)) != len(before) {
		t.Errorf("got %d bytes in %d frames, want %d in %d", got, len(frames(t, l)), end, len(before))
	}
}

// TestReadersSkipFewFrames: a reader that starts in the middle of the log skips at most two frames,
// however well the records compress.
func TestReadersSkipFewFrames(t *testing.T) {
	fsys := vfs.NewMemory()
	l, _ := mustOpen(t, fsys, largeSegments())
	var h history
	recs := h.run(300, 60_000)
	for i := 0; i < len(recs); i += 3 {
		require.NoError(t, l.Append(recs[i:i+3]))
	}
	require.NoError(t, l.Sync())
	again, _ := mustOpen(t, fsys, largeSegments())
	err := again.TruncateAfter(recs[298].Zxid)
	require.NoError(t, err)
	for name, s := range map[string]*segment{"written": l.active(), "copied": again.active()} {
		all := frames(t, l)
		for i := 2; i < 298; i++ {
			if from := s.indexedOffsetFor(recs[i-1].Zxid); from < all[i-2].off || from > all[i].off {
				t.Fatalf("%s: the search for the record at %d begins at %d", name, all[i].off, from)
			}
		}
	}
}

func TestAppendDoesNotAllocate(t *testing.T) {
	l, _ := mustOpen(t, vfs.NewMemory(), largeSegments())
	for name, noise := range map[string]int{"plain": 191, "compressed": 100} {
		var h history
		recs := h.noisy(100, 191, noise)
		if n := testing.AllocsPerRun(100, func() { l.encode(l.active(), recs, 0) }); n > 0 {
			t.Errorf("%s: encoding a batch allocates %v times", name, n)
		}
	}
}

// TestForgedFrames: the header of a frame is valid but does not match its content. The log must
// ignore the whole frame, and not allocate much memory for it.
func TestForgedFrames(t *testing.T) {
	var h history
	recs := h.run(10, 90)
	twice := slices.Concat(raw(recs[:5]), raw(recs[4:9]))
	huge := binary.AppendUvarint(nil, 1<<32-1)
	tests := []struct {
		name  string
		count uint32
		block []byte
		takes int
	}{
		{"right", 10, s2.Encode(nil, raw(recs)), 10},
		{"not a block", 10, raw(recs), 0},
		{"a record less than counted", 10, s2.Encode(nil, raw(recs[:9])), 0},
		{"a record more than counted", 9, s2.Encode(nil, raw(recs)), 0},
		{"a record twice", 10, s2.Encode(nil, twice), 0},
		{"half a record", 10, s2.Encode(nil, raw(recs)[:1100]), 0},
		{"nothing", 0, nil, 0},
		{"a block of nothing", 0, s2.Encode(nil, nil), 0},
		{"half a block", 10, s2.Encode(nil, raw(recs))[:50], 0},
		{"claims 4 GiB", 10, append(huge, s2.Encode(nil, raw(recs))...), 0},
		{"longer than a frame", 1, s2.Encode(nil, raw((&history{}).run(1, frameTarget))), 0},
	}
	for _, tt := range tests {
		head := header{generation: 1}
		headerBuf := make([]byte, frameHeader)
		putFrame(headerBuf, segmentHeader, 1, frame{length: int64(len(tt.block)), count: tt.count, packed: true})
		fsys := vfs.NewMemory()
		putFile(t, fsys, dir+"/"+segmentName(0), slices.Concat(head.encode(), headerBuf, tt.block))
		var rec Recovered
		var err error
		if n := allocation.Bytes(func() { _, rec, err = Open(fsys, smallSegments()) }); n > 1<<20 {
			t.Errorf("%s: Open allocates %d bytes", tt.name, n)
		}
		last := zxid.Zxid(0)
		if tt.takes > 0 {
			last = recs[tt.takes-1].Zxid
		}
		if err != nil || rec.Last != last || (rec.Torn == nil) != (tt.takes > 0) {
			t.Errorf("%s: got %+v, %v, want last %v", tt.name, rec, err, last)
		}
		// The running log must detect it too.
		s := &segment{header: head, name: "s", end: segmentHeader + frameHeader + int64(len(tt.block))}
		f := vfs.NewMemory()
		putFile(t, f, dir+"/s", slices.Concat(head.encode(), headerBuf, tt.block))
		s.f, err = f.Open(dir + "/s")
		require.NoError(t, err)
		err = s.walk(s.cursor(segmentHeader, s.end), 0, func([]record.Record) (bool, error) { return true, nil })
		if tt.takes > 0 && err != nil || tt.takes == 0 && !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: walk: got %v", tt.name, err)
		}
	}
}

// FuzzUnpack unpacks arbitrary bytes. It must not panic or allocate more than one buffer, and the
// result must survive packing and unpacking.
func FuzzUnpack(f *testing.F) {
	var h history
	f.Add(s2.Encode(nil, raw(h.run(9, 90))))
	f.Add(s2.Encode(nil, raw(h.noisy(9, 90, 90))))
	f.Add(s2.Encode(nil, make([]byte, frameTarget)))
	f.Add(s2.Encode(nil, make([]byte, frameTarget+1)))
	f.Add(binary.AppendUvarint(nil, 1<<32-1))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		var u decompressor
		var got []byte
		var err error
		if n := allocation.Bytes(func() { got, err = u.decompress(b) }); n > frameTarget+64<<10 {
			t.Errorf("a block of %d bytes allocates %d", len(b), n)
		}
		if err != nil {
			if !errors.Is(err, errFrame) {
				t.Errorf("got %v", err)
			}
			return
		}
		if len(got) == 0 || len(got) > frameTarget {
			t.Fatalf("got %d bytes", len(got))
		}
		var p compressor
		if block := p.compress(got); block != nil {
			again, err := (&decompressor{}).decompress(block)
			if err != nil || !bytes.Equal(again, got) {
				t.Errorf("%d bytes became %d, %v", len(got), len(again), err)
			}
		}
	})
}
