package wal

import (
	"errors"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// copyOnWrite is a disk that needs space for every write, and can be full in the middle of one.
type copyOnWrite struct {
	vfs.FS
	full *bool
}

func (f copyOnWrite) Create(name string) (vfs.File, error) { return f.file(f.FS.Create(name)) }

func (f copyOnWrite) OpenWrite(name string) (vfs.File, error) { return f.file(f.FS.OpenWrite(name)) }

func (f copyOnWrite) file(file vfs.File, err error) (vfs.File, error) {
	return copiedFile{file, f.full}, err
}

type copiedFile struct {
	vfs.File
	full *bool
}

func (f copiedFile) WriteAt(b []byte, off int64) (int, error) {
	if !*f.full {
		return f.File.WriteAt(b, off)
	}
	n, err := f.File.WriteAt(b[:len(b)/2], off)
	return n, errors.Join(err, syscall.ENOSPC)
}

// WriteSync implements vfs.SyncWriter.
func (f copiedFile) WriteSync(b []byte, at int64) (bool, error) {
	if *f.full {
		return false, nil
	}
	_, err := f.WriteAt(b, at)
	return true, errors.Join(err, f.Sync())
}

// TestFullDiskBeforeTheEnd: what a write has left on a full disk is no damage, whether the server writes again or stops.
func TestFullDiskBeforeTheEnd(t *testing.T) {
	for _, again := range []bool{false, true} {
		disk, full := vfs.NewMemory(), false
		o := Options{Dir: dir, SegmentBytes: 1 << 20, Create: true}
		l, _ := mustOpen(t, copyOnWrite{disk, &full}, o)
		h := new(history)
		mustAppend(t, l, h.run(5, 100))
		require.NoError(t, l.WriteSeal())
		last := h.last
		later := h.noisy(5, 900, 900)
		full = true
		if err := l.Append(later); !vfs.IsOutOfResources(err) {
			t.Fatalf("got %v, want no space", err)
		}
		if full = false; again {
			require.NoError(t, l.AppendBeforeSync(later))
			last = h.last
		}
		o.Clean = l.Close() == nil
		if o.Clean != again {
			t.Errorf("the shutdown is clean: %v, want %v", o.Clean, again)
		}
		l, _ = mustOpen(t, disk, o)
		if l.LastZxid() != last {
			t.Errorf("the log ends at %v, want %v", l.LastZxid(), last)
		}
		require.NoError(t, l.Close())
	}
}
