package join

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/server/internal/datadirs"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Files are what a server keeps about its cluster, in and beside the data directory Data.
type Files struct{ Data string }

// Store writes what later starts need of a place.
func (f Files) Store(p Assignment) error {
	if p.Token != "" {
		if err := tokenFile.writeBothCopies(f.Data, []byte(p.Token)); err != nil {
			return err
		}
	}
	return tableFile.writeBothCopies(f.Data, p.TableText())
}

// ReadStoredTable returns the stored node table, or nil if there is none. Its first line is the server's own.
func (f Files) ReadStoredTable() (*config.Table, error) {
	if f.Data == "" {
		return nil, nil
	}
	t, err := config.LoadTable(tableFile.pathToRead(f.Data))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if _, invalid := errors.AsType[config.Problems](err); invalid {
		return nil, fmt.Errorf("%w\nthis server wrote that file when it joined; to join again, delete %s", err, f.DescribeTablePaths())
	}
	return t, err
}

// ReadStoredToken returns the stored token. If there is none, the error is fs.ErrNotExist.
func (f Files) ReadStoredToken() (string, error) { return readToken(tokenFile.pathToRead(f.Data)) }

// DescribeTablePaths names both copies of the table, for the advice to delete them.
func (f Files) DescribeTablePaths() string {
	return tableFile.pathInDataDir(f.Data) + " and " + f.TablePathOutsideDataDir()
}

// TablePathOutsideDataDir returns the path of the table that outlasts the loss of the data directory.
func (f Files) TablePathOutsideDataDir() string { return tableFile.pathNextToDataDir(f.Data) }

// DirOutsideDataDir returns the directory that, if it exists, has the files that outlast the data directory. It is for a server that
// may not write to the data directory's parent, such as the packaged service.
func (f Files) DirOutsideDataDir() string { return filepath.Clean(f.Data) + ".members" }

// CopyTableIntoDataDir gives the data directory its copy of the table, if it lacks one.
func (f Files) CopyTableIntoDataDir() { tableFile.copyIntoDataDir(f.Data) }

// HasTableOutsideDataDir reports whether a server has written the file TablePathOutsideDataDir. An operator's node
// table may have the same name.
func (f Files) HasTableOutsideDataDir() bool {
	text, err := textfile.Read(f.TablePathOutsideDataDir())
	return err == nil && strings.HasSuffix(string(text), storedTableNote)
}

// UpdateMembersFile writes the members to the file TablePathOutsideDataDir if the server is one of several, and
// removes the file if it is not. An empty list means that the members are unknown.
func (f Files) UpdateMembersFile(id uint32, members []wire.EnsembleServer) error {
	file := f.TablePathOutsideDataDir()
	own := slices.IndexFunc(members, func(m wire.EnsembleServer) bool { return m.Number == id })
	if own >= 0 && len(members) > 1 {
		if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) && !f.HasTableOutsideDataDir() {
			return fmt.Errorf("%s is not this server's file; give it another name", file)
		}
		place := Assignment{Own: config.RowOf(&members[own]), Members: members}
		return atomicfile.WriteFile(file, place.TableText(), tableFile.mode)
	}
	if len(members) == 0 || !f.HasTableOutsideDataDir() {
		return nil
	}
	return os.Remove(file)
}

// TableText returns the text of the server's node table: its own row, and those of the other members.
func (p Assignment) TableText() []byte {
	t := config.Table{Rows: []config.Row{p.Own}}
	for _, s := range p.Members {
		if s.Number != p.Own.ID {
			t.Rows = append(t.Rows, config.RowOf(new(memberlist.Dialled(s, false)))) // a row has one port for clients
		}
	}
	return []byte(t.Text() + storedTableNote)
}

// storedTableNote ends each node table that a server stores for itself, and tells it from an operator's.
const storedTableNote = "# Written when this server joined its cluster. The first row is its own.\n" +
	"# Once it is a member, the configuration in the log applies instead.\n"

// storedFile is a file that a joined server needs for its next start. One copy is in the data directory, which may be
// the only directory that a container keeps. A second copy is next to the data directory, so that the server keeps its
// number if the directory is emptied.
type storedFile struct {
	suffix string
	mode   fs.FileMode
}

var (
	tableFile = storedFile{".nodes", 0o644}
	tokenFile = storedFile{".token", 0o600} // stored in case the server stops before the cluster has accepted it
)

func (j storedFile) pathInDataDir(data string) string { return filepath.Join(data, "joined"+j.suffix) }

// pathNextToDataDir returns a path in DirOutsideDataDir, unless there is no such directory, or the file exists outside of it.
func (j storedFile) pathNextToDataDir(data string) string {
	plain, dir := filepath.Clean(data)+j.suffix, Files{Data: data}.DirOutsideDataDir()
	if _, err := os.Stat(plain); err == nil {
		return plain
	}
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return plain
	}
	return j.pathInDataDir(dir)
}

// pathToRead returns the name of the copy to read.
func (j storedFile) pathToRead(data string) string {
	if _, err := os.Stat(j.pathNextToDataDir(data)); err == nil {
		return j.pathNextToDataDir(data)
	}
	return j.pathInDataDir(data)
}

func (j storedFile) writeBothCopies(data string, text []byte) error {
	if err := datadirs.EnsureParent(data); err != nil {
		return err
	}
	err := os.MkdirAll(data, 0o700)
	if err == nil {
		err = atomicfile.WriteFile(j.pathInDataDir(data), text, j.mode)
	}
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	// A failure to write the second copy is ignored, because the parent of a volume need not be writable.
	_ = atomicfile.WriteFile(j.pathNextToDataDir(data), text, j.mode)
	return nil
}

// copyIntoDataDir copies the file into the data directory, if it is missing there. That happens after an upgrade from an
// earlier version, and after the directory was emptied.
func (j storedFile) copyIntoDataDir(data string) {
	if _, err := os.Stat(j.pathInDataDir(data)); err == nil {
		return
	}
	if text, err := textfile.ReadBytes(j.pathNextToDataDir(data), textfile.BytesMax); err == nil && os.MkdirAll(data, 0o700) == nil {
		// A failure is ignored, because the server later reports a data directory that it cannot use.
		_ = atomicfile.WriteFile(j.pathInDataDir(data), text, j.mode)
	}
}
