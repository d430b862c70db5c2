package datadirs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/internal/files/dirowner"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// CheckHasNoServerData returns an error if the directories have data of zabkeeper or ZooKeeper, in which case a restore must not
// write into them. The files of an interrupted restore do not count as data. CheckHasNoServerData only reads.
func CheckHasNoServerData(settings Settings) error {
	found, err := newLogLocator(settings).findExistingData()
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if found == "" {
		return nil
	}
	unmark := ""
	if mark := filepath.Join(settings.Data, datadir.RestoringDir); existsOrIsForbidden(mark) {
		unmark = " To continue with it, delete the folder " + mark + ", which keeps this server from starting."
	}
	return fmt.Errorf("nothing was restored, because there is data in %s. It may have later writes than the source, "+
		"or be that of an empty cluster: 'zabkeeper backup verify %s' shows its last change.%s Delete nothing, and see %s",
		found, remedy.Quote(settings.Data), unmark, remedy.Procedure)
}

// findExistingData returns a place that has data, or "".
func (s *logLocator) findExistingData() (string, error) {
	zooKeepers, err := replace.DataDirs{Data: s.Data, Logs: s.LogDir}.Folders()
	if err != nil {
		return "", err
	}
	if len(zooKeepers) > 0 {
		return zooKeepers[0], nil
	}
	if containsLog(s.configuredLogDir()) && resolveSymlinks(s.configuredLogDir()) != resolveSymlinks(s.link) {
		return s.configuredLogDir(), nil
	}
	if datadir.CheckCreate(vfs.OS{}, s.Data) != nil { // a server has started here, or its log or snapshots are left
		return strings.Join(dataAndLinkedDirs(s.Data), " or "), nil
	}
	entries, err := os.ReadDir(s.Data)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	isMarked := existsOrIsForbidden(filepath.Join(s.Data, datadir.RestoringDir))
	for _, e := range entries {
		kind := kindOf(e.Name())
		isData := kind == serversData || kind == restoredData && !isMarked
		if isData && !isEmptyFolder(filepath.Join(s.Data, e.Name())) {
			return fmt.Sprintf("%s, such as %s", s.Data, e.Name()), nil
		}
	}
	return "", err
}

func isEmptyFolder(name string) bool {
	entries, err := os.ReadDir(name)
	return err == nil && len(entries) == 0
}

// dataAndLinkedDirs returns a data directory, and the folders to which it links.
func dataAndLinkedDirs(data string) []string {
	all := []string{data}
	for _, name := range []string{"log", "snap"} {
		if target := linkTarget(filepath.Join(data, name)); target != "" {
			all = append(all, target)
		}
	}
	return all
}

// ForeignFiles returns the names in the data directory that belong to other programs, or to the operator's settings.
func ForeignFiles(settings Settings) (names []string) {
	entries, _ := os.ReadDir(settings.Data) // CheckHasNoServerData reports why it cannot be read
	for _, e := range entries {
		if isForeign(settings, e) {
			names = append(names, e.Name())
		}
	}
	return names
}

func isForeign(settings Settings, e fs.DirEntry) bool {
	name := filepath.Join(settings.Data, e.Name())
	if e.IsDir() && (e.Name() == "log" || e.Name() == "snap") { // /var has both
		entries, _ := os.ReadDir(name)
		return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return kindOf(e.Name()) == foreign })
	}
	hasTheLog := settings.LogDir != "" && isBelow(settings.LogDir, name)
	return kindOf(e.Name()) == foreign && !hasTheLog
}

// ChownRestoredFiles changes the owner of the files that a restore has written into a data directory and into its linked folders.
// The directory itself gets that owner too, unless the argument 'foreign' names files in it.
func ChownRestoredFiles(data string, foreign []string, user, group int) error {
	entries, err := os.ReadDir(data)
	var names []string
	if len(foreign) == 0 {
		names = append(names, resolveSymlinks(data))
	}
	for _, e := range entries {
		name := filepath.Join(data, e.Name())
		switch kind := kindOf(e.Name()); {
		case e.Name() == datadir.RestoringDir:
			err = errors.Join(err, filepath.WalkDir(name, func(name string, _ fs.DirEntry, err error) error {
				names = append(names, name)
				return err
			}))
		case e.Name() == "log" || e.Name() == "snap":
			names = append(names, serverFilesIn(name)...)
			if !slices.Contains(foreign, e.Name()) {
				names = append(names, name)
			}
		case kind == restoredData || kind == leftover:
			names = append(names, name)
		}
	}
	for _, folder := range dataAndLinkedDirs(data)[1:] {
		names = append(names, resolveSymlinks(folder))
		if strings.HasSuffix(folder, string(filepath.Separator)+inLogDir) {
			names = append(names, resolveSymlinks(filepath.Dir(folder)))
			names = append(names, serverFilesIn(filepath.Dir(folder))...) // the log's lock file is there
		}
	}
	for _, name := range names {
		err = errors.Join(err, os.Lchown(name, user, group))
	}
	return err
}

// serverFilesIn returns the server's files in a folder for the log or the snapshots.
func serverFilesIn(folder string) (names []string) {
	entries, _ := os.ReadDir(folder) // the server reports an unreadable folder when it starts
	for _, e := range entries {
		if datadir.IsServerFile(e.Name()) || e.Name() == "lock" || e.Name() == dirowner.File {
			names = append(names, filepath.Join(folder, e.Name()))
		}
	}
	return names
}
