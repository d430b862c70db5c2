package datadirs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// WithChownAdvice adds advice to a permission error. The usual cause is that another user, such as root, has started
// the server by hand and now owns its files.
func WithChownAdvice(err error, dir string) error {
	if file, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(file, fs.ErrPermission) {
		if _, statErr := os.Lstat(dir); file.Op == "mkdir" && errors.Is(statErr, fs.ErrNotExist) {
			return fmt.Errorf("%w; name a directory that this user may create, with --data or the setting data (dataDir in a zoo.cfg)", err)
		}
		return fmt.Errorf("%w; if another user started this server before, give %s to this user with 'chown -R'",
			err, strings.Join(pathsToChown(dir, file.Path), " and "))
	}
	return err
}

// pathsToChown returns the paths that the server's user must own: the data directory, the targets of its symbolic links
// (which 'chown -R' does not follow), and the file to which the server was denied access.
func pathsToChown(data, denied string) []string {
	all := []string{data}
	add := func(path string) {
		contains := func(dir string) bool {
			rest, err := filepath.Rel(dir, path)
			return err == nil && filepath.IsLocal(rest)
		}
		if !slices.ContainsFunc(all, contains) {
			all = append(all, path)
		}
	}
	for _, link := range []string{data, filepath.Join(data, "log"), filepath.Join(data, "snap")} {
		target, err := os.Readlink(link)
		if err != nil {
			continue
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(link), target)
		}
		if parent := filepath.Dir(target); filepath.Base(parent) == "zabkeeper" && filepath.Base(target) == "log" {
			target = parent // the log's lock file is in the parent
		}
		add(target)
	}
	add(denied)
	return all
}
