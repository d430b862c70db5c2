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
	"strings"
	"sync"
)

// Folder has the files that are about to be installed.
type Folder struct {
	staged, installed string // absolute
	target            string // the installed folder, with symbolic links resolved

	mu   sync.Mutex
	used map[string]bool // the staged files that Path has returned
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
	f := &Folder{used: map[string]bool{}}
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
		f.mu.Lock()
		f.used[staged] = true
		f.mu.Unlock()
		return staged
	}
	return path
}

// Unused returns the staged folder if Path has not returned any of its files so far, and otherwise "".
func (f *Folder) Unused() string {
	if f == nil {
		return ""
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.used) > 0 {
		return ""
	}
	return f.staged
}

// entriesMax limits how many files and folders Strays looks at.
const entriesMax = 1000

// Strays returns the staged files that Path has not returned so far, and that replace no installed file.
// They are probably misnamed. Hidden files and unreadable folders do not count.
func (f *Folder) Strays() (paths []string) {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	entries := 0
	_ = fs.WalkDir(os.DirFS(f.staged), ".", func(name string, entry fs.DirEntry, _ error) error {
		entries++
		switch {
		case entries > entriesMax:
			return fs.SkipAll
		case name == ".":
		case strings.HasPrefix(entry.Name(), "."):
			if entry.IsDir() {
				return fs.SkipDir
			}
		case f.isStray(name):
			paths = append(paths, filepath.Join(f.staged, name))
		}
		return nil
	})
	return paths
}

// isStray reports whether Strays returns this entry of the staged folder. mu is held.
func (f *Folder) isStray(name string) bool {
	staged := filepath.Join(f.staged, name)
	info, err := os.Stat(staged)
	if err != nil || info.IsDir() || f.used[staged] {
		return false
	}
	_, err = os.Lstat(filepath.Join(f.installed, name))
	return errors.Is(err, fs.ErrNotExist)
}
