package server

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
)

var writtenBy = regexp.MustCompile(`written by zabkeeper v?(\S+)`)

// versionThatLastUsedDir reports whether a server has used a data directory, and returns the version that used it last, or "" if
// the version is unknown.
func versionThatLastUsedDir(dir string) (version string, used bool) {
	if _, err := os.Stat(filepath.Join(dir, datadir.IdentityFile)); err != nil {
		return "", false
	}
	format, err := textfile.Read(filepath.Join(dir, "format"))
	if errors.Is(err, fs.ErrNotExist) {
		return "0.2.0", true // the last version without such a file
	}
	if match := writtenBy.FindSubmatch(format); match != nil {
		return string(match[1]), true
	}
	return "", true
}
