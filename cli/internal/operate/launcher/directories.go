package launcher

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

type clusterID [16]byte

var noCluster clusterID

// directory is the data directory of a server that the scripts have started.
type directory struct {
	number  uint32 // the server's ID
	name    string // its number in the node table
	path    string
	cluster clusterID // noCluster if it has not joined one, or cannot be read
}

func (s *subject) directories() (dirs []directory, err error) {
	entries, err := os.ReadDir(s.data)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		name, isRecord := strings.CutSuffix(entry.Name(), ".table")
		dir := directory{number: parseNumber(name), name: name, path: filepath.Join(s.data, name)}
		if _, err := os.Stat(dir.path); err != nil || !isRecord || dir.number == 0 {
			continue
		}
		if opened, err := datadir.Inspect(vfs.OS{}, dir.path); err == nil {
			dir.cluster = opened.Identity().ClusterID
		}
		dirs = append(dirs, dir)
	}
	return dirs, nil
}

// startedWith returns the table with which a server was last started, or nil if that is unknown. The file N.table has a
// line about the program, and then the rows. A file may also have only the path of a table. That table may have been edited since, so
// isCertain is then false.
func (s *subject) startedWith(name string) (table *config.Table, isCertain bool) {
	file := filepath.Join(s.data, name+".table")
	text, err := textfile.ReadBytes(file, textfile.BytesMax)
	if err != nil {
		return nil, false
	}
	firstLine, rows, _ := strings.Cut(string(text), "\n")
	if rows == "" {
		table, _ = config.LoadTable(firstLine) // nil if it was removed
		return table, false
	}
	table, err = config.ParseTable(file, []byte(rows))
	return table, err == nil
}

// commonCluster returns the cluster to which the directories belong. It refuses directories of different clusters,
// because their zxids cannot be compared to find the tree that the user wants.
func commonCluster(dirs []directory) (clusterID, error) {
	var first directory
	for _, dir := range dirs {
		if first.cluster == noCluster {
			first = dir
		}
		if dir.cluster != noCluster && dir.cluster != first.cluster {
			return noCluster, fmt.Errorf("%s and %s belong to different clusters; 'zabkeeper backup verify' shows the "+
				"last change of each. Name another DATA_DIR, or move aside the directories that you do not need", first.path, dir.path)
		}
	}
	return first.cluster, nil
}

// ownDirectories returns the directories that belong to the node table's cluster, and those that belong to no cluster.
// There may be others, if another table has bootstrapped its own cluster in the same DATA_DIR.
func (s *subject) ownDirectories(all []directory) ([]directory, error) {
	listed := slices.DeleteFunc(slices.Clone(all), func(dir directory) bool { return s.table.Row(dir.number) == nil })
	own, err := commonCluster(listed)
	if err == nil && own == noCluster {
		own, err = commonCluster(all)
	}
	if err != nil {
		return nil, err
	}
	isForeign := func(dir directory) bool { return dir.cluster != own && dir.cluster != noCluster }
	return slices.DeleteFunc(slices.Clone(all), isForeign), nil
}

// content is what the launcher needs to know about the state in a data directory.
type content struct {
	name          string
	zxid          zxid.Zxid
	configuration []byte
	hasFormat3    bool
}

// readNewest returns the content of the directory with the highest zxid. That zxid is 0 if all directories are empty.
// The error names any directories that could not be read; the result is then the newest of the others.
func readNewest(dirs []directory) (newest content, unreadable error) {
	for _, dir := range dirs {
		state, err := backup.Load(dir.path, time.Time{})
		switch {
		case errors.Is(err, fs.ErrNotExist): // it has no state yet
		case err != nil:
			unreadable = errors.Join(unreadable,
				fmt.Errorf("%w\ncannot read %s; to go on with the data of the other servers, move it aside", err, dir.path))
		case state.Zxid > newest.zxid:
			newest = content{
				name:          dir.name,
				zxid:          state.Zxid,
				configuration: state.Config,
				hasFormat3:    state.Tree.Format3(),
			}
		}
	}
	return newest, unreadable
}

func (s *subject) newest(context.Context) ([]string, error) {
	dirs, err := s.directories()
	if err != nil {
		return nil, err
	}
	if _, err := commonCluster(dirs); err != nil {
		return nil, err
	}
	newest, err := readNewest(dirs)
	if err != nil {
		return nil, err
	}
	if newest.zxid == 0 {
		return nil, fmt.Errorf("no data directory in %s has any znodes", s.data)
	}
	if newest.hasFormat3 {
		_, _ = fmt.Fprintln(s.warnings, "warning: data format 3 is off in a new cluster; if ClickHouse needs it, run 'zabkeeper node format 3'")
	}
	return []string{newest.name}, nil
}

func (s *subject) unused(context.Context) (numbers []string, err error) {
	all, err := s.directories()
	if err != nil {
		return nil, err
	}
	own, err := s.ownDirectories(all)
	for _, dir := range own {
		if s.table.Row(dir.number) == nil {
			numbers = append(numbers, dir.name)
		}
	}
	return numbers, err
}
