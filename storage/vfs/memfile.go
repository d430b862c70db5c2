package vfs

import (
	"io"
	"io/fs"
	"syscall"
)

// sector is the amount that a disk writes atomically.
const sector = 512

// versionsMax bounds the number of intermediate contents that are kept for each unsynced sector.
const versionsMax = 4

// inode is the content of a file, in the page cache and on the disk.
type inode struct {
	dir     bool
	cached  []byte
	disk    []byte
	dirty   map[int64][][]byte // all contents of a sector since the last fsync, newest last
	resized bool               // the size changed since the last fsync
}

// resize sets the length. Added bytes are zero.
func (n *inode) resize(size int64) {
	oldSize := int64(len(n.cached))
	if size == oldSize {
		return
	}
	n.resized = true
	if size < oldSize {
		clear(n.cached[size:]) // a later extension must not reveal the old bytes
		n.cached = n.cached[:size]
		n.markDirty(size, oldSize)
		return
	}
	if size <= int64(cap(n.cached)) {
		n.cached = n.cached[:size]
		return
	}
	grown := make([]byte, size, max(size, min(2*int64(cap(n.cached)), size+1<<20)))
	copy(grown, n.cached)
	n.cached = grown
}

// markDirty notes that the bytes in [from, to) changed.
func (n *inode) markDirty(from, to int64) {
	for s := from / sector; s*sector < to; s++ {
		versions := append(n.dirty[s], n.sectorOf(n.cached, s))
		n.dirty[s] = versions[max(0, len(versions)-versionsMax):]
	}
}

// sectorOf returns a copy of sector s of b, padded with zeros.
func (n *inode) sectorOf(b []byte, s int64) []byte {
	c := make([]byte, sector)
	if s*sector < int64(len(b)) {
		copy(c, b[s*sector:])
	}
	return c
}

// putSector writes sector s into a file's content on disk, unless the sector begins beyond the end of that content.
func putSector(disk []byte, s int64, content []byte) {
	if s*sector < int64(len(disk)) {
		copy(disk[s*sector:], content)
	}
}

func withLength(b []byte, size int) []byte {
	if size <= len(b) {
		return b[:size:size]
	}
	return append(b, make([]byte, size-len(b))...)
}

type memFile struct {
	m        *Memory
	n        *inode
	name     string
	writable bool
	closed   bool
	held     handles // those of the process that has opened it
}

var _ File = (*memFile)(nil)

func (f *memFile) pathError(op string, err error) error {
	return &fs.PathError{Op: op, Path: f.name, Err: err}
}

func (f *memFile) checkUsable(op string, write bool) error {
	if f.closed {
		return f.pathError(op, fs.ErrClosed)
	}
	if write && !f.writable {
		return f.pathError(op, fs.ErrPermission)
	}
	return nil
}

func (f *memFile) ReadAt(p []byte, off int64) (int, error) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.checkUsable("read", false); err != nil {
		return 0, err
	}
	if off >= int64(len(f.n.cached)) {
		return 0, io.EOF
	}
	n := copy(p, f.n.cached[off:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (f *memFile) WriteAt(p []byte, off int64) (int, error) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.checkUsable("write", true); err != nil {
		return 0, err
	}
	end := off + int64(len(p))
	if err := f.grow("write", end); err != nil {
		return 0, err
	}
	copy(f.n.cached[off:], p)
	f.n.markDirty(off, end)
	return len(p), nil
}

func (f *memFile) grow(op string, size int64) error {
	more := size - int64(len(f.n.cached))
	if more <= 0 {
		return nil
	}
	if f.m.usedBytes()+more > f.m.capacity {
		return f.pathError(op, syscall.ENOSPC)
	}
	f.n.resize(size)
	return nil
}

func (f *memFile) Sync() error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.checkUsable(opSync, false); err != nil {
		return err
	}
	n := f.n
	n.disk = withLength(n.disk, len(n.cached))
	for s := range n.dirty {
		putSector(n.disk, s, n.sectorOf(n.cached, s))
	}
	clear(n.dirty)
	n.resized = false
	return nil
}

// dropDirtyPages simulates a failed fsync: the pages count as clean although the disk never got them,
// and no later Sync will write them (rule failed-sync-is-final).
func (f *memFile) dropDirtyPages() {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	clear(f.n.dirty)
}

func (f *memFile) Truncate(size int64) error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.checkUsable("truncate", true); err != nil {
		return err
	}
	if err := f.grow("truncate", size); err != nil {
		return err
	}
	f.n.resize(size)
	return nil
}

func (f *memFile) Preallocate(size int64) error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.checkUsable("preallocate", true); err != nil {
		return err
	}
	return f.grow("preallocate", size)
}

func (f *memFile) Size() (int64, error) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	return int64(len(f.n.cached)), f.checkUsable("size", false)
}

func (f *memFile) Close() error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if err := f.checkUsable("close", false); err != nil {
		return err
	}
	f.closed = true
	f.m.opened--
	f.held.release(f.n)
	return nil
}
