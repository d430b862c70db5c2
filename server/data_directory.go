package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/migration/files"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/storage/datadir"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

// prepare makes the data directory ready to be opened. It returns the lock from setUpLog, even with an error.
func (p *Plan) prepare(ctx context.Context, o *node.Options, ports *ports) (io.Closer, error) {
	c := p.Config
	if err := ensureParent(o.DataDir); err != nil {
		return nil, err
	}
	if p.Join != "" {
		joinedTable.copyInside(c.Data)
	}
	if warning := warnOfSharedLogDir(c); warning != nil {
		o.Log.Warn().Msg(warning[0].String())
	}
	if err := p.keepFromBootstrap(o); err != nil {
		return nil, err
	}
	lock, err := setUpLog(p.logSettings())
	if err == nil {
		err = p.noteReading()
	}
	if err == nil {
		err = p.replaceZooKeeper(ctx, o, ports)
	}
	if err == nil {
		err = directoriesOf(c).NoteFounding()
	}
	return lock, err
}

// logSettings returns the settings that decide where a new log goes. A container's dataLogDir may only be the place of ZooKeeper's logs.
func (p *Plan) logSettings() *config.Config {
	c := *p.Config
	if p.Container != nil && p.Container.LogWithData {
		c.DataLogDir = ""
	}
	return &c
}

// HoldsData reports whether a directory has the data of a server of this program, and of a ZooKeeper.
func HoldsData(dir string) (own, zooKeepers bool, err error) {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrPermission) {
		return false, false, err
	}
	if err != nil || !info.IsDir() {
		return false, false, nil //nolint:nilerr // then it has no data
	}
	found, err := replace.Place{Data: dir}.Folders()
	_, statErr := os.Stat(filepath.Join(dir, datadir.IdentityFile))
	return statErr == nil, len(found) > 0, err
}

// withChownAdvice adds to a permission error what to do if a file belongs to another user, such as root, who has tried the
// server by hand.
func withChownAdvice(err error, dir string) error {
	if file, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(file, fs.ErrPermission) {
		if _, statErr := os.Lstat(dir); file.Op == "mkdir" && errors.Is(statErr, fs.ErrNotExist) {
			return fmt.Errorf("%w; name a directory that this user may create, with --data or the setting data (dataDir in a zoo.cfg)", err)
		}
		return fmt.Errorf("%w; if another user started this server before, give %s to this user with 'chown -R'", err, dir)
	}
	return err
}

// logLocation says where a server keeps its log.
type logLocation struct {
	name   string // the path in the data directory, where every reader looks for the log
	target string // the target of the symbolic link at that path; "" if it is a directory
	create bool   // the link has yet to be created
}

// findLog finds out where the log is, or where a new server will keep it: in dataLogDir. An existing log stays where it is. findLog
// changes nothing. It returns an error if something else has a name that the server needs.
func findLog(c *config.Config) (logLocation, error) {
	loc := logLocation{name: filepath.Join(c.Data, "log")}
	_, statErr := os.Lstat(filepath.Join(c.Data, datadir.IdentityFile))
	isNew := errors.Is(statErr, fs.ErrNotExist)
	for _, name := range []string{"log", "snap", "meta", "lock", "format"} {
		file, isDir := filepath.Join(c.Data, name), name == "log" || name == "snap"
		if info, err := os.Stat(file); err == nil && info.IsDir() != isDir {
			return loc, fmt.Errorf("the server needs the name %s for its own data; move what has it now to another place", file)
		}
	}
	if target, err := os.Readlink(loc.name); err == nil {
		_, err := os.Stat(loc.name)
		// With a relative dataLogDir, 0.2.0 and 0.3.0 made a link that leads nowhere, and did not start.
		loc.create = err != nil && isNew && !filepath.IsAbs(target) && strings.HasSuffix(target, filepath.Join("zabkeeper", "log"))
		if !filepath.IsAbs(target) {
			dir, _ := filepath.EvalSymlinks(c.Data) // it contains the link
			target = filepath.Join(dir, target)
		}
		if err == nil {
			loc.target = target
			return loc, nil
		}
		if !loc.create {
			return loc, fmt.Errorf("%s, the log of this server, is missing: mount its volume, or correct the link %s", target, loc.name)
		}
	} else if _, err := os.Lstat(loc.name); !errors.Is(err, fs.ErrNotExist) {
		return loc, nil // the server has a log, or reports why it cannot open it
	}
	own := filepath.Join(c.DataLogDir, "zabkeeper")
	if c.DataLogDir == "" || files.Same(c.DataLogDir, c.Data) || files.Same(own, c.Data) || isBelow(c.DataLogDir, loc.name) {
		return loc, nil
	}
	target := filepath.Join(own, "log")
	if isNew && holdsLog(target) { // a link to it would come back each time that the operator empties the data directory
		return loc, fmt.Errorf("%s has the log of a server, but %s has none of that server's other data. If that is a disk of its own, "+
			"mount it. To start without the data, move the content of %s away, too, and keep it: it may be the only copy of some writes",
			target, c.Data, c.DataLogDir)
	}
	return logLocation{loc.name, target, true}, nil
}

func holdsLog(dir string) bool {
	entries, _ := os.ReadDir(dir) // others report why it cannot be read
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), "log.") && datadir.IsOwn(e.Name()) })
}

// isBelow reports whether a path is a directory or lies in it.
func isBelow(path, dir string) bool {
	for ; !files.Same(path, dir); path = filepath.Dir(path) {
		if path == filepath.Dir(path) {
			return false
		}
	}
	return true
}

// lockFile returns the file that keeps a copy of the data directory, which has the same link, from writing to the same log; "" if the
// log is in the data directory.
func (loc logLocation) lockFile(c *config.Config) string {
	switch {
	case loc.target == "":
		return ""
	case c.DataLogDir != "" && files.Same(loc.name, c.DataLogDir): // the link was made for ZooKeeper, so use only its target, not the target's parent
		return filepath.Join(loc.target, "lock")
	}
	return filepath.Join(filepath.Dir(loc.target), "lock")
}

// setUpLog creates what findLog has chosen, and locks it. The lock is nil if the log is in the data directory.
func setUpLog(c *config.Config) (io.Closer, error) {
	loc, err := findLog(c)
	if err == nil && loc.create {
		_ = os.Remove(loc.name) // a link that leads nowhere, if anything
	}
	if err != nil || loc.target == "" {
		return nil, err
	}
	if loc.create {
		if err := errors.Join(os.MkdirAll(loc.target, 0o750), os.MkdirAll(c.Data, 0o750)); err != nil {
			return nil, fmt.Errorf("dataLogDir: %w", err)
		}
		if err := os.Symlink(loc.target, loc.name); err != nil {
			return nil, fmt.Errorf("dataLogDir: %w", err)
		}
	}
	lock, err := vfs.OS{}.Lock(loc.lockFile(c))
	if err != nil {
		return nil, fmt.Errorf("the log in %s cannot be used: %w", loc.target, err)
	}
	return lock, nil
}

// warnOfSharedLogDir warns if the log's directory has other files, because operators may mistake it for a directory of text
// logs.
func warnOfSharedLogDir(c *config.Config) config.Problems {
	dir := filepath.Join(c.Data, "log")
	entries, _ := os.ReadDir(dir) // others report why it cannot be read
	for _, e := range entries {
		if name := e.Name(); e.Type().IsRegular() && name != "lock" && !datadir.IsOwn(name) {
			return config.Problems{{Value: dir, What: "the server keeps its transactions here, beside other files such as " + name,
				Fix: "make sure that no clean-up of old logs deletes its files log.* and spare.*"}}
		}
	}
	return nil
}
