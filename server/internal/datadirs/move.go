package datadirs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// movedLog is the name under which a copy of the log waits in the data directory until it replaces
// the link. The copy is complete once the link is gone.
const movedLog = "log.moved"

// moveEphemeralLogIntoDataDir replaces the link "log" by a copy of its target, if that is in Settings.Fleeting.
// The old files stay. The caller holds the lock of the data directory.
func moveEphemeralLogIntoDataDir(s Settings) (moved bool, err error) {
	link, copied := filepath.Join(s.Data, "log"), filepath.Join(s.Data, movedLog)
	if target := linkTarget(link); s.Fleeting != "" && containsLog(target) && isBelow(target, s.Fleeting) {
		if _, err := LocateLog(s); err != nil {
			return false, nil // the caller reports why this log must not be used
		}
		if err := copyDurably(target, copied); err != nil {
			return false, errors.Join(err, os.RemoveAll(copied))
		}
		if err := os.Remove(link); err != nil {
			return false, err
		}
	}
	if _, err := os.Lstat(link); err == nil || !existsOrIsForbidden(copied) {
		return false, nil
	}
	if err := os.Rename(copied, link); err != nil {
		return false, err
	}
	return true, vfs.OS{}.SyncDir(s.Data)
}

// copyDurably copies the files of a folder to a new one.
func copyDurably(from, to string) error {
	if err := os.RemoveAll(to); err != nil { // a crash may have left it
		return err
	}
	if err := os.Mkdir(to, 0o750); err != nil {
		return err
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return err
	}
	entries, err := os.ReadDir(to)
	for _, e := range entries {
		if !e.IsDir() {
			err = errors.Join(err, fsyncFile(filepath.Join(to, e.Name())))
		}
	}
	return errors.Join(err, vfs.OS{}.SyncDir(to), vfs.OS{}.SyncDir(filepath.Dir(to)))
}

func fsyncFile(name string) error {
	f, err := vfs.OS{}.OpenWrite(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// describeMove returns the warnings about the result of moveEphemeralLogIntoDataDir.
func describeMove(s Settings, moved bool, err error) []string {
	switch {
	case err != nil:
		return []string{fmt.Sprintf("the log in %s is lost with the container, and could not be moved to %s: %v", s.Fleeting, s.Data, err)}
	case moved:
		return []string{fmt.Sprintf("the server has moved its log to %s, because it was in no volume", s.Data)}
	}
	return nil
}
