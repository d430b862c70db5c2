package replace

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

const fenceText = `zabkeeper has taken the place of ZooKeeper here. ZooKeeper takes this file for its newest log, and does not start with
it. Otherwise, clients would lose what they have written since. ZooKeeper's other files are as it left them.
zabkeeper's data is in %s.

To go back to ZooKeeper without what clients have written since: stop zabkeeper, remove this file and the empty directory
%s beside it, and start ZooKeeper.
To keep that, see "The way back to ZooKeeper" in zabkeeper's documentation, docs/migrate/migrating-back.md.
`

// writeFence durably fences the files of a standalone ZooKeeper, whose logs have the given end. It
// changes nothing if they have grown since they were read.
func (o *Options) writeFence(end zkfiles.LogEnd) error {
	if end.ReadNewTransactions(o.logs(), func(*zookeeper.Transaction) {}) != end {
		return o.stillRuns()
	}
	text := fmt.Appendf(nil, fenceText, o.DataDirs.Data, end.NextLogName())
	err := vfs.WriteFile(o.fileSystemFor(o.logs()), o.fenceFile(), text)
	if err == nil {
		err = o.blockNextLog(end)
	}
	if err != nil {
		return fmt.Errorf("could not fence ZooKeeper's files: %w", err)
	}
	record, _ := json.Marshal(end) // never fails
	return o.writeReplaced(string(record) + "\n")
}

// blockNextLog puts a directory where ZooKeeper would create its next log. That stops a ZooKeeper
// that runs, but has written nothing since its start.
func (o *Options) blockNextLog(end zkfiles.LogEnd) error {
	next := filepath.Join(o.logs(), end.NextLogName())
	if _, err := o.fs().Stat(next); err != nil { // ZooKeeper may have begun that log before a crash
		if err := o.fileSystemFor(o.logs()).MkdirAll(next); err != nil {
			return err
		}
	}
	return o.fs().SyncDir(o.logs())
}

// removeBlocks removes what blockNextLog has created in an earlier run.
func (o *Options) removeBlocks() error {
	names, err := o.fs().List(o.logs())
	for _, name := range names {
		if path := filepath.Join(o.logs(), name); strings.HasPrefix(name, "log.") && zkfiles.IsFenceDirectory(o.fs(), path) {
			err = errors.Join(err, o.fs().Remove(path))
		}
	}
	return err
}

// markReplaced writes replacedFile, which records that ZooKeeper's files were fenced.
func (o *Options) markReplaced() error { return o.writeReplaced("") }

func (o *Options) writeReplaced(logEnd string) error {
	return vfs.WriteFile(o.Disk.FS, o.Disk.Dir+"/"+replacedFile, []byte("This server has taken the place of ZooKeeper.\n"+logEnd))
}

// folderOwnerFS creates files that everybody can read, and gives them the same owner as the folder. So the user who
// runs ZooKeeper can read and remove them.
type folderOwnerFS struct {
	vfs.FS
	folder string
}

// fileSystemFor returns the file system with which to write a file into one of ZooKeeper's folders.
func (o *Options) fileSystemFor(folder string) vfs.FS {
	if _, isReal := o.fs().(vfs.OS); !isReal {
		return o.fs()
	}
	return folderOwnerFS{o.fs(), folder}
}

// fs returns the file system with ZooKeeper's files, and the server's own.
func (o *Options) fs() vfs.FS { return cmp.Or[vfs.FS](o.Disk.FS, vfs.OS{}) }

// Create implements vfs.FS.
func (a folderOwnerFS) Create(name string) (vfs.File, error) {
	f, err := a.FS.Create(name)
	if err != nil {
		return nil, err
	}
	if err := a.share(name, 0o644); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// MkdirAll implements vfs.FS.
func (a folderOwnerFS) MkdirAll(dir string) error {
	if err := a.FS.MkdirAll(dir); err != nil {
		return err
	}
	return a.share(dir, 0o755)
}

func (a folderOwnerFS) share(name string, mode os.FileMode) error {
	err := os.Chmod(name, mode)
	if user, group := ownerOf(a.folder); err == nil && os.Geteuid() == 0 && user >= 0 {
		err = os.Chown(name, user, group)
	}
	return err
}

// ownerOf returns the user and group of a folder, or -1 if the system has none.
func ownerOf(folder string) (user, group int) {
	info, err := os.Stat(folder)
	if err != nil {
		return -1, -1
	}
	return resources.Owner(info)
}
