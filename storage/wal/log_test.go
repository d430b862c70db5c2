package wal

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const dir = "/log"

func smallSegments() Options { return Options{Dir: dir, SegmentBytes: 4096, Create: true} }

// history generates consecutive records.
type history struct {
	last  zxid.Zxid
	chain uint64
}

func (h *history) add(z zxid.Zxid, body string) record.Record {
	kind := record.Transaction
	if z.Counter() == 0 {
		kind = record.Epoch
	}
	r, err := record.Decode(record.Append(nil, h.chain, z, kind, []byte(body)))
	if err != nil {
		panic(err)
	}
	h.last, h.chain = z, r.Chain
	return r
}

// run generates n records of the current epoch, or of the first one.
func (h *history) run(n, size int) []record.Record { return h.noisy(n, size, 0) }

// noisy is like run, but the bodies begin with noise bytes that do not compress.
func (h *history) noisy(n, size, noise int) []record.Record {
	var recs []record.Record
	for range n {
		z := h.last + 1
		if h.last == 0 {
			z = zxid.New(1, 0)
		}
		body := bytes.Repeat([]byte{byte('a' + z%26)}, size)
		rng := rand.New(rand.NewPCG(uint64(z), h.chain))
		for i := range noise {
			body[i] = byte(rng.Uint32())
		}
		recs = append(recs, h.add(z, string(body)))
	}
	return recs
}

func raw(recs []record.Record) []byte {
	var b []byte
	for _, r := range recs {
		b = append(b, r.Raw...)
	}
	return b
}

func mustOpen(t *testing.T, fsys vfs.FS, o Options) (*Log, Recovered) {
	t.Helper()
	l, rec, err := Open(fsys, o)
	if err != nil {
		t.Fatalf("Open: %v", err)
	}
	return l, rec
}

func mustAppend(t *testing.T, l *Log, recs []record.Record) {
	t.Helper()
	for _, r := range recs {
		require.NoError(t, l.Append([]record.Record{r}))
	}
	require.NoError(t, l.Sync())
}

func content(t *testing.T, l *Log) []byte {
	t.Helper()
	base, _ := l.Base()
	b, err := l.Read(base, 1<<30, nil)
	require.NoError(t, err)
	return b
}

func TestAppendReadReopen(t *testing.T) {
	for _, fsys := range []vfs.FS{vfs.NewMemory(), vfs.OS{}} {
		o := smallSegments()
		if _, real := fsys.(vfs.OS); real {
			o.Dir = t.TempDir()
		}
		l, rec := mustOpen(t, fsys, o)
		if rec.Last != 0 || rec.Torn != nil || l.EpochEnds() != nil {
			t.Errorf("new log: got %+v", rec)
		}
		var h history
		recs := append(h.run(30, 300), h.add(zxid.New(4, 0), "epoch"))
		recs = append(recs, h.run(5, 9000)...)
		mustAppend(t, l, recs)
		for i, r := range recs {
			got, err := l.Read(r.Zxid, 700, nil)
			if err != nil {
				t.Fatalf("Read(%v): %v", r.Zxid, err)
			}
			rest := raw(recs[i+1:])
			if len(rest) > 0 && len(got) == 0 || !bytes.HasPrefix(rest, got) {
				t.Errorf("Read(%v): got %d bytes, which differ from the following records", r.Zxid, len(got))
			}
		}
		spans := []record.Span{{Epoch: 1, Last: 29}, {Epoch: 4, Last: 5}}
		if got := l.EpochEnds(); !slices.Equal(got, spans) {
			t.Errorf("Spans: got %v, want %v", got, spans)
		}
		require.NoError(t, l.Close())
		o.Create, o.Clean = false, true
		l, rec = mustOpen(t, fsys, o)
		if rec.Last != h.last || l.LastChainHash() != h.chain || rec.Rewritten {
			t.Errorf("reopened: got %+v, want last %v", rec, h.last)
		}
		var got []byte
		require.NoError(t, l.ForEach(0, func(recs []record.Record) error {
			got = append(got, raw(recs)...)
			return nil
		}))
		if !bytes.Equal(got, raw(recs)) || !slices.Equal(l.EpochEnds(), spans) {
			t.Errorf("reopened: %d bytes, spans %v, want %d, %v", len(got), l.EpochEnds(), len(raw(recs)), spans)
		}
		require.NoError(t, l.Close())
		if err := l.Append(h.run(1, 1)); !errors.Is(err, ErrClosed) {
			t.Errorf("Append after Close: got %v, want ErrClosed", err)
		}
	}
}

func TestAppendRefuses(t *testing.T) {
	l, _ := mustOpen(t, vfs.NewMemory(), smallSegments())
	var h history
	mustAppend(t, l, h.run(3, 10))
	other := history{last: h.last, chain: 99}
	tests := []struct {
		name string
		rec  record.Record
		want error
	}{
		{"counter skipped", (&history{h.last, h.chain}).add(zxid.New(1, 4), ""), ErrGap},
		{"repeated", (&history{h.last, h.chain}).add(zxid.New(1, 2), ""), ErrGap},
		{"epoch without its record", (&history{h.last, h.chain}).add(zxid.New(2, 1), ""), ErrGap},
		{"older epoch", (&history{h.last, h.chain}).add(zxid.New(0, 0), ""), ErrGap},
		{"other history", other.add(zxid.New(1, 3), ""), ErrChain},
	}
	before := content(t, l)
	for _, tt := range tests {
		if err := l.Append([]record.Record{tt.rec}); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, err, tt.want)
		}
	}
	if !bytes.Equal(content(t, l), before) {
		t.Errorf("a refused record changed the log")
	}
	mustAppend(t, l, h.run(1, 1))
}

func TestReadPositions(t *testing.T) {
	l, _ := mustOpen(t, vfs.NewMemory(), smallSegments())
	var h history
	mustAppend(t, l, h.run(100, 200))
	mustAppend(t, l, []record.Record{h.add(zxid.New(3, 0), "")})
	require.NoError(t, l.TrimThrough(zxid.New(1, 50)))
	base, _ := l.Base()
	tests := []struct {
		after zxid.Zxid
		want  error
	}{
		{base, nil},
		{base - 1, ErrTrimmed},
		{0, ErrTrimmed},
		{zxid.New(1, 99), nil},
		{zxid.New(1, 100), ErrUnknown},
		{zxid.New(2, 0), ErrUnknown},
		{zxid.New(3, 0), nil},
		{zxid.New(3, 1), ErrUnknown},
	}
	for _, tt := range tests {
		if _, err := l.Read(tt.after, 1, nil); !errors.Is(err, tt.want) {
			t.Errorf("Read(%v): got %v, want %v", tt.after, err, tt.want)
		}
	}
	if base == 0 || base > zxid.New(1, 50) {
		t.Errorf("base after trim through (1,50): got %v", base)
	}
}

func TestTruncateEverywhere(t *testing.T) {
	var h history
	recs := h.run(40, 300)
	recs = append(recs, h.add(zxid.New(2, 0), "two"))
	recs = append(recs, h.run(3, 100)...)
	for i := -1; i < len(recs); i++ {
		fsys := vfs.NewMemory()
		l, _ := mustOpen(t, fsys, smallSegments())
		mustAppend(t, l, recs)
		cut := history{}
		if i >= 0 {
			cut = history{recs[i].Zxid, recs[i].Chain}
		}
		err := l.TruncateAfter(cut.last)
		chain := l.LastChainHash()
		if err != nil || chain != cut.chain || l.LastZxid() != cut.last {
			t.Fatalf("TruncateAfter(%v): got %x, %v, last %v, want chain %x", cut.last, chain, err, l.LastZxid(), cut.chain)
		}
		more := []record.Record{cut.add(zxid.New(9, 0), "nine")}
		mustAppend(t, l, more)
		want := append(raw(recs[:i+1]), raw(more)...)
		if got := content(t, l); !bytes.Equal(got, want) {
			t.Errorf("after TruncateAfter(%v): %d bytes, want %d", cut.last, len(got), len(want))
		}
		spans := l.EpochEnds()
		require.NoError(t, l.Close())
		l, _ = mustOpen(t, fsys, smallSegments())
		if !bytes.Equal(content(t, l), want) || !slices.Equal(l.EpochEnds(), spans) {
			t.Errorf("reopened after TruncateAfter(%v): spans %v, want %v", cut.last, l.EpochEnds(), spans)
		}
	}
}

func TestRebase(t *testing.T) {
	fsys := vfs.NewMemory()
	l, _ := mustOpen(t, fsys, smallSegments())
	var h history
	mustAppend(t, l, h.run(50, 300))
	base := history{zxid.New(7, 3), 77}
	require.NoError(t, l.ResetTo(base.last, base.chain))
	if _, err := l.Read(zxid.New(1, 2), 1, nil); !errors.Is(err, ErrTrimmed) {
		t.Errorf("Read before the base: got %v", err)
	}
	recs := base.run(4, 10)
	mustAppend(t, l, recs)
	require.NoError(t, l.Close())
	l, rec := mustOpen(t, fsys, smallSegments())
	if at, chain := l.Base(); at != zxid.New(7, 3) || chain != 77 || !bytes.Equal(content(t, l), raw(recs)) {
		t.Errorf("after Rebase: got %+v", rec)
	}
	require.NoError(t, l.Close())
	require.NoError(t, fsys.FlipBit(dir+"/"+segmentName(zxid.New(7, 3)), 20))
	if _, _, err := Open(fsys, smallSegments()); !errors.Is(err, ErrCorrupt) {
		t.Errorf("rotten header: got %v, want ErrCorrupt", err)
	}
}

func TestMissingAndForeign(t *testing.T) {
	fsys := vfs.NewMemory()
	o := smallSegments()
	o.Create = false
	if _, _, err := Open(fsys, o); !errors.Is(err, ErrMissing) {
		t.Errorf("no directory: got %v, want ErrMissing", err)
	}
	require.NoError(t, fsys.MkdirAll(dir))
	if _, _, err := Open(fsys, o); !errors.Is(err, ErrMissing) {
		t.Errorf("no segment: got %v, want ErrMissing", err)
	}
	o.Create, o.ClusterID = true, [16]byte{1}
	l, _ := mustOpen(t, fsys, o)
	require.NoError(t, l.Close())
	o.ClusterID = [16]byte{2}
	if _, _, err := Open(fsys, o); !errors.Is(err, ErrForeign) {
		t.Errorf("other cluster: got %v, want ErrForeign", err)
	}
}

func TestRecycledSegmentsHideOldContent(t *testing.T) {
	fsys := vfs.NewMemory()
	l, _ := mustOpen(t, fsys, smallSegments())
	var h history
	for range 40 {
		mustAppend(t, l, h.run(10, 100))
		require.NoError(t, l.PreallocateNextSegment())
		require.NoError(t, l.TrimThrough(h.last))
		require.NoError(t, l.Close())
		var rec Recovered
		l, rec = mustOpen(t, fsys, smallSegments())
		if rec.Last != h.last || rec.Torn != nil {
			t.Fatalf("got last %v, torn %+v, want %v", rec.Last, rec.Torn, h.last)
		}
	}
	mustAppend(t, l, h.run(200, 100))
	require.NoError(t, l.TrimThrough(h.last))
	if s := l.Stats(); s.Recycled == 0 {
		t.Errorf("no segment was recycled: %+v", s)
	}
}

func TestFullDiskIsDetectedEarly(t *testing.T) {
	fsys := vfs.NewMemory()
	l, _ := mustOpen(t, fsys, smallSegments())
	fsys.SetCapacity(6000)
	var h history
	mustAppend(t, l, h.run(20, 100))
	if err := l.PreallocateNextSegment(); err == nil {
		t.Errorf("Headroom on a full disk: got nil")
	}
	next := h
	recs := next.run(30, 100)
	if err := l.Append(recs); err == nil {
		t.Fatalf("Append on a full disk: got nil")
	}
	fsys.SetCapacity(1 << 20)
	require.NoError(t, l.PreallocateNextSegment())
	mustAppend(t, l, recs)
}

// TestNoDescriptors: without a free file descriptor, no change of the log begins, and all of them succeed later.
func TestNoDescriptors(t *testing.T) {
	exhausted := false
	fsys := vfs.Faulty{Base: vfs.NewMemory(), Hook: func(op vfs.Op, _ string) error {
		if exhausted && op.OpensFile() {
			return syscall.EMFILE
		}
		return nil
	}}
	l, _ := mustOpen(t, fsys, smallSegments())
	var h history
	mustAppend(t, l, h.run(5, 100))
	early := h.last
	later := h.run(60, 100)
	for _, step := range []struct {
		name string
		do   func() error
		last zxid.Zxid
	}{
		{"Append", func() error { return l.Append(later) }, h.last},
		{"TruncateAfter", func() error { return l.TruncateAfter(early) }, early},
		{"Rebase", func() error { return l.ResetTo(h.last+100, 7) }, h.last + 100},
	} {
		require.NoError(t, l.PreallocateNextSegment())
		for l.next.f != nil { // use up what was prepared
			require.NoError(t, l.next.f.Close())
			l.next = spare{}
		}
		l.spares = nil
		before := l.LastZxid()
		exhausted = true
		if err := step.do(); !vfs.IsOutOfResources(err) || l.LastZxid() != before {
			t.Fatalf("%s: got %v and the last record %v, want no descriptor and %v", step.name, err, l.LastZxid(), before)
		}
		exhausted = false
		require.NoError(t, step.do())
		if l.LastZxid() != step.last {
			t.Errorf("%s: the last record is %v, want %v", step.name, l.LastZxid(), step.last)
		}
	}
}

// TestOpenFiles: however long the log is, only its active segment needs a file descriptor.
func TestOpenFiles(t *testing.T) {
	fsys := vfs.NewMemory()
	l, _ := mustOpen(t, fsys, smallSegments())
	var h history
	check := func() {
		t.Helper()
		for i, s := range l.segs {
			if open := s.f != nil; open != (s == l.active()) {
				t.Errorf("segment %d of %d: open is %v", i+1, len(l.segs), open)
			}
		}
	}
	for range 20 {
		mustAppend(t, l, h.run(20, 100))
	}
	if len(l.segs) < 5 {
		t.Fatalf("the log has only %d segments", len(l.segs))
	}
	check()
	require.NoError(t, l.ForEach(0, func([]record.Record) error { return nil }))
	check()
	require.NoError(t, l.Close())
	l, _ = mustOpen(t, fsys, smallSegments())
	check()
	require.NoError(t, l.TruncateAfter(l.segs[2].base+1))
	check()
	require.NoError(t, l.TrimThrough(l.LastZxid()))
	check()
}

// TestReadersDuringChanges runs readers during all of the writer's operations. They must get
// contiguous parts of the history.
func TestReadersDuringChanges(t *testing.T) {
	l, _ := mustOpen(t, vfs.NewMemory(), smallSegments())
	var h history
	mustAppend(t, l, h.run(5, 50))
	stop := make(chan struct{})
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			var after zxid.Zxid
			for {
				select {
				case <-stop:
					return
				default:
				}
				b, err := l.Read(after, 2000, nil)
				if errors.Is(err, ErrTrimmed) || errors.Is(err, ErrUnknown) {
					after, _ = l.Base()
					continue
				}
				if err != nil {
					t.Errorf("Read(%v): %v", after, err)
					return
				}
				recs, err := record.DecodeAll(b, nil)
				if err != nil {
					t.Errorf("Read(%v): %v", after, err)
				}
				for _, r := range recs {
					if !r.Zxid.Follows(after) {
						t.Errorf("record %v after %v", r.Zxid, after)
					}
					after = r.Zxid
				}
			}
		})
	}
	for i := range 300 {
		mustAppend(t, l, h.run(3, 150))
		if i%7 == 0 {
			require.NoError(t, l.TrimThrough(h.last-20))
		}
		if i%11 == 0 {
			err := l.TruncateAfter(h.last - 2)
			chain := l.LastChainHash()
			require.NoError(t, err)
			h = history{h.last - 2, chain}
		}
		if i%50 == 49 {
			require.NoError(t, l.ResetTo(h.last, h.chain))
		}
	}
	close(stop)
	readers.Wait()
}

func BenchmarkAppendSync(b *testing.B) {
	for _, batch := range []int{1, 32, 256} {
		b.Run(fmt.Sprintf("%d", batch), func(b *testing.B) {
			l, _, err := Open(vfs.OS{}, Options{Dir: b.TempDir(), Create: true})
			if err != nil {
				b.Fatal(err)
			}
			var h history
			recs := make([]record.Record, batch)
			body := make([]byte, 512)
			var buf []byte
			b.SetBytes(int64(batch * (512 + record.HeaderSize)))
			b.ReportAllocs()
			for b.Loop() {
				buf = buf[:0]
				for range batch {
					z := max(h.last+1, zxid.New(1, 0))
					buf = record.Append(buf, h.chain, z, record.Transaction, body)
					h.chain = record.NextChain(h.chain, z, record.Transaction, body)
					h.last = z
				}
				recs, _ = record.DecodeAll(buf, recs[:0])
				if err := errors.Join(l.Append(recs), l.Sync(), l.PreallocateNextSegment()); err != nil {
					b.Fatal(err)
				}
				if l.Bytes() > 256<<20 {
					if err := l.TrimThrough(h.last); err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(float64(batch)*float64(b.N)/b.Elapsed().Seconds(), "records/s")
		})
	}
}

// TestSealedEmptySegmentStaysActive appends records that do not fit into any segment to one that has
// only a seal. A new segment would get the same name, and TrimThrough would find the file twice.
func TestSealedEmptySegmentStaysActive(t *testing.T) {
	fsys := vfs.NewMemory()
	l, _ := mustOpen(t, fsys, smallSegments())
	var h history
	require.NoError(t, l.WriteSeal())
	mustAppend(t, l, h.run(40, 200))
	require.NoError(t, l.Sync())
	mustAppend(t, l, h.run(40, 200))
	require.NoError(t, l.Sync())
	last := l.LastZxid()
	require.NoError(t, l.TrimThrough(last))
	require.NoError(t, l.Close())
	l, rec := mustOpen(t, fsys, smallSegments())
	if rec.Last != last {
		t.Errorf("last record: got %v, want %v", rec.Last, last)
	}
	require.NoError(t, l.Close())
}

// TestSealAgainAfterACommit: the last records of an idle log are committed after it was sealed. The
// next seal notes that, so that the server knows it even if the process is killed.
func TestSealAgainAfterACommit(t *testing.T) {
	fsys := vfs.NewMemory()
	l, _ := mustOpen(t, fsys, smallSegments())
	var h history
	mustAppend(t, l, h.run(5, 100))
	require.NoError(t, l.WriteSeal())
	size := l.Bytes()
	require.NoError(t, l.WriteSeal())
	if l.Bytes() != size {
		t.Errorf("a repeated seal without news takes %d bytes", l.Bytes()-size)
	}
	l.SetCommitted(h.last)
	require.NoError(t, l.WriteSeal())
	after := fsys.CloneAfterPowerCut(rand.New(rand.NewPCG(1, 1)))
	l, rec := mustOpen(t, after, smallSegments())
	if l.Committed() != h.last || rec.Last != h.last {
		t.Errorf("got committed %v, last %v, want %v", l.Committed(), rec.Last, h.last)
	}
	require.NoError(t, l.Close())
}
