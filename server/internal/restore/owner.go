package restore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/server/internal/datadirs"
)

// ForeignFileWarnings warns of the files that the restore leaves alone. They may show that --data was mistyped.
func (t Target) ForeignFileWarnings() config.Problems {
	const shownMax = 8
	names := datadirs.ForeignFiles(t.Directories)
	if len(names) == 0 {
		return nil
	}
	list := strings.Join(names[:min(len(names), shownMax)], ", ")
	if len(names) > shownMax {
		list += fmt.Sprintf(" and %d more", len(names)-shownMax)
	}
	return config.Problems{{
		File: t.Directories.Data,
		What: "this directory has other files, which stay as they are: " + wording.PrintableLine(list),
		Fix:  "it also keeps its owner, so if it is the right one, check that the server's user can write to it",
	}}
}

// chownFunc returns a function that makes the server's user the owner of the restored files, if root runs the
// restore. Call chownFunc before the directory is created.
func (t Target) chownFunc() (chown func() error) {
	data := t.Directories.Data
	uid, gid, found := t.serviceUser()
	foreign := datadirs.ForeignFiles(t.Directories)
	return func() error {
		if os.Geteuid() != 0 || !found {
			return nil
		}
		if err := datadirs.ChownRestoredFiles(data, foreign, uid, gid); err != nil {
			return fmt.Errorf("give %s to the server's user: %w", data, err)
		}
		return nil
	}
}

// serviceUser returns the user that will run the server: the owner of the data directory, or of its parent if the
// directory is missing. If that owner is root, it returns the user that the packages create.
func (t Target) serviceUser() (uid, gid int, found bool) {
	info, err := os.Stat(t.Directories.Data)
	if err != nil {
		info, err = os.Stat(filepath.Dir(t.Directories.Data))
	}
	if err == nil {
		if uid, gid := resources.Owner(info); uid > 0 {
			return uid, gid, true
		}
	}
	packaged, err := user.Lookup(t.User)
	if err != nil {
		return 0, 0, false
	}
	uid, uidErr := strconv.Atoi(packaged.Uid)
	gid, gidErr := strconv.Atoi(packaged.Gid)
	return uid, gid, uidErr == nil && gidErr == nil
}

// mkdirWorldSearchable creates a directory and its missing parents, so that the server's user can pass through them whatever
// root's umask is.
func mkdirWorldSearchable(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
		return err
	}
	if err := mkdirWorldSearchable(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.Chmod(dir, 0o755)
}
