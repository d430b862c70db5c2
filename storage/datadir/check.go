package datadir

import (
	"path"
	"slices"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// CheckCreate returns the error that Create would return because of the directory's current content. It changes
// nothing.
func CheckCreate(fsys vfs.FS, dir string) error {
	d := &Dir{fs: fsys, dir: path.Clean(dir)}
	if err := d.checkFormat(); err != nil {
		return err
	}
	metas, err := d.readMetaSlots()
	if err != nil || len(metas) > 0 && !slices.ContainsFunc(metas, func(m Meta) bool { return m.Boots > 0 }) {
		return err // Create removes the remains of an earlier attempt
	}
	return d.checkUnused()
}
