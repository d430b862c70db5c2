package server

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
)

// checkLogFiles finds out whether the server could append to its log and to its audit log. It creates nothing.
func checkLogFiles(c *config.Config) (mistakes, warnings config.Problems) {
	for _, file := range []string{c.AuditLog, c.Log.File} {
		err := checkAppendable(file)
		switch {
		case err == nil:
		case errors.Is(err, errIsFolder):
			mistakes = append(mistakes, config.Problem{Value: file, What: err.Error(), Fix: "name a file in it"})
		case errors.Is(err, errBrokenLink):
			mistakes = append(mistakes, config.Problem{Value: file, What: err.Error(), Fix: "create or mount its target"})
		case mayBeCreatedBySystemd(filepath.Dir(file), c.Data):
			warnings = append(warnings, config.Problem{Value: filepath.Dir(file), What: cannotCreate, Fix: createIt})
		default:
			mistakes = append(mistakes, config.Problem{Value: file, What: err.Error(), Fix: makeWritable})
		}
	}
	return mistakes, warnings
}

var errIsFolder = errors.New("this is a folder")

// checkAppendable returns an error if this user can neither append to a file nor create it. The name may be empty.
func checkAppendable(file string) error {
	info, err := os.Stat(file)
	switch {
	case file == "":
		return nil
	case errors.Is(err, fs.ErrNotExist):
		if target, err := os.Readlink(file); err == nil && filepath.IsAbs(target) {
			return checkLinkTarget(target)
		}
		return CheckWritable(filepath.Dir(file))
	case err != nil:
		return errors.Unwrap(err)
	case info.IsDir():
		return errIsFolder
	case !info.Mode().IsRegular():
		return nil // opening a pipe would wait for its reader, and closing it would end that reader
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return errors.Unwrap(err)
	}
	return f.Close()
}

// checkLinkTarget checks the missing target of a link. The server would create that file, but not its folder.
func checkLinkTarget(target string) error {
	if _, err := os.Stat(filepath.Dir(target)); err != nil {
		return errBrokenLink
	}
	return CheckWritable(filepath.Dir(target))
}

// mayBeCreatedBySystemd reports whether a folder is missing, and is one that systemd may create before the start.
func mayBeCreatedBySystemd(dir, data string) bool {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	return slices.ContainsFunc([]string{data, "/var/log", "/var/lib", "/run"}, func(parent string) bool {
		return strings.HasPrefix(dir+string(filepath.Separator), parent+string(filepath.Separator))
	})
}
