package realms

import (
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

// A directory with neither file has the mode Both. Version 0.8.0 knows the first file, but does not read its text.
const (
	unmappedFile    = "earlier-logins"
	mappedFile      = "mapped-logins"
	provisionalText = "provisional\n"
	// markerText is never read. It protects the files from tools that delete empty ones.
	markerText = "This file decides the rights of Kerberos logins. Do not delete it.\n"
	fileMode   = 0o600
)

// Stored returns the mode of a data directory.
func Stored(dir string) Mode {
	unmapped := filepath.Join(dir, unmappedFile)
	if text, _ := textfile.Read(unmapped); string(text) == provisionalText { // an unreadable file still counts below
		return Provisional
	}
	if _, err := os.Stat(unmapped); err == nil {
		return Unmapped
	}
	if _, err := os.Stat(filepath.Join(dir, mappedFile)); err == nil {
		return Mapped
	}
	return Both
}

// Store sets the mode of a data directory. A crash leaves the old mode or the new one.
func Store(dir string, m Mode) error {
	unmapped := filepath.Join(dir, unmappedFile)
	mapped := filepath.Join(dir, mappedFile)
	var err error
	obsolete := mapped
	switch m {
	case Provisional:
		err = atomicfile.WriteFile(unmapped, []byte(provisionalText), fileMode)
	case Unmapped:
		err = atomicfile.WriteFile(unmapped, []byte(markerText), fileMode)
	case Mapped:
		err = atomicfile.WriteFile(mapped, []byte(markerText), fileMode)
		obsolete = unmapped
	case Both:
		err = atomicfile.Remove(mapped)
		obsolete = unmapped
	}
	if err != nil {
		return err
	}
	return atomicfile.Remove(obsolete)
}

// FillEmptyFiles adds the text to the files that versions up to 0.10.0 have left empty.
func FillEmptyFiles(dir string) {
	for _, name := range []string{unmappedFile, mappedFile} {
		file := filepath.Join(dir, name)
		if info, err := os.Lstat(file); err == nil && info.Mode().IsRegular() && info.Size() == 0 {
			_ = os.WriteFile(file, []byte(markerText), fileMode) // an empty file has the same meaning
		}
	}
}
