package datadir

import (
	"errors"
	"io/fs"
	"path"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// IsUsed reports whether dir has an identity file or a meta file, readable or not.
func IsUsed(fsys vfs.FS, dir string) bool {
	for _, name := range []string{IdentityFile, metaFileName} {
		if _, err := fsys.Stat(path.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

// Inspect reads the identity and meta files as Open does, but changes and locks nothing, so the server may be running. The
// result is read-only, and need not be closed.
func Inspect(fsys vfs.FS, dir string) (*Dir, error) {
	d := &Dir{fs: fsys, dir: path.Clean(dir)}
	if err := d.checkFormat(); err != nil {
		return nil, err
	}
	err := d.readIdentity()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, identityLostError(d.path(IdentityFile), "the file is missing")
	}
	if err != nil {
		return nil, err
	}
	_, err = d.readMeta(fsys.Open)
	if d.meta.f != nil {
		err = errors.Join(err, d.meta.f.Close())
	}
	return d, err
}
