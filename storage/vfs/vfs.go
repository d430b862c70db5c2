// Package vfs is the interface between the storage packages and the operating system. It has few
// operations, whose durability is defined, so that tests can replace the real disk with one that
// crashes, fills up or lies.
//
// After a power cut, a caller can rely only on file content that Sync covered, and on names that
// SyncDir of their directory covered. A Rename is atomic. Never repeat a failed Sync
// (rule failed-sync-is-final): the second one may succeed although the data is lost.
package vfs

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
)

// ErrLocked reports a lock file that another process holds.
var ErrLocked = errors.New("locked by another process")

// File is an open file. Offsets are always explicit.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Sync makes content and size durable (with fdatasync, if available).
	Sync() error
	Truncate(size int64) error
	// Preallocate reserves the space up to size and extends the file to it;
	// new bytes read as zero. It never shrinks a file.
	Preallocate(size int64) error
	Size() (int64, error)
}

// SyncWriter is implemented by files that can write and fsync in one step, which is faster. If WriteSync returns false,
// that was not possible, and the caller must use WriteAt and Sync. Treat any error as a failed fsync.
type SyncWriter interface {
	WriteSync(b []byte, at int64) (done bool, err error)
}

// Dir is an open directory.
type Dir interface {
	io.Closer
	// Sync makes the names in the directory durable.
	Sync() error
}

// FS is a file system. Names are slash separated.
type FS interface {
	// Create opens a file for reading and writing, and empties it if it exists.
	Create(name string) (File, error)
	// Open opens an existing file for reading.
	Open(name string) (File, error)
	// OpenWrite opens an existing file for reading and writing.
	OpenWrite(name string) (File, error)
	// Rename atomically replaces newName. Both names must be in the same directory.
	Rename(oldName, newName string) error
	Remove(name string) error
	MkdirAll(dir string) error
	// List returns the names in dir, sorted.
	List(dir string) ([]string, error)
	// Stat returns a file's size, or fs.ErrNotExist if it does not exist.
	Stat(name string) (int64, error)
	// SyncDir makes the names in dir durable.
	SyncDir(dir string) error
	// OpenDir opens a directory, to fsync it later without another file descriptor.
	OpenDir(dir string) (Dir, error)
	// Lock acquires an exclusive lock, which ends with Close or with the process.
	Lock(name string) (io.Closer, error)
}

// WriteFile durably replaces the content of the named file. After a failure or a crash, the file has either the old or
// the new content, never a mix. It uses a temporary file name+".tmp", which a crash may leave behind.
func WriteFile(fsys FS, name string, data []byte) error { return atomicfile.WriteIn(fsys, name, data) }

// ReadFile returns the content of a small file. It refuses a file longer than limit.
func ReadFile(fsys FS, name string, limit int64) (data []byte, err error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > limit {
		return nil, errors.New(name + " is too long")
	}
	data = make([]byte, size)
	n, err := f.ReadAt(data, 0)
	if n == len(data) {
		err = nil
	}
	return data[:n], err
}

// NumberedName returns the name of a file that belongs to record z: the prefix, followed by z in hexadecimal.
func NumberedName(prefix string, z uint64) string { return fmt.Sprintf("%s%016x", prefix, z) }

// ParseNumberedName is the inverse of NumberedName.
func ParseNumberedName(prefix, name string) (z uint64, ok bool) {
	hex, _ := strings.CutPrefix(name, prefix)
	z, err := strconv.ParseUint(hex, 16, 64)
	return z, err == nil && NumberedName(prefix, z) == name
}
