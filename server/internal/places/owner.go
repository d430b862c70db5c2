package places

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/migration/files"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

// stampFile has the same content in a data directory and in the folders to which it links. Versions before 0.8.0 ignore it.
const stampFile = "used-by"

const stampBytesMax = 16 << 10

// stamp says which start of which data directory has used a folder last. The zero value is a missing stamp.
type stamp struct {
	Directory string `json:"directory"`
	Series    string `json:"series"` // random; copies and moves of a directory keep it
	Start     uint64 `json:"start"`  // counts only the starts that write a stamp, so a rollback outdates none
}

func readStamp(dir string) stamp {
	var s stamp
	text, err := vfs.ReadFile(vfs.OS{}, filepath.Join(dir, stampFile), stampBytesMax)
	if err != nil || json.Unmarshal(text, &s) != nil {
		return stamp{}
	}
	return s
}

func (s stamp) write(dir string) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return vfs.WriteFile(vfs.OS{}, filepath.Join(dir, stampFile), append(text, '\n'))
}

func (s stamp) isUnrelatedTo(other stamp) bool {
	return s.Series != "" && other.Series != "" && s.Series != other.Series
}

// otherOwner returns the other data directory that has used a folder last, and still has it under that name; "" for none.
func (s *search) otherOwner(folder, name string) string {
	owner := readStamp(folder).Directory
	if owner == "" || files.Same(owner, s.Data) || isNew(owner) || !files.Same(filepath.Join(owner, name), folder) {
		return ""
	}
	return owner
}

func (s *search) belongsToAnother(log string) bool {
	inUse := isLocked(filepath.Join(filepath.Dir(log), "lock"))
	return inUse || s.otherOwner(log, "log") != "" || readStamp(log).isUnrelatedTo(s.stamp)
}

// checkOwner applies rule 2 to a linked log. Settings that name the log can give it to a current copy of its data directory, because
// that is how operators move only dataDir.
func (s *search) checkOwner(log string) error {
	stamp := readStamp(log)
	owner := s.otherOwner(log, "log")
	isNamed := s.LogDir != "" && s.agrees(log) && !passesThrough(s.LogDir, s.link)
	isAhead := stamp.Start > s.stamp.Start && !files.Same(stamp.Directory, s.Data) && !s.endsAtLastStop(log)
	switch {
	case owner != "" && (isAhead || isRunning(owner)):
		return s.continuedBy("the server of "+owner, log)
	case owner != "" && !isNamed:
		return s.sharedWith(owner, "log")
	case owner != "":
		s.warn("this data directory takes the log in %s over from %s, and so changes that one's data; "+
			"for a trial, give the copy its own dataLogDir", log, owner)
	case isNamed && isAhead:
		s.caveat("the log in %s was last used with the data directory %s, so the tree has that server's writes", log, stamp.Directory)
	case isNamed:
	case isAhead, stamp.Start == 0 && s.wasContinued(log):
		return s.continuedBy("the server of another data directory", log)
	case !files.Same(stamp.Directory, s.Data):
		s.warn("the log in %s belongs to %s from now on; if that directory is a copy, its server writes to the original's log", log, s.Data)
	}
	return nil
}

// checkSnapshots applies rule 2 to the snapshots, which only an operator links.
func (s *search) checkSnapshots() error {
	link := filepath.Join(s.Data, "snap")
	target := linkTarget(link)
	if target == "" {
		return nil
	}
	if !exists(link) {
		return fmt.Errorf("%s, which has this server's snapshots, is missing: mount its volume, or correct the link %s", target, link)
	}
	if owner := s.otherOwner(target, "snap"); owner != "" {
		return s.sharedWith(owner, "snap")
	}
	return nil
}
