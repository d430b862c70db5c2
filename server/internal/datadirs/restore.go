package datadirs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/files/dirowner"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/node/storage/datadir"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

// CheckEmpty returns an error if the directories have data, in which case a restore must not write into them. The files
// of an interrupted restore do not count as data. CheckEmpty only reads.
func CheckEmpty(settings Settings) error {
	found, err := newSearch(settings).findData()
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if found != "" {
		return fmt.Errorf("nothing was restored, because there is data in %s; stop the server and move its data away, "+
			"also that of any separate log, but leave myid. A folder %s is not in the way", found, filepath.Join(settings.Data, "saved-NAME"))
	}
	return nil
}

// findData returns a place that has data, or "".
func (s *search) findData() (string, error) {
	zooKeepers, err := replace.Place{Data: s.Data, Logs: s.LogDir}.Folders()
	if err != nil {
		return "", err
	}
	if len(zooKeepers) > 0 {
		return zooKeepers[0], nil
	}
	if holdsLog(s.wanted()) && resolved(s.wanted()) != resolved(s.link) {
		return s.wanted(), nil
	}
	if datadir.CheckCreate(vfs.OS{}, s.Data) != nil { // a server has started here, or its log or snapshots are left
		return strings.Join(folders(s.Data), " or "), nil
	}
	entries, err := os.ReadDir(s.Data)
	if errors.Is(err, fs.ErrNotExist) || exists(filepath.Join(s.Data, datadir.RestoringDir)) {
		return "", nil
	}
	for _, e := range entries {
		if !isOperators(e.Name()) && !s.holdsNothing(e.Name()) {
			return fmt.Sprintf("%s, such as %s", s.Data, e.Name()), nil
		}
	}
	return "", err
}

// isOperators reports whether a name in a data directory belongs to the operator, so that a restore leaves it alone.
func isOperators(name string) bool {
	return name == "myid" || name == "lost+found" || strings.HasPrefix(name, "saved-")
}

// holdsNothing reports whether a name in the data directory is an empty folder, or a file that stays behind when data is moved.
func (s *search) holdsNothing(name string) bool {
	if slices.Contains([]string{"log", "snap", "lock", dirowner.File, "zookeeper_server.pid"}, name) {
		return true // CheckCreate has already checked that log and snap hold no data
	}
	entries, err := os.ReadDir(filepath.Join(s.Data, name))
	return err == nil && len(entries) == 0
}

// folders returns a data directory, and the folders to which it links.
func folders(data string) []string {
	all := []string{data}
	for _, name := range []string{"log", "snap"} {
		if target := linkTarget(filepath.Join(data, name)); target != "" {
			all = append(all, target)
		}
	}
	return all
}

// HandOver changes the owner of a restored data directory, and of the files that the restore has written into it and
// into its linked folders.
func HandOver(data string, user, group int) error {
	var names []string
	err := filepath.WalkDir(resolved(data), func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == resolved(data) || !isOperators(e.Name()):
			names = append(names, name)
		case e.IsDir():
			return fs.SkipDir
		}
		return nil
	})
	for _, folder := range folders(data)[1:] {
		names = append(names, serverFilesIn(folder)...)
		if strings.HasSuffix(folder, string(filepath.Separator)+inLogDir) {
			names = append(names, serverFilesIn(filepath.Dir(folder))...) // the log's lock file is there
		}
	}
	for _, name := range names {
		err = errors.Join(err, os.Lchown(name, user, group))
	}
	return err
}

// serverFilesIn returns a linked folder and the server's files in it. It leaves out the files of other programs.
func serverFilesIn(folder string) []string {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil // the server reports an unreadable folder when it starts
	}
	names := []string{resolved(folder)}
	for _, e := range entries {
		if datadir.IsOwn(e.Name()) || e.Name() == "lock" || e.Name() == dirowner.File {
			names = append(names, filepath.Join(folder, e.Name()))
		}
	}
	return names
}
