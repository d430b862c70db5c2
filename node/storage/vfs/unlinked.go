package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
)

// Unlinked reports whether a name no longer leads to an open file or lock, because that was deleted, moved or replaced. Writes to such
// a file succeed, and are lost with the process. It returns false if it cannot tell.
func Unlinked(open io.Closer, name string) bool {
	switch f := open.(type) {
	case osFile:
		return Unlinked(f.File, name)
	case *faultyFile:
		return Unlinked(f.File, name)
	case *memFile:
		f.m.mu.Lock()
		defer f.m.mu.Unlock()
		return f.m.names[path.Clean(name)] != f.n
	case *os.File:
		named, err := os.Stat(name)
		if err != nil {
			return errors.Is(err, fs.ErrNotExist)
		}
		own, err := f.Stat()
		return err == nil && !os.SameFile(own, named)
	}
	return false
}
