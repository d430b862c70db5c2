package vfs

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"sync"
	"time"
)

// IsUnlinked reports whether the given name no longer leads to the given open file or lock, because the file was deleted,
// moved or replaced. Writes to such a file succeed, but are lost when the process ends. It returns false if it
// cannot tell. A File that wraps another File must have a method Unwrap that returns the inner one.
func IsUnlinked(open io.Closer, name string) bool {
	switch f := open.(type) {
	case osFile:
		return f.names.unlinked(f.File, name)
	case *faultyFile:
		return IsUnlinked(f.File, name)
	case interface{ Unwrap() File }:
		return IsUnlinked(f.Unwrap(), name)
	case *memFile:
		f.m.mu.Lock()
		defer f.m.mu.Unlock()
		return f.m.names[path.Clean(name)] != f.n
	case fileLock:
		return IsUnlinked(f.file, name)
	case *os.File:
		same, err := nameRefersTo(name, f)
		return err == nil && !same
	}
	return false
}

// NameLeadsToFile reports whether the given name still leads to the open file. Unlike IsUnlinked, it never uses a cached lookup.
// If the name does not lead there, the second result reports whether the file still exists, because it was moved or
// hidden by a mount rather than deleted.
func NameLeadsToFile(open File, name string) (named, elsewhere bool) {
	switch f := open.(type) {
	case osFile:
		if same, err := nameRefersTo(name, f.File); same || err != nil {
			return true, false
		}
		f.names.forget()
		return false, !isDeleted(f.File)
	case *faultyFile:
		return NameLeadsToFile(f.File, name)
	case interface{ Unwrap() File }:
		return NameLeadsToFile(f.Unwrap(), name)
	}
	return !IsUnlinked(open, name), false
}

// SizeIfCheckDue returns the size of an open file, for a caller that asks before every write. For a file of the operating
// system it checks only once a second, for the reason given at nameCheck. The second result is false if it has not
// checked, or if the size is unknown.
func SizeIfCheckDue(open File) (size int64, due bool) {
	switch f := open.(type) {
	case osFile:
		if !f.names.sizeCheckIsDue() {
			return 0, false
		}
	case *faultyFile:
		return SizeIfCheckDue(f.File)
	case interface{ Unwrap() File }:
		return SizeIfCheckDue(f.Unwrap())
	}
	size, err := open.Size()
	return size, err == nil
}

// nameRefersTo looks a name up, and reports whether it leads to f.
func nameRefersTo(name string, f *os.File) (bool, error) {
	named, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	own, err := f.Stat()
	if err != nil {
		return false, err
	}
	return os.SameFile(own, named), nil
}

// nameCheck caches the fact that a name refers to an open file, so that the log can check before every write. A real
// lookup may block on the disk, so it needs a system call that goes through Go's scheduler, and that would add a tenth
// to the cost of a write (design note "Sockets and the log bypass the Go scheduler").
type nameCheck struct {
	mu sync.Mutex
	// These fields describe the last successful lookup: the name that led to the file, when that was checked, and the
	// path that the kernel had for the file then.
	name       string
	checkedAt  time.Time
	kernelPath []byte
	sizedAt    time.Time // when SizeIfCheckDue last checked the size

	link openPath
}

// nameCheckTTL is how long an unchanged kernel path stands in for a lookup. That path reflects every move and deletion
// on this machine. It does not reflect a changed symbolic link, a mount over the directory, or a change by another
// client of a network file system.
const nameCheckTTL = time.Second

func (c *nameCheck) unlinked(f *os.File, name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	// Read the path before the lookup, so that the next call notices a move between the two.
	current := c.link.read(f)
	unchanged := current != nil && name == c.name && bytes.Equal(current, c.kernelPath)
	if unchanged && time.Since(c.checkedAt) < nameCheckTTL {
		return false
	}
	c.name = ""
	same, err := nameRefersTo(name, f)
	if err != nil {
		return false
	}
	if !same {
		return true
	}
	c.name = name
	c.checkedAt = time.Now()
	c.kernelPath = append(c.kernelPath[:0], current...)
	return false
}

func (c *nameCheck) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.name = ""
}

func (c *nameCheck) sizeCheckIsDue() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.sizedAt) < nameCheckTTL {
		return false
	}
	c.sizedAt = time.Now()
	return true
}

func (c *nameCheck) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.link.close()
}
