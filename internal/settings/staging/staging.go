// Package staging lets a check read new files as if they had been copied over an installed folder.
//
// Contract: it only chooses paths, and changes no file. A nil Folder leaves every path alone.
package staging

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
)

// Folder has the files that are about to be installed.
type Folder struct {
	staged, installed string // absolute
	target            string // the installed folder, with symbolic links resolved

	used atomic.Bool // Path has returned a staged file
}

// New returns a Folder for the files in the staged folder, which would replace the files of the same names in the
// installed folder. The installed folder need not exist.
func New(staged, installed string) (*Folder, error) {
	if info, err := os.Stat(staged); err == nil && !info.IsDir() {
		return nil, fmt.Errorf("%s is a file; name the folder that contains the new files", staged)
	}
	entries, err := os.ReadDir(staged)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, fmt.Errorf("%s is empty; put the new files there", staged)
	}
	f := new(Folder)
	if f.staged, err = filepath.Abs(staged); err != nil {
		return nil, err
	}
	if f.installed, err = filepath.Abs(installed); err != nil {
		return nil, err
	}
	if f.target, err = filepath.EvalSymlinks(f.installed); err != nil {
		f.target = f.installed
	}
	// Refuse to treat the staged folder as the installed one, because absolute paths in the settings would then lead to
	// the old files.
	if target, _ := filepath.EvalSymlinks(f.staged); target == f.target {
		return nil, fmt.Errorf("the settings are in %s itself; name the path that they will have once they are installed", staged)
	}
	return f, nil
}

// Path maps the path of a file in either folder to the staged file, or to the installed file if it is not staged. It
// returns other paths unchanged.
func (f *Folder) Path(path string) string {
	if f == nil || path == "" {
		return path
	}
	absolute, err := filepath.Abs(path)
	if err != nil {
		return path
	}
	for _, folder := range []string{f.staged, f.installed, f.target} { // the first may be inside the others
		name, err := filepath.Rel(folder, absolute)
		if err != nil || !filepath.IsLocal(name) {
			continue
		}
		staged := filepath.Join(f.staged, name)
		if _, err := os.Lstat(staged); errors.Is(err, fs.ErrNotExist) {
			return filepath.Join(f.installed, name)
		}
		f.used.Store(true)
		return staged
	}
	return path
}

// Unused returns the staged folder if Path has not returned any of its files so far, and otherwise "".
func (f *Folder) Unused() string {
	if f == nil || f.used.Load() {
		return ""
	}
	return f.staged
}
