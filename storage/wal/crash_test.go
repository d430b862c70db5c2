package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// allowedState describes which contents a log may have after a crash.
type allowedState struct {
	recs    []record.Record // everything written since the first base
	durable int             // the first ones of recs, which must exist
	baseMin zxid.Zxid
	baseMax zxid.Zxid     // differs from baseMin during a trim
	alt     *allowedState // another permitted state, or nil
}

func (allowed *allowedState) check(base zxid.Zxid, got []byte) error {
	if allowed.alt != nil && allowed.alt.check(base, got) == nil {
		return nil
	}
	if base < allowed.baseMin || base > allowed.baseMax {
		return fmt.Errorf("base %v, want %v to %v", base, allowed.baseMin, allowed.baseMax)
	}
	from := 0
	for from < len(allowed.recs) && allowed.recs[from].Zxid <= base {
		from++
	}
	least, most := raw(allowed.recs[from:max(from, allowed.durable)]), raw(allowed.recs[from:])
	if !bytes.HasPrefix(got, least) {
		return fmt.Errorf("%d bytes, lost some of the %d durable ones", len(got), len(least))
	}
	if !bytes.HasPrefix(most, got) {
		return fmt.Errorf("%d bytes, which are not a prefix of the %d written", len(got), len(most))
	}
	return nil
}

// script runs every operation of a log. It updates allowed so that it always describes what a crash may
// leave. It stops at the first error.
func script(l *Log, allowed *allowedState) error {
	h := history{last: l.LastZxid(), chain: l.LastChainHash()}
	write := func(recs []record.Record) error {
		allowed.recs = append(allowed.recs, recs...)
		if err := l.Append(recs); err != nil {
			return err
		}
		return nil
	}
	sync := func() error {
		if err := l.Sync(); err != nil {
			return err
		}
		allowed.durable = len(allowed.recs)
		return l.PreallocateNextSegment()
	}
	for round := range 3 {
		for i := range 9 {
			// A third of the batches do not compress at all, the others by half.
			size := 150 + 100*i
			if err := write(h.noisy(1+i%3, size, size/min(2, 1+(i+round)%3))); err != nil {
				return err
			}
			if i%4 == 3 {
				continue // two batches in one fsync
			}
			if err := sync(); err != nil {
				return err
			}
			for range (i + round) % 3 {
				l.SetCommitted(l.Committed() + 1)
				if err := l.SealWithoutFsync(); err != nil {
					return err
				}
			}
			if i%3 == 2 {
				if err := l.WriteSeal(); err != nil {
					return err
				}
			}
		}
		if err := sync(); err != nil {
			return err
		}
		keep := len(allowed.recs) - 3 - 4*round
		allowed.durable = keep
		err := l.TruncateAfter(allowed.recs[keep-1].Zxid)
		chain := l.LastChainHash()
		if err != nil {
			return err
		}
		allowed.recs = slices.Clip(allowed.recs[:keep])
		h = history{allowed.recs[keep-1].Zxid, chain}
		if err := write([]record.Record{h.add(zxid.New(h.last.Epoch()+2, 0), "epoch")}); err != nil {
			return err
		}
		if err := sync(); err != nil {
			return err
		}
		allowed.baseMax = h.last
		if err := l.TrimThrough(allowed.recs[len(allowed.recs)-8].Zxid); err != nil {
			return err
		}
		allowed.baseMin, _ = l.Base()
		allowed.baseMax = allowed.baseMin
	}
	base := history{zxid.New(99, 5), 1234}
	fresh := &allowedState{baseMin: base.last, baseMax: base.last}
	allowed.alt = fresh
	if err := l.ResetTo(base.last, base.chain); err != nil {
		return err
	}
	*allowed = *fresh
	h = base
	if err := write(h.run(4, 100)); err != nil {
		return err
	}
	if err := sync(); err != nil {
		return err
	}
	return l.Close()
}

// faultInjector lets the operation with a given number fail with err, and after a power cut all later ones too.
type faultInjector struct {
	n, at int
	err   error
}

func (c *faultInjector) hook(op vfs.Op, _ string) error {
	if !op.ModifiesDisk() {
		return nil
	}
	c.n++
	if c.n-1 == c.at || c.n-1 > c.at && errors.Is(c.err, vfs.ErrPowerCut) {
		return c.err
	}
	return nil
}

func reopen(t *testing.T, fsys vfs.FS, allowed *allowedState, when string) []byte {
	t.Helper()
	l, _, err := Open(fsys, smallSegments())
	if err != nil {
		t.Fatalf("%s: Open: %v", when, err)
	}
	base, _ := l.Base()
	got := content(t, l)
	if err := allowed.check(base, got); err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	return got
}

// TestPowerCutEverywhere cuts the power at every operation of the script, and again during the recovery.
func TestPowerCutEverywhere(t *testing.T) {
	for at, done := 0, false; !done; at++ {
		for seed := range uint64(4) {
			rng := rand.New(rand.NewPCG(seed, uint64(at)))
			mem := vfs.NewMemory()
			cut := &faultInjector{at: at, err: vfs.ErrPowerCut}
			var allowed allowedState
			l, _, err := Open(vfs.Faulty{Base: mem, Hook: cut.hook}, smallSegments())
			if err == nil {
				err = script(l, &allowed)
			}
			done = err == nil
			if err != nil && !errors.Is(err, vfs.ErrPowerCut) {
				t.Fatalf("cut at %d: %v", at, err)
			}
			mem = mem.CloneAfterPowerCut(rng)
			again := &faultInjector{at: rng.IntN(12), err: vfs.ErrPowerCut}
			if l, _, err := Open(vfs.Faulty{Base: mem, Hook: again.hook}, smallSegments()); err == nil {
				base, _ := l.Base()
				if err := allowed.check(base, content(t, l)); err != nil {
					t.Fatalf("cut at %d, seed %d: %v", at, seed, err)
				}
			} else if !errors.Is(err, vfs.ErrPowerCut) {
				t.Fatalf("cut at %d, seed %d: %v", at, seed, err)
			}
			mem = mem.CloneAfterPowerCut(rng)
			got := reopen(t, mem, &allowed, fmt.Sprintf("cut at %d, seed %d", at, seed))
			if kept := reopen(t, mem.CloneAfterPowerCut(rng), &allowed, "once more"); !bytes.Equal(kept, got) {
				t.Fatalf("cut at %d, seed %d: Open reported what was not durable", at, seed)
			}
		}
	}
}

// frameCounter counts written frames that are longer than a sector, compressed and plain ones.
type frameCounter struct {
	vfs.FS
	frames map[bool]int
}

type spyFile struct {
	vfs.File
	frames map[bool]int
}

func (s frameCounter) OpenWrite(name string) (vfs.File, error) {
	f, err := s.FS.OpenWrite(name)
	return spyFile{f, s.frames}, err
}

func (s frameCounter) Create(name string) (vfs.File, error) {
	f, err := s.FS.Create(name)
	return spyFile{f, s.frames}, err
}

func (f spyFile) WriteAt(b []byte, off int64) (int, error) {
	if len(b) > sectorBytes && binary.LittleEndian.Uint32(b) == frameMagic {
		f.frames[binary.LittleEndian.Uint32(b[24:])&packedFlag != 0]++
	}
	return f.File.WriteAt(b, off)
}

// TestScriptWritesBothKinds: TestPowerCutEverywhere tears both plain and compressed frames.
func TestScriptWritesBothKinds(t *testing.T) {
	frames := map[bool]int{}
	l, _ := mustOpen(t, frameCounter{vfs.NewMemory(), frames}, smallSegments())
	require.NoError(t, script(l, new(allowedState)))
	if frames[false] < 10 || frames[true] < 10 {
		t.Errorf("%d plain frames and %d compressed ones are longer than a sector, want 10 of each", frames[false],
			frames[true])
	}
}

var errDisk = errors.New("input/output error")

// TestFailedOperationEverywhere lets every operation of the script fail once. The log must refuse
// further changes. A new process, which reads the page cache, must not report any record that a
// later power cut removes (rules sync-what-you-read, failed-sync-is-final).
func TestFailedOperationEverywhere(t *testing.T) {
	for at, done := 0, false; !done; at++ {
		rng := rand.New(rand.NewPCG(7, uint64(at)))
		mem := vfs.NewMemory()
		fault := &faultInjector{at: at, err: errDisk}
		var allowed allowedState
		l, _, err := Open(vfs.Faulty{Base: mem, Hook: fault.hook}, smallSegments())
		if err == nil {
			err = script(l, &allowed)
		}
		done = err == nil
		if err != nil && !errors.Is(err, errDisk) {
			t.Fatalf("fault at %d: %v", at, err)
		}
		if l != nil {
			_ = l.Close()
		}
		if n := mem.OpenFileCount(); n > 0 {
			t.Errorf("fault at %d: %d files stay open", at, n)
		}
		got := reopen(t, mem, &allowed, fmt.Sprintf("fault at %d", at))
		kept := reopen(t, mem.CloneAfterPowerCut(rng), &allowed, fmt.Sprintf("fault at %d, then power cut", at))
		if !bytes.Equal(kept, got) {
			t.Fatalf("fault at %d: %d bytes reported, %d left by the power cut", at, len(got), len(kept))
		}
	}
}

func TestFailureIsFinal(t *testing.T) {
	for _, op := range []vfs.Op{vfs.OpWrite, vfs.OpSync} {
		armed := false
		fsys := vfs.Faulty{Base: vfs.NewMemory(), Hook: func(got vfs.Op, _ string) error {
			if armed && got == op {
				return errDisk
			}
			return nil
		}}
		l, _ := mustOpen(t, fsys, smallSegments())
		var h history
		mustAppend(t, l, h.run(2, 10))
		last := h.last
		armed = true
		if err := errors.Join(l.Append(h.run(1, 10)), l.Sync()); !errors.Is(err, errDisk) {
			t.Errorf("op %d: got %v, want the disk's error", op, err)
		}
		armed = false
		calls := map[string]func() error{
			"Append":           func() error { return l.Append(h.run(1, 1)) },
			"Sync":             l.Sync,
			"Seal":             l.WriteSeal,
			"SealWithoutFsync": l.SealWithoutFsync,
			"Headroom":         l.PreallocateNextSegment,
			"Rebase":           func() error { return l.ResetTo(1, 1) },
			"TrimThrough":      func() error { return l.TrimThrough(last) },
			"TruncateAfter": func() error {
				err := l.TruncateAfter(last)
				return err
			},
		}
		for name, call := range calls {
			if err := call(); !errors.Is(err, ErrFailed) {
				t.Errorf("op %d: %s: got %v, want ErrFailed", op, name, err)
			}
		}
	}
}

// TestCopiedDirectoryIsSynced: when Open first reads a directory that an operator copied, the files
// may be in the page cache only (rule sync-what-you-read).
func TestCopiedDirectoryIsSynced(t *testing.T) {
	from, to := vfs.NewMemory(), vfs.NewMemory()
	l, _ := mustOpen(t, from, smallSegments())
	var h history
	recs := h.run(30, 300)
	mustAppend(t, l, recs)
	require.NoError(t, l.Close())
	require.NoError(t, to.MkdirAll(dir))
	require.NoError(t, to.SyncDir("/"))
	names, err := from.List(dir)
	require.NoError(t, err)
	for _, name := range names {
		b, err := vfs.ReadFile(from, dir+"/"+name, 1<<20)
		require.NoError(t, err)
		f, err := to.Create(dir + "/" + name)
		require.NoError(t, err)
		_, err = f.WriteAt(b, 0)
		require.NoError(t, err)
	}
	mustOpen(t, to, smallSegments())
	l, _ = mustOpen(t, to.CloneAfterPowerCut(rand.New(rand.NewPCG(1, 1))), smallSegments())
	if got := content(t, l); !bytes.Equal(got, raw(recs)) {
		t.Errorf("after the power cut: %d bytes, want %d", len(got), len(raw(recs)))
	}
}
