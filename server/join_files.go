package server

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

// joinedFile is a file that a joined server needs for its next start. It is in the data directory, which may be all that a
// container keeps. A second copy next to that directory lets the server return with its number after the directory was
// emptied, and is where 0.3.0 looks.
type joinedFile struct {
	suffix string
	mode   fs.FileMode
}

var (
	joinedTable = joinedFile{".nodes", 0o644}
	joinedToken = joinedFile{".token", 0o600} // in case the server stops before the cluster has accepted it
)

func (j joinedFile) pathInDataDir(data string) string     { return filepath.Join(data, "joined"+j.suffix) }
func (j joinedFile) pathNextToDataDir(data string) string { return filepath.Clean(data) + j.suffix }

// find returns the name of the copy to read.
func (j joinedFile) find(data string) string {
	if _, err := os.Stat(j.pathNextToDataDir(data)); err == nil {
		return j.pathNextToDataDir(data)
	}
	return j.pathInDataDir(data)
}

func (j joinedFile) write(data string, text []byte) error {
	if err := ensureParent(data); err != nil {
		return err
	}
	err := os.MkdirAll(data, 0o700)
	if err == nil {
		err = atomicfile.WriteFile(j.pathInDataDir(data), text, j.mode)
	}
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	_ = atomicfile.WriteFile(j.pathNextToDataDir(data), text, j.mode) // the parent of a volume need not be writable
	return nil
}

// copyInside adds the copy that a server of an earlier version, or with an emptied directory, lacks.
func (j joinedFile) copyInside(data string) {
	if _, err := os.Stat(j.pathInDataDir(data)); err == nil {
		return
	}
	if text, err := textfile.ReadBytes(j.pathNextToDataDir(data), textfile.BytesMax); err == nil && os.MkdirAll(data, 0o700) == nil {
		_ = atomicfile.WriteFile(j.pathInDataDir(data), text, j.mode) // the server reports a directory that it cannot use
	}
}
