package vfs

import (
	"errors"
	"io"
)

// ErrPowerCut is for hooks that simulate a power cut. If a Sync fails with it, Memory.CloneAfterPowerCut decides
// what reached the disk.
var ErrPowerCut = errors.New("power cut")

// Op identifies an operation for the hook of Faulty.
type Op uint8

// The operations for which Faulty calls its hook.
const (
	OpCreate Op = iota
	OpOpen
	OpRename
	OpRemove
	OpMkdirAll
	OpList
	OpStat
	OpSyncDir
	OpLock
	OpRead
	OpWrite
	OpSync
	OpTruncate
	OpPreallocate
)

// ModifiesDisk reports whether the operation changes the content of the disk.
func (op Op) ModifiesDisk() bool {
	switch op {
	case OpOpen, OpList, OpStat, OpLock, OpRead:
		return false
	}
	return true
}

// OpensFile reports whether the operation needs a new file descriptor.
func (op Op) OpensFile() bool {
	switch op {
	case OpCreate, OpOpen, OpList, OpSyncDir, OpLock:
		return true
	}
	return false
}

// Faulty calls Hook before every operation. If Hook returns an error, the operation fails with it
// and does nothing; otherwise Faulty passes it to Base. A Sync that fails this way loses the
// unsynced data of a Memory file, as in the kernel. Hook must be safe for concurrent use if the
// file system is used concurrently.
type Faulty struct {
	Base FS
	Hook func(op Op, name string) error
}

var _ FS = Faulty{}

type faultyFile struct {
	File
	hook func(op Op, name string) error
	name string
}

// withHook calls the hook, and then the given function, unless the hook has returned an error.
func withHook[T any](f Faulty, op Op, name string, base func(string) (T, error)) (result T, err error) {
	if err = f.Hook(op, name); err != nil {
		return result, err
	}
	return base(name)
}

// do is like withHook, for functions that return only an error.
func (f Faulty) do(op Op, name string, base func(string) error) error {
	if err := f.Hook(op, name); err != nil {
		return err
	}
	return base(name)
}

func (f Faulty) openWithHook(op Op, name string, open func(string) (File, error)) (File, error) {
	file, err := withHook(f, op, name, open)
	if err != nil {
		return nil, err
	}
	return &faultyFile{File: file, hook: f.Hook, name: name}, nil
}

// Create implements FS.
func (f Faulty) Create(name string) (File, error) {
	return f.openWithHook(OpCreate, name, f.Base.Create)
}

// Open implements FS.
func (f Faulty) Open(name string) (File, error) { return f.openWithHook(OpOpen, name, f.Base.Open) }

// OpenWrite implements FS.
func (f Faulty) OpenWrite(name string) (File, error) {
	return f.openWithHook(OpOpen, name, f.Base.OpenWrite)
}

// Rename implements FS.
func (f Faulty) Rename(oldName, newName string) error {
	return f.do(OpRename, newName, func(string) error { return f.Base.Rename(oldName, newName) })
}

// Remove implements FS.
func (f Faulty) Remove(name string) error { return f.do(OpRemove, name, f.Base.Remove) }

// MkdirAll implements FS.
func (f Faulty) MkdirAll(dir string) error { return f.do(OpMkdirAll, dir, f.Base.MkdirAll) }

// List implements FS.
func (f Faulty) List(dir string) ([]string, error) { return withHook(f, OpList, dir, f.Base.List) }

// Stat implements FS.
func (f Faulty) Stat(name string) (int64, error) { return withHook(f, OpStat, name, f.Base.Stat) }

// SyncDir implements FS.
func (f Faulty) SyncDir(dir string) error { return f.do(OpSyncDir, dir, f.Base.SyncDir) }

type faultyDir struct {
	Dir
	hook func(op Op, name string) error
	name string
}

// OpenDir implements FS.
func (f Faulty) OpenDir(dir string) (Dir, error) {
	d, err := withHook(f, OpOpen, dir, f.Base.OpenDir)
	if err != nil {
		return nil, err
	}
	return &faultyDir{Dir: d, hook: f.Hook, name: dir}, nil
}

func (d *faultyDir) Sync() error {
	if err := d.hook(OpSync, d.name); err != nil {
		return err
	}
	return d.Dir.Sync()
}

// Lock implements FS.
func (f Faulty) Lock(name string) (io.Closer, error) { return withHook(f, OpLock, name, f.Base.Lock) }

func (f *faultyFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.hook(OpRead, f.name); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, off)
}

func (f *faultyFile) WriteAt(p []byte, off int64) (int, error) {
	if err := f.hook(OpWrite, f.name); err != nil {
		return 0, err
	}
	return f.File.WriteAt(p, off)
}

func (f *faultyFile) Sync() error {
	if err := f.hook(OpSync, f.name); err != nil {
		if m, ok := f.File.(*memFile); ok && !errors.Is(err, ErrPowerCut) {
			m.dropDirtyPages()
		}
		return err
	}
	return f.File.Sync()
}

func (f *faultyFile) Truncate(size int64) error {
	if err := f.hook(OpTruncate, f.name); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

func (f *faultyFile) Preallocate(size int64) error {
	if err := f.hook(OpPreallocate, f.name); err != nil {
		return err
	}
	return f.File.Preallocate(size)
}
