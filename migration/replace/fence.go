package replace

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

const fenceText = `zabkeeper has taken the place of ZooKeeper here. ZooKeeper takes this file for its newest log, and does not start with
it. Otherwise, clients would lose what they have written since. ZooKeeper's other files are as it left them.
zabkeeper's data is in %s.

To go back to ZooKeeper without what clients have written since: stop zabkeeper, remove this file, and start ZooKeeper.
To keep that, see "The way back to ZooKeeper" in zabkeeper's documentation, docs/migrate/migrating-back.md.
`

// writeFence durably fences ZooKeeper's files, so that ZooKeeper cannot start with them.
func (o *Options) writeFence() error {
	text := fmt.Appendf(nil, fenceText, o.Place.Data)
	if err := vfs.WriteFile(o.fileSystemFor(o.logs()), o.fenceFile(), text); err != nil {
		return fmt.Errorf("could not fence ZooKeeper's files: %w", err)
	}
	return o.markReplaced()
}

// markReplaced writes replacedFile, which records that ZooKeeper's files were fenced.
func (o *Options) markReplaced() error {
	return vfs.WriteFile(o.Disk.FS, o.Disk.Dir+"/"+replacedFile, []byte("This server has taken the place of ZooKeeper.\n"))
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
	err = os.Chmod(name, 0o644)
	if user, group := ownerOf(a.folder); err == nil && os.Geteuid() == 0 && user >= 0 {
		err = os.Chown(name, user, group)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// ownerOf returns the user and group of a folder, or -1 if the system has none.
func ownerOf(folder string) (user, group int) {
	info, err := os.Stat(folder)
	if err != nil {
		return -1, -1
	}
	return resources.Owner(info)
}
