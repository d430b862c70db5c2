package vfs

import (
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"sort"
	"sync"
	"syscall"
)

// Memory is a file system in memory that tracks what is durable. It uses no goroutine and no clock,
// so every run is reproducible. It is safe for concurrent use.
type Memory struct {
	mu       sync.Mutex
	names    map[string]*inode // as a running process sees them
	durable  map[string]*inode // as they are on the disk
	pending  []nameChange      // changes that are not durable yet, in order
	locks    map[string]bool
	capacity int64
	opened   int     // open files
	held     handles // those of the running process
}

// handles counts how often a process has each file open. An open file keeps its space, even if it has no name any more.
type handles map[*inode]int

func (h handles) release(n *inode) {
	h[n]--
	if h[n] == 0 {
		delete(h, n)
	}
}

// nameChange is a change of a directory that no SyncDir has covered yet.
type nameChange struct {
	dir     string
	from    string // the removed name, or ""
	to      string // the added name, or ""
	content *inode
}

func (c nameChange) apply(names map[string]*inode) {
	if c.from != "" {
		delete(names, c.from)
	}
	if c.to != "" {
		names[c.to] = c.content
	}
}

var _ FS = (*Memory)(nil)

// NewMemory returns an empty file system without a limit.
func NewMemory() *Memory {
	root := &inode{dir: true}
	m := &Memory{
		names:    map[string]*inode{"/": root, ".": root},
		durable:  map[string]*inode{"/": root, ".": root},
		locks:    map[string]bool{},
		held:     handles{},
		capacity: 1 << 40,
	}
	return m
}

// SetCapacity limits the total size of all files. Writes that exceed it fail with ENOSPC.
func (m *Memory) SetCapacity(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.capacity = bytes
}

// Capacity returns the limit of the total size of all files.
func (m *Memory) Capacity() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.capacity
}

func (m *Memory) change(c nameChange) {
	c.apply(m.names)
	m.pending = append(m.pending, c)
}

func (m *Memory) lookup(op, name string) (*inode, error) {
	n := m.names[name]
	if n == nil {
		return nil, &fs.PathError{Op: op, Path: name, Err: fs.ErrNotExist}
	}
	return n, nil
}

// Create implements FS.
func (m *Memory) Create(name string) (File, error) {
	name = path.Clean(name)
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, err := m.lookup("create", path.Dir(name)); err != nil {
		return nil, err
	}
	n := m.names[name]
	if n == nil {
		n = &inode{dirty: map[int64][][]byte{}}
		m.change(nameChange{dir: path.Dir(name), to: name, content: n})
	}
	n.resize(0)
	return m.newHandle(n, name, true), nil
}

func (m *Memory) newHandle(n *inode, name string, writable bool) File {
	m.opened++
	m.held[n]++
	return &memFile{m: m, n: n, name: name, writable: writable, held: m.held}
}

func (m *Memory) open(name string, writable bool) (File, error) {
	name = path.Clean(name)
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.lookup("open", name)
	if err != nil {
		return nil, err
	}
	return m.newHandle(n, name, writable), nil
}

// Open implements FS.
func (m *Memory) Open(name string) (File, error) { return m.open(name, false) }

// OpenWrite implements FS.
func (m *Memory) OpenWrite(name string) (File, error) { return m.open(name, true) }

// Rename implements FS.
func (m *Memory) Rename(oldName, newName string) error {
	oldName, newName = path.Clean(oldName), path.Clean(newName)
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.lookup("rename", oldName)
	if err != nil {
		return err
	}
	if path.Dir(oldName) != path.Dir(newName) {
		return &fs.PathError{Op: "rename", Path: newName, Err: syscall.EXDEV}
	}
	m.change(nameChange{dir: path.Dir(newName), from: oldName, to: newName, content: n})
	return nil
}

// Remove implements FS.
func (m *Memory) Remove(name string) error {
	name = path.Clean(name)
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, err := m.lookup("remove", name); err != nil {
		return err
	}
	m.change(nameChange{dir: path.Dir(name), from: name})
	return nil
}

// MkdirAll implements FS.
func (m *Memory) MkdirAll(dir string) error {
	dir = path.Clean(dir)
	m.mu.Lock()
	defer m.mu.Unlock()
	var missing []string
	for d := dir; m.names[d] == nil; d = path.Dir(d) {
		missing = append(missing, d)
	}
	for _, d := range slices.Backward(missing) {
		m.change(nameChange{dir: path.Dir(d), to: d, content: &inode{dir: true}})
	}
	return nil
}

// List implements FS.
func (m *Memory) List(dir string) ([]string, error) {
	dir = path.Clean(dir)
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.lookup("list", dir)
	if err != nil {
		return nil, err
	}
	if !n.dir {
		return nil, &fs.PathError{Op: "list", Path: dir, Err: syscall.ENOTDIR}
	}
	var found []string
	for name := range m.names {
		if path.Dir(name) == dir && name != dir {
			found = append(found, path.Base(name))
		}
	}
	sort.Strings(found)
	return found, nil
}

// Stat implements FS.
func (m *Memory) Stat(name string) (int64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.lookup("stat", path.Clean(name))
	if err != nil {
		return 0, err
	}
	return int64(len(n.cached)), nil
}

// SyncDir implements FS.
func (m *Memory) SyncDir(dir string) error {
	dir = path.Clean(dir)
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, err := m.lookup("sync", dir); err != nil {
		return err
	}
	kept := m.pending[:0]
	for _, c := range m.pending {
		if c.dir == dir {
			c.apply(m.durable)
		} else {
			kept = append(kept, c)
		}
	}
	clear(m.pending[len(kept):])
	m.pending = kept
	return nil
}

type memDir struct {
	m    *Memory
	name string
}

func (d memDir) Sync() error { return d.m.SyncDir(d.name) }

func (memDir) Close() error { return nil }

// OpenDir implements FS.
func (m *Memory) OpenDir(dir string) (Dir, error) {
	dir = path.Clean(dir)
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, err := m.lookup("open", dir); err != nil {
		return nil, err
	}
	return memDir{m, dir}, nil
}

type memLock struct {
	m    *Memory
	name string
}

func (l memLock) Close() error {
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	delete(l.m.locks, l.name)
	return nil
}

// Lock implements FS.
func (m *Memory) Lock(name string) (io.Closer, error) {
	name = path.Clean(name)
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, err := m.lookup("lock", path.Dir(name)); err != nil {
		return nil, err
	}
	if m.locks[name] {
		return nil, fmt.Errorf("%w: %s", ErrLocked, name)
	}
	if m.names[name] == nil {
		m.change(nameChange{dir: path.Dir(name), to: name, content: &inode{dirty: map[int64][][]byte{}}})
	}
	m.locks[name] = true
	return memLock{m, name}, nil
}

// OpenFileCount returns how many files are open.
func (m *Memory) OpenFileCount() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.opened
}

// UsedBytes returns the total size of all files, including those that were removed and are still open.
func (m *Memory) UsedBytes() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.usedBytes()
}

func (m *Memory) usedBytes() int64 {
	var sum int64
	for _, n := range m.names {
		if m.held[n] == 0 {
			sum += int64(len(n.cached))
		}
	}
	for n := range m.held {
		sum += int64(len(n.cached))
	}
	return sum
}

// FlipBit flips one bit of a file, in the cache and on the disk.
func (m *Memory) FlipBit(name string, offset int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, err := m.lookup("corrupt", path.Clean(name))
	if err != nil {
		return err
	}
	if offset < 0 || offset >= int64(len(n.cached)) {
		return &fs.PathError{Op: "corrupt", Path: name, Err: io.ErrUnexpectedEOF}
	}
	n.cached[offset] ^= 0x10
	if offset < int64(len(n.disk)) {
		n.disk[offset] ^= 0x10
	}
	return nil
}
