package datadirs

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
)

// existsOrIsForbidden reports whether a path exists, following links. A path that this user may not access counts as existing, so
// that the node reports the missing permission.
func existsOrIsForbidden(name string) bool {
	_, err := os.Stat(name)
	return err == nil || errors.Is(err, fs.ErrPermission)
}

// lacksIdentityFile reports whether no server has used a data directory.
func lacksIdentityFile(data string) bool {
	return !existsOrIsForbidden(filepath.Join(data, datadir.IdentityFile))
}

func isLocked(file string) bool { return vfs.OS{}.IsLocked(file) }

func isRunning(data string) bool { return isLocked(filepath.Join(data, "lock")) }

func containsLog(dir string) bool {
	entries, _ := os.ReadDir(dir) // a later step reports why it cannot be read
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), "log.") && datadir.IsServerFile(e.Name()) })
}

// mayLink reports whether this process may create symbolic links. Windows allows that only to administrators, or in
// Developer Mode. The test link is created in the temporary directory, so the server's directories are not touched.
var mayLink = sync.OnceValue(func() bool {
	if runtime.GOOS != "windows" {
		return true
	}
	link := filepath.Join(os.TempDir(), "zabkeeper-link-"+rand.Text())
	defer os.Remove(link) //nolint:errcheck // it may not exist
	return os.Symlink("nowhere", link) == nil && linkTarget(link) != ""
})

// linkTarget returns the absolute path to which a symbolic link leads, or "" if the file is not a link.
func linkTarget(name string) string {
	target, err := os.Readlink(name)
	switch {
	case err != nil:
		return ""
	case filepath.IsAbs(target):
		return target
	}
	return filepath.Join(resolveSymlinks(filepath.Dir(name)), target)
}

// resolveSymlinks returns the path with all symbolic links resolved. If the file does not exist, it returns the path
// unchanged.
func resolveSymlinks(name string) string {
	if path, err := filepath.EvalSymlinks(name); err == nil {
		return path
	}
	return name
}

// isBelow reports whether a path leads to the directory dir or to something inside it, even under another name.
func isBelow(path, dir string) bool {
	for ; !zkfiles.SameDirectory(path, dir); path = filepath.Dir(path) {
		if path == filepath.Dir(path) {
			return false
		}
	}
	return true
}

// isPathWithin reports whether path is dir or lies below it. It compares the text of the paths, and follows no links.
func isPathWithin(path, dir string) bool {
	rest, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rest)
}

// EnsureParent creates the parent of the data directory. The data directory
// itself is created, and synced, when the server opens it.
func EnsureParent(dir string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return fmt.Errorf("data directory: %w; name another one with --data", err)
	}
	return nil
}
