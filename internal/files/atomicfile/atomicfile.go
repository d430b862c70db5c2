// Package atomicfile writes small files atomically and durably. A power cut during a write leaves either the old or the
// new content, and once the write has returned, the new content survives. It uses a temporary file with the suffix
// ".tmp", which a crash may leave behind.
package atomicfile

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/internal/system/errno"
)

// File is an open file.
type File interface {
	io.WriterAt
	io.Closer
	Sync() error
}

// FS is a file system, such as the simulator's.
type FS[F File] interface {
	Create(name string) (F, error)
	Rename(oldName, newName string) error
	Remove(name string) error
	SyncDir(dir string) error
}

// WriteFile replaces a file in the real file system. The umask applies to the mode. It succeeds even if the directory
// does not support fsyncing.
func WriteFile(name string, data []byte, mode fs.FileMode) error {
	return WriteIn(system{mode}, name, data)
}

// Remove removes a file if it exists. It then fsyncs the directory, so that no crash brings the file back.
func Remove(name string) error {
	err := os.Remove(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return system{}.SyncDir(filepath.Dir(name))
}

// WriteIn replaces a file of any file system.
func WriteIn[F File](fsys FS[F], name string, data []byte) error {
	name = filepath.ToSlash(name)
	tmp := name + ".tmp"
	f, err := fsys.Create(tmp)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, 0)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, fsys.Remove(tmp))
	}
	if err := fsys.Rename(tmp, name); err != nil {
		return err
	}
	return fsys.SyncDir(path.Dir(name))
}

// system is the operating system's FS.
type system struct{ mode fs.FileMode }

func (s system) Create(name string) (*os.File, error) {
	// Remove any file that a crash has left behind, because it would keep its old mode. If the removal fails, OpenFile
	// fails too, and reports the problem.
	_ = os.Remove(name)
	return os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, s.mode)
}

func (system) Rename(oldName, newName string) error { return os.Rename(oldName, newName) }

func (system) Remove(name string) error { return os.Remove(name) }

func (system) SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err == nil {
		err = errors.Join(d.Sync(), d.Close())
	}
	if errno.IsFsyncUnsupported(err) {
		return nil
	}
	return err
}
