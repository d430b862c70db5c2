// Package replace lets a server take the place of a ZooKeeper. The server continues with ZooKeeper's data, in the same
// directory. It fences (closes) ZooKeeper's files, so that ZooKeeper cannot start with them by accident. In an
// ensemble, the server first runs as a "stand-in", which speaks ZooKeeper's protocol to the other members; see package
// standin.
//
// ZooKeeper's files stay as they are, so that an operator can go back. Every step can be repeated after a crash,
// because a server's own data directory exists only once its first snapshot is complete and ZooKeeper's files are
// fenced.
package replace

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
)

// DataDirs is where a ZooKeeper keeps its data.
type DataDirs struct {
	Data string // dataDir
	Logs string // dataLogDir; "" means the same as Data
}

// logs returns the folder with ZooKeeper's logs.
func (p DataDirs) logs() string {
	if p.Logs == "" || zkfiles.SameDirectory(p.Logs, p.Data) {
		return folder(p.Data)
	}
	return folder(p.Logs)
}

// Written returns the folders of ZooKeeper that a server has to write to when it replaces ZooKeeper; nil if there is nothing to
// replace.
func (p DataDirs) Written() []string {
	if owner, _ := p.Owner(); owner != ZooKeeper {
		return nil
	}
	return []string{folder(p.Data), p.logs()}
}

// folder returns the folder in which ZooKeeper keeps its files.
func folder(dir string) string { return filepath.Join(dir, "version-2") }

// Owner says whose data a directory contains.
type Owner int

// The owners.
const (
	NoOwner   Owner = iota
	Zabkeeper       // even if ZooKeeper's fenced files are still there
	ZooKeeper
)

// ErrBoth is returned if ZooKeeper has run again after it was replaced.
var ErrBoth = errors.New("both ZooKeeper and zabkeeper have data here")

// replacedFile exists in zabkeeper's data directory if it has replaced ZooKeeper there. After a
// standalone ZooKeeper, its second line is a files.End.
const replacedFile = "replaced"

// Owner finds out whose data is in the directory.
func (p DataDirs) Owner() (Owner, error) {
	found, err := p.Folders()
	if err != nil {
		return NoOwner, err
	}
	switch own, reopened := exists(filepath.Join(p.Data, datadir.IdentityFile)), len(found) > 0 && p.isUnfenced(); {
	case own && reopened:
		return NoOwner, fmt.Errorf("%w: ZooKeeper's files were fenced, and the fence has been removed, or dataLogDir has changed. "+
			"A job that deletes old logs can remove the fence. To continue with zabkeeper's data, move %s aside. "+
			"If ZooKeeper has run since, the dates of the log files show which has the newest writes. "+
			"To take ZooKeeper's place again, copy the directory aside, because that drops zabkeeper's data, "+
			"and remove %s", ErrBoth, strings.Join(found, " and "), filepath.Join(p.Data, datadir.IdentityFile))
	case own || p.joined():
		return Zabkeeper, nil
	case len(found) > 0:
		return ZooKeeper, nil
	}
	return NoOwner, nil
}

// fenceFile returns the name of the file that fences ZooKeeper's files.
func (p DataDirs) fenceFile() string { return filepath.Join(p.logs(), zkfiles.ClosedLog) }

// isUnfenced reports whether an operator has removed the fence from ZooKeeper's files.
func (p DataDirs) isUnfenced() bool {
	return exists(filepath.Join(p.Data, replacedFile)) && exists(p.logs()) && !exists(p.fenceFile()) && !p.epochIsFenced()
}

// discardEarlierRun removes what an earlier run has left in this server's own directory. That applies if an operator
// has since gone back to ZooKeeper, and has removed this server's identity file.
func (o *Options) discardEarlierRun() error {
	if !o.isUnfenced() {
		return nil
	}
	if err := o.removeBlocks(); err != nil {
		return err
	}
	return datadir.RemoveServerData(o.Disk.FS, o.Disk.Dir)
}

// NoteFounding records in ZooKeeper's file currentEpoch that the cluster is bootstrapped, and that this server has a
// data directory of its own. If that directory is lost later, the server joins the others as a server with an empty
// disk does (rule founders-begin-once).
func (p DataDirs) NoteFounding() error {
	var d standin.Disk
	if _, err := d.ReadCurrentEpoch(p.currentEpoch()); err != nil || d.Founding == nil || !exists(filepath.Join(p.Data, datadir.IdentityFile)) {
		return nil //nolint:nilerr // the server has not replaced an ensemble's ZooKeeper, or has noted it already
	}
	file := filepath.Join(folder(p.Data), currentEpochFile)
	return vfs.WriteFile(folderOwnerFS{vfs.OS{}, folder(p.Data)}, file, d.JoinedFile())
}

// currentEpoch returns the content of ZooKeeper's file currentEpoch, or nil if it cannot be read.
func (p DataDirs) currentEpoch() []byte {
	text, _ := os.ReadFile(filepath.Join(folder(p.Data), currentEpochFile))
	return text
}

// epochIsFenced reports whether the servers of an ensemble have fenced ZooKeeper's files together, through the file currentEpoch.
func (p DataDirs) epochIsFenced() bool { return standin.IsClosed(p.currentEpoch()) }

// joined reports whether this server belongs to a cluster, even if its own directory is empty.
func (p DataDirs) joined() bool {
	joined, err := new(standin.Disk).ReadCurrentEpoch(p.currentEpoch())
	return joined && err == nil
}

// Folders returns the folders with ZooKeeper's files.
func (p DataDirs) Folders() (found []string, err error) {
	for _, dir := range []string{folder(p.Data), p.logs()} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			if errors.Is(err, fs.ErrPermission) {
				err = errors.New("this user has no permission; if the server was started as another user before, start it as that one, " +
					"or change the owner with 'chown -R'")
			}
			return nil, fmt.Errorf("cannot read %s: %w", dir, err)
		}
		isZooKeepers := func(e os.DirEntry) bool {
			name := strings.TrimPrefix(e.Name(), zkfiles.UndonePrefix)
			return strings.HasPrefix(name, "snapshot.") || strings.HasPrefix(name, "log.") && name != zkfiles.ClosedLog && !e.IsDir()
		}
		if slices.ContainsFunc(entries, isZooKeepers) && !slices.Contains(found, dir) {
			found = append(found, dir)
		}
	}
	return found, nil
}

func exists(file string) bool {
	_, err := os.Lstat(file)
	return err == nil
}
