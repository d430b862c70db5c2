package realms

import (
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
)

const (
	// mappedFile says that a directory's cluster has had the mode Mapped from its beginning, unless unmappedFile is there too.
	mappedFile   = "mapped-logins"
	unmappedFile = "earlier-logins"
	// markerText is never read. It protects the file from tools that delete empty ones.
	markerText = "This file decides the rights of Kerberos logins. Do not delete it.\n"
)

// MarkMapped records in a new data directory that its cluster has the mode Mapped, unless the settings name another one.
func MarkMapped(dir string) error {
	return atomicfile.WriteFile(filepath.Join(dir, mappedFile), []byte(markerText), 0o600)
}

// WasMapped reports whether the cluster of a data directory has always had the mode Mapped by default. A new directory has no mark yet.
func WasMapped(dir string, isNew bool) bool {
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	return !has(unmappedFile) && (isNew || has(mappedFile))
}
