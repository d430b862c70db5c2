// Package dirowner records the owner of a linked directory. A data directory can link to a directory elsewhere, such as
// its log on another disk, and is then the owner of that directory (design note "Records decide where the log is"). The
// record is a small file, called a stamp.
//
// Contract. A stamp that is missing or damaged proves nothing, and so causes no error.
package dirowner

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

// File is the name of the stamp. It has the same content in a data directory and in the directories that it links to.
// A directory may have been used without an update of it.
const File = "used-by"

const bytesMax = 16 << 10

// Stamp identifies the data directory that last used a directory, and the server start at which it did. The zero value
// stands for a missing stamp.
type Stamp struct {
	Directory string `json:"directory"`
	Former    string `json:"former,omitempty"` // the directory from which Directory has taken the log over
	Series    string `json:"series"`           // random; copies and moves of a directory keep it
	Start     uint64 `json:"start"`            // counts only starts that write a stamp, so running an older version outdates no stamp
}

// Read returns the stamp in a folder.
func Read(dir string) Stamp {
	var s Stamp
	text, err := textfile.ReadBytes(filepath.Join(dir, File), bytesMax)
	if err != nil || json.Unmarshal(text, &s) != nil {
		return Stamp{}
	}
	return s
}

// Write writes the same stamp into a data directory and into its linked folders, of which the first must be the log. It
// increases the stamp's Start by the argument 'starts', and skips folders that do not exist yet. If it fails, it
// restores the earlier stamps as far as it can.
func Write(data string, folders []string, starts uint64) error {
	own, ofLog := Read(data), Read(folders[0])
	next := Stamp{
		Directory: data,
		Former:    ofLog.Former,
		Series:    cmp.Or(own.Series, ofLog.Series, rand.Text()),
		Start:     max(own.Start, ofLog.Start) + starts,
	}
	if ofLog.Directory != data {
		next.Former = ofLog.Directory
	}
	earlier := map[string]Stamp{}
	// Write to the data directory last. If it came first, a crash could leave the log with an older stamp than the data
	// directory, and the log would look outdated.
	for _, dir := range slices.Concat(folders, []string{data}) {
		before := Read(dir)
		if before == next {
			continue
		}
		if err := next.write(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			// Restore the earlier stamps, unless the data directory already has the new one. In that case all stamps
			// are written, and only the last sync has failed.
			if Read(data) != next {
				for dir, stamp := range earlier {
					_ = stamp.write(dir) // a folder that keeps the newer stamp does not prevent a start
				}
			}
			return err
		}
		earlier[dir] = before
	}
	return nil
}

func (s Stamp) write(dir string) error {
	if s == (Stamp{}) {
		return os.Remove(filepath.Join(dir, File))
	}
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return atomicfile.WriteFile(filepath.Join(dir, File), append(text, '\n'), 0o600)
}

// IsUnrelatedTo reports whether two stamps are known to be those of different servers.
func (s Stamp) IsUnrelatedTo(other Stamp) bool {
	return s.Series != "" && other.Series != "" && s.Series != other.Series
}

// CheckLog returns an error if a data directory links to another server's log. That happens to a directory that was
// moved aside: its link then leads to the log of the directory that replaced it.
func CheckLog(data string) error {
	link := filepath.Join(data, "log")
	ofLog := Read(link)
	if !ofLog.IsUnrelatedTo(Read(data)) {
		return nil
	}
	return fmt.Errorf("%s leads to the log of another data directory, %s. If you have moved this one's dataLogDir to KEPT, "+
		"correct the link with 'ln -sfn KEPT/zabkeeper/log %[1]s'; if its log is lost, remove the link", link, ofLog.Directory)
}
