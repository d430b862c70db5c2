package snapshot

import (
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// List returns the snapshots in dir, newest first. It does not verify them.
func List(fsys vfs.FS, dir string) ([]Info, error) {
	names, err := fsys.List(dir)
	if err != nil {
		return nil, err
	}
	var found []Info
	for _, name := range slices.Backward(names) {
		z, ok := ParseName(name)
		if !ok {
			continue
		}
		size, err := fsys.Stat(path.Join(dir, name))
		if err != nil {
			return nil, err
		}
		found = append(found, Info{Name: name, Zxid: z, Bytes: size})
	}
	return found, nil
}

// PurgeKeepingNewestIntact keeps the given number of the newest good snapshots, and deletes everything older, including damaged snapshots
// (rule keep-good-snapshots). It returns the good ones, newest first. If there are not enough good ones, it deletes
// nothing. The log may be trimmed up to the last snapshot returned. Retain reads each snapshot that it keeps in order
// to verify it, unless the optional function 'verified' returns true for its name. Deleting the older snapshots loses
// nothing, because a later snapshot of the same history has all that an earlier one has.
func PurgeKeepingNewestIntact(fsys vfs.FS, dir string, keep int, verified func(name string) bool) (good []Info, err error) {
	all, err := List(fsys, dir)
	if err != nil {
		return nil, err
	}
	var older []Info
	for i, info := range all {
		if len(good) == keep {
			older = all[i:]
			break
		}
		if verified != nil && verified(info.Name) {
			good = append(good, info)
			continue
		}
		err := Verify(fsys, dir, info.Name)
		if errors.Is(err, ErrCorrupt) || errors.Is(err, ErrForeign) {
			continue
		}
		if err != nil {
			return nil, err
		}
		good = append(good, info)
	}
	if keep == 0 || len(older) == 0 {
		return good, nil
	}
	for _, info := range slices.Backward(older) {
		if err := fsys.Remove(path.Join(dir, info.Name)); err != nil {
			return nil, err
		}
	}
	return good, fsys.SyncDir(dir)
}

// RemoveTemporary removes unfinished files that a crash left behind. Call it only at the start of the process. Nothing
// is lost: until a snapshot has its final name, the server does not rely on it to acknowledge or remove any record.
func RemoveTemporary(fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if strings.Contains(name, namePrefix) && strings.HasSuffix(name, tempSuffix) {
			if err := fsys.Remove(path.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	return fsys.SyncDir(dir)
}

// Raw reads the bytes of a finished file, to send it. It stays readable even if the file is
// deleted in the meantime.
type Raw struct {
	io.ReaderAt
	Size int64
	f    vfs.File
}

// OpenRaw opens a finished file for sending.
func OpenRaw(fsys vfs.FS, dir, name string) (*Raw, error) {
	f, err := fsys.Open(path.Join(dir, name))
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &Raw{ReaderAt: f, Size: size, f: f}, nil
}

// Close closes the file.
func (r *Raw) Close() error { return r.f.Close() }
