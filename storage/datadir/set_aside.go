package datadir

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// asidePrefix begins the names of files that SetAside has renamed. Nothing reads them.
const asidePrefix = "set-aside-"

// SetAside renames the directory's content, so that the next Open finds a new directory. The log must be closed. It returns
// what the new names begin with.
//
// The identity is the first file to be renamed, and meta the last one. So if Open finds a renamed identity without a
// renamed meta, a crash has interrupted SetAside, and Open finishes the work.
func (d *Dir) SetAside() (prefix string, err error) {
	id := d.Identity()
	prefix = asidePrefix + hex.EncodeToString(id.Incarnation[:4]) + "-"
	if err := d.renameWithPrefix(IdentityFile, prefix); err != nil {
		return "", err
	}
	return prefix, d.finishSettingAside()
}

// finishSettingAside renames the remaining files if SetAside has renamed the identity. Otherwise it does nothing.
func (d *Dir) finishSettingAside() error {
	names, err := d.fs.List(d.dir)
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if slices.Contains(names, IdentityFile) {
		return nil
	}
	for _, name := range names {
		prefix, ours := strings.CutSuffix(name, IdentityFile)
		if !ours || !strings.HasPrefix(prefix, asidePrefix) || slices.Contains(names, prefix+metaFileName) {
			continue
		}
		for _, dir := range []string{d.LogDir(), d.SnapDir()} {
			if err := prefixServerFiles(d.fs, dir, prefix); err != nil {
				return err
			}
		}
		return d.renameWithPrefix(metaFileName, prefix)
	}
	return nil
}

func (d *Dir) renameWithPrefix(name, prefix string) error {
	err := d.fs.Rename(d.path(name), d.path(prefix+name))
	if err == nil {
		err = d.fs.SyncDir(d.dir)
	}
	if err != nil {
		return fmt.Errorf("set %s aside: %w", d.path(name), err)
	}
	return nil
}

func prefixServerFiles(fsys vfs.FS, dir, prefix string) error {
	names, err := serverFiles(fsys, dir)
	for _, name := range names {
		if err == nil {
			err = fsys.Rename(dir+"/"+name, dir+"/"+prefix+name)
		}
	}
	if err == nil {
		err = fsys.SyncDir(dir)
	}
	if err != nil {
		return fmt.Errorf("set the content of %s aside: %w", dir, err)
	}
	return nil
}

// ownName matches the files of packages wal and snapshot.
var ownName = regexp.MustCompile(`^(log\.[0-9a-f]{16}|spare\.[0-9]+|(receive\.)?snapshot\.[0-9a-f]{16}(\.tmp)?)$`)

// IsServerFile reports whether a file in LogDir or SnapDir is one that a server writes.
func IsServerFile(name string) bool {
	return strings.HasPrefix(name, asidePrefix) || ownName.MatchString(name)
}

// serverFiles lists a server's files in dir, except those that were set aside. Other files are ignored and never touched,
// because the directory can be a volume with lost+found, or ZooKeeper's dataLogDir.
func serverFiles(fsys vfs.FS, dir string) ([]string, error) {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return slices.DeleteFunc(names, func(name string) bool { return !ownName.MatchString(name) }), err
}
