package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// A removed file keeps its space for as long as it is open. A scrub or a transfer can keep a snapshot open for minutes, so they
// open it through the type snapshotReaders, which can close it under them (rule removal-frees-space).

// errSpaceNeeded is the error of a read after readers.closeOneUnlinked has closed the file.
var errSpaceNeeded = fmt.Errorf("the snapshot was removed, and the disk needs its space: %w", fs.ErrNotExist)

// purpose says why a snapshot is read. The lower one loses its file first.
type purpose uint8

const (
	forCheck purpose = iota
	forTransfer
)

// snapshotReaders knows the snapshots that are open for a long time: one for each scrub, removal and transfer. Any goroutine may use it.
type snapshotReaders struct {
	mu    sync.Mutex
	files []*readerFile
}

// track returns a file system whose method Open adds the file to r, until the file is closed.
func (r *snapshotReaders) track(fsys vfs.FS, why purpose) vfs.FS {
	return trackingFS{FS: fsys, readers: r, purpose: why}
}

// unlinkedFiles returns the open files that have no name any more.
func (r *snapshotReaders) unlinkedFiles() []*readerFile {
	r.mu.Lock()
	files := slices.Clone(r.files)
	r.mu.Unlock()
	return slices.DeleteFunc(files, func(f *readerFile) bool {
		_, err := f.opener.Stat(f.name)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// unlinkedBytes returns the space that closeOneUnlinked can free.
func (r *snapshotReaders) unlinkedBytes() (sum int64) {
	counted := map[string]bool{}
	for _, f := range r.unlinkedFiles() {
		if size, err := f.Size(); err == nil && !counted[f.name] {
			counted[f.name] = true
			sum += size
		}
	}
	return sum
}

// closeOneUnlinked closes one file that has no name any more, and reports whether there was any. It does not wait for the reader,
// because a transfer reads nothing while its receiver is stalled.
func (r *snapshotReaders) closeOneUnlinked() bool {
	removed := r.unlinkedFiles()
	if len(removed) == 0 {
		return false
	}
	first := slices.MinFunc(removed, func(a, b *readerFile) int { return cmp.Compare(a.opener.purpose, b.opener.purpose) })
	_ = first.Close() // it was only read
	return true
}

type trackingFS struct {
	vfs.FS
	readers *snapshotReaders
	purpose purpose
}

func (t trackingFS) Open(name string) (vfs.File, error) {
	file, err := t.FS.Open(name)
	if err != nil {
		return nil, err
	}
	f := &readerFile{File: file, name: name, opener: t}
	t.readers.mu.Lock()
	defer t.readers.mu.Unlock()
	t.readers.files = append(t.readers.files, f)
	return f, nil
}

// readerFile is an open snapshot. Both its reader and readers.closeOneUnlinked may close it, at any time.
type readerFile struct {
	vfs.File
	name   string
	opener trackingFS
	closed atomic.Bool
}

func (f *readerFile) ReadAt(p []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(p, at)
	return n, f.translateClosedError(err)
}

func (f *readerFile) Size() (int64, error) {
	size, err := f.File.Size()
	return size, f.translateClosedError(err)
}

func (f *readerFile) translateClosedError(err error) error {
	if err != nil && f.closed.Load() {
		return errSpaceNeeded
	}
	return err
}

func (f *readerFile) Close() error {
	r := f.opener.readers
	r.mu.Lock()
	r.files = slices.DeleteFunc(r.files, func(other *readerFile) bool { return other == f })
	r.mu.Unlock()
	if f.closed.Swap(true) {
		return nil
	}
	return f.File.Close()
}
