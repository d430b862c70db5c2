package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
)

// OS is the file system of the operating system.
type OS struct{}

var _ FS = OS{}

// osFile writes with Go's normal system calls, because a write can block, even if it only copies to the page cache
// (design note "Sockets and the log bypass the Go scheduler").
type osFile struct {
	*os.File
	names *nameCheck
}

func (f osFile) Close() error {
	err := f.File.Close()
	f.names.close()
	return err
}

func (f osFile) Sync() error {
	if err := fdatasync(f.File); err != nil {
		return &fs.PathError{Op: opSync, Path: f.Name(), Err: err}
	}
	return nil
}

func (f osFile) Preallocate(size int64) error {
	have, err := f.Size()
	if err != nil || have >= size {
		return err
	}
	if err := allocate(f.File, have, size); err != nil {
		return &fs.PathError{Op: "preallocate", Path: f.Name(), Err: err}
	}
	return nil
}

func (f osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func wrap(f *os.File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return osFile{File: f, names: new(nameCheck)}, nil
}

// Create implements FS.
func (OS) Create(name string) (File, error) {
	return wrap(openFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600))
}

// Open implements FS.
func (OS) Open(name string) (File, error) { return wrap(openFile(name, os.O_RDONLY, 0)) }

// OpenWrite implements FS.
func (OS) OpenWrite(name string) (File, error) { return wrap(openFile(name, os.O_RDWR, 0)) }

// Rename implements FS.
func (OS) Rename(oldName, newName string) error { return rename(oldName, newName) }

// Remove implements FS.
func (OS) Remove(name string) error { return remove(name) }

// MkdirAll implements FS.
func (OS) MkdirAll(dir string) error { return os.MkdirAll(dir, 0o700) }

// List implements FS.
func (OS) List(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, nil
}

// Stat implements FS.
func (OS) Stat(name string) (int64, error) {
	info, err := os.Stat(name)
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// SyncDir implements FS.
func (OS) SyncDir(dir string) error {
	d, err := openDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// OpenDir implements FS.
func (OS) OpenDir(dir string) (Dir, error) {
	d, err := openDir(dir)
	if err != nil {
		return nil, err
	}
	return d, nil
}

// Lock implements FS. The file contains the process id, for the error message of a second process.
// The lock itself belongs to the kernel and ends with this process.
func (OS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := tryLock(f); err != nil {
		holder, _ := io.ReadAll(io.LimitReader(f, 32))
		_ = f.Close()
		if errors.Is(err, errWouldBlock) {
			return nil, fmt.Errorf("%w: %s, process %s; stop it or use another directory",
				ErrLocked, name, strings.TrimSpace(string(holder)))
		}
		return nil, &fs.PathError{Op: "flock", Path: name, Err: err}
	}
	holder := strconv.Itoa(os.Getpid()) + "\n"
	// Overwrite the file before truncating it. Emptying the file first would free its disk block, and on a full disk
	// the write might then find no space.
	if _, err = f.WriteAt([]byte(holder), 0); err == nil {
		err = f.Truncate(int64(len(holder)))
	}
	if err != nil {
		return nil, errors.Join(err, fileLock{f}.Close())
	}
	return fileLock{f}, nil
}

// fileLock is a lock that this process holds.
type fileLock struct{ file *os.File }

// Close releases the lock. Closing the file is not enough: a child process that is just starting has a copy of every descriptor,
// and would keep the lock for a moment.
func (l fileLock) Close() error { return errors.Join(unlock(l.file), l.file.Close()) }

// zeroFill reserves space by writing zeros, which is slow.
func zeroFill(f *os.File, from, to int64) error {
	zeros := make([]byte, 1<<20)
	for from < to {
		n, err := f.WriteAt(zeros[:min(int64(len(zeros)), to-from)], from)
		if err != nil {
			return err
		}
		from += int64(n)
	}
	return nil
}
