package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/windows"
)

// openFile uses an os.Root, because only a file that was opened through a Root can be renamed or removed while it is
// open.
func openFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	root, err := os.OpenRoot(filepath.Dir(name))
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	f, err := root.OpenFile(filepath.Base(name), flag, perm)
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		failed.Path = name // the root leaves out the directory
	}
	return f, markInUse(err)
}

// markInUse adds ErrInUse to an error that another program's open file has caused.
func markInUse(err error) error {
	if errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_USER_MAPPED_FILE) {
		return fmt.Errorf("%w: %w", ErrInUse, err)
	}
	return err
}

// openDir opens a directory with write access, which Windows requires for an fsync.
func openDir(dir string) (*os.File, error) {
	name, err := windows.UTF16PtrFromString(dir)
	var h windows.Handle
	if err == nil {
		h, err = windows.CreateFile(name, windows.GENERIC_WRITE, windows.FILE_SHARE_READ|windows.FILE_SHARE_WRITE|windows.FILE_SHARE_DELETE,
			nil, windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS, 0)
	}
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: dir, Err: err}
	}
	return os.NewFile(uintptr(h), dir), nil
}

func remove(name string) error { return markInUse(os.Remove(name)) }

// replaceTimeout is how long rename waits for another program to close a file.
const replaceTimeout = 5 * time.Second

// rename renames a file. If newName exists and another program has one of the files open, it retries for up to
// replaceTimeout, because callers can neither postpone replacing a file nor work around it.
func rename(oldName, newName string) error {
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		err := markInUse(renameOnce(oldName, newName))
		// If the file that another program has open is newName, Windows may report "access denied" instead of a sharing
		// violation.
		if !errors.Is(err, ErrInUse) && !errors.Is(err, windows.ERROR_ACCESS_DENIED) {
			return err
		}
		if _, missing := os.Lstat(newName); missing != nil || time.Since(began) > replaceTimeout {
			return err
		}
	}
}

// renameOnce uses an os.Root, which can replace a file that this program has open.
func renameOnce(oldName, newName string) error {
	if filepath.Dir(oldName) != filepath.Dir(newName) {
		return os.Rename(oldName, newName)
	}
	root, err := os.OpenRoot(filepath.Dir(oldName))
	if err != nil {
		return err
	}
	return errors.Join(root.Rename(filepath.Base(oldName), filepath.Base(newName)), root.Close())
}

const errWouldBlock = windows.ERROR_LOCK_VIOLATION

// tryLock locks a byte far beyond the content, because other processes cannot read what is locked.
func tryLock(f *os.File) error {
	return windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0,
		&windows.Overlapped{Offset: math.MaxInt32})
}

func unlock(f *os.File) error {
	return windows.UnlockFileEx(windows.Handle(f.Fd()), 0, 1, 0, &windows.Overlapped{Offset: math.MaxInt32})
}

func isDeleted(f *os.File) bool {
	var info windows.ByHandleFileInformation
	return windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &info) != nil || info.NumberOfLinks == 0
}
