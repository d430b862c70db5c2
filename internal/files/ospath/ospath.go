// Package ospath resolves the paths of files as the operating system does.
//
// Windows has paths that are neither absolute nor relative to the working directory: /tmp begins at
// the root of the current drive, and D:data on another drive. They must not be joined to a folder.
//
// Contract: it reads the working directory and the names of files, and opens no file.
package ospath

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// IsRelative reports whether a path names neither a root nor a drive.
func IsRelative(path string) bool {
	return path == "" || !os.IsPathSeparator(path[0]) && filepath.VolumeName(path) == ""
}

// Absolute returns a name that leads to the same file from every working directory.
func Absolute(path string) (string, error) {
	if runtime.GOOS != "windows" {
		return BelowWorkingDirectory(path)
	}
	absolute, err := filepath.Abs(path)
	if err != nil {
		return "", fmt.Errorf("%q is not a valid path: %w", path, err)
	}
	return absolute, nil
}

// BelowWorkingDirectory joins a path to the working directory, unless it is absolute. It avoids
// filepath.Abs, which would resolve ".." wrongly if $PWD has a symbolic link.
func BelowWorkingDirectory(path string) (string, error) {
	if filepath.IsAbs(path) {
		return path, nil
	}
	here, err := syscall.Getwd()
	if err != nil {
		return "", fmt.Errorf("%s is relative, and the working directory is unknown: %w", path, err)
	}
	return filepath.Join(here, path), nil
}

// Exists reports whether a path is known to lead to a file or directory.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// IsMissing reports whether a path is known to lead nowhere. If this user may not look there, Exists is false too.
func IsMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
