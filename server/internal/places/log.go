package places

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/stamps"
	"github.com/zabkeeper/zabkeeper/migration/files"
)

// inLogDir is the path of the log in a dataLogDir.
var inLogDir = filepath.Join("zabkeeper", "log")

// wanted returns where the settings put a new log; "" for the data directory.
func (s *search) wanted() string {
	if s.LogDir == "" || files.Same(s.LogDir, s.Data) || isBelow(s.LogDir, s.link) {
		return ""
	}
	if files.Same(filepath.Join(s.LogDir, "zabkeeper"), s.Data) {
		return ""
	}
	return filepath.Join(s.LogDir, inLogDir)
}

func (s *search) findLog() error {
	if err := s.chooseLog(); err != nil {
		return err
	}
	s.found.LockFile = s.lockFile()
	log := cmp.Or(s.found.Target, s.link)
	if s.dir != nil {
		if err := s.checkLog(log); err != nil {
			return err
		}
	}
	if s.agrees(log) {
		s.found.LogDir = cmp.Or(s.LogDir, s.Data)
		return nil
	}
	s.found.LogDir = s.Data
	if s.found.Target != "" {
		s.found.LogDir = logDirOf(resolved(log))
	}
	s.reportMisplaced(resolved(log))
	return nil
}

// chooseLog sets Target and Relink (rule 1).
func (s *search) chooseLog() error {
	target, wanted := linkTarget(s.link), s.wanted()
	switch {
	case target == "" && exists(s.link):
		return nil
	case target == "" && !s.hasHadLog(), s.hasUselessLink():
		return s.chooseNewLog(wanted)
	case s.isSameByAnotherName(target, wanted):
		// The operator may delete the old name.
	case target == "" && holdsLog(wanted) && s.whyNotCurrent(wanted) == nil:
		// Without a link, nothing contradicts the setting.
	case s.isProvenCurrent(wanted):
		s.warn("dataLogDir has changed: the server continues with the complete log in %s, and does not use %s any more",
			wanted, cmp.Or(target, s.link))
	case !exists(s.link):
		return s.missing(cmp.Or(target, s.link))
	default:
		s.found.Target = target
		return nil
	}
	s.found.Target = wanted
	s.found.Relink = true
	return nil
}

func (s *search) chooseNewLog(wanted string) error {
	if isNew(s.Data) && holdsLog(wanted) { // a link to it would come back each time that the operator empties the data directory
		return fmt.Errorf("%s has the log of a server, but %s has none of that server's other data. If that is a disk of its own, "+
			"mount it. To start without the data, move the content of %s away, too, and keep it: it may be the only copy of some writes. "+
			"The old data can be read once its link 'log' leads there",
			wanted, s.Data, s.LogDir)
	}
	s.found.Target = wanted
	s.found.Relink = wanted != "" || s.hasUselessLink()
	return nil
}

// hasUselessLink recognizes the link that 0.2.0 and 0.3.0 made for a relative dataLogDir. It leads nowhere, so they did not start.
func (s *search) hasUselessLink() bool {
	text, _ := os.Readlink(s.link)
	return strings.HasSuffix(text, inLogDir) && !filepath.IsAbs(text) && !exists(s.link) && isNew(s.Data)
}

// isSameByAnotherName reports whether the settings name the link's target by another path, which does not lead through the link.
func (s *search) isSameByAnotherName(target, wanted string) bool {
	return target != "" && target != wanted && exists(wanted) && linkTarget(wanted) == "" && files.Same(target, wanted)
}

// agrees reports whether a log is where the settings say.
func (s *search) agrees(log string) bool {
	wanted := s.wanted()
	switch {
	case wanted == "":
		return s.found.Target == "" || s.LogDir != "" && isBelow(s.LogDir, log)
	case files.Same(log, wanted):
		return true
	}
	return !holdsLog(wanted) && isBelow(resolved(log), s.LogDir)
}

// logDirOf returns the dataLogDir that names a log.
func logDirOf(log string) string {
	return cmp.Or(strings.TrimSuffix(log, string(filepath.Separator)+inLogDir), log)
}

func (s *search) lockFile() string {
	switch {
	case s.found.Target == "":
		return ""
	case s.LogDir != "" && files.Same(s.link, s.LogDir): // the link was made for ZooKeeper, so use only its target, not the target's parent
		return filepath.Join(s.found.Target, "lock")
	}
	return filepath.Join(filepath.Dir(s.found.Target), "lock")
}

// checkLog returns an error if a log is another server's (rule 2), or outdated (rule 3).
func (s *search) checkLog(log string) error {
	stamp := stamps.Read(log)
	if stamp.IsUnrelatedTo(s.stamp) {
		return s.lost(log, fmt.Errorf("it is that of another server, whose data directory was %s", stamp.Directory))
	}
	if s.isOlderCopy(log) {
		return s.lost(log, errOlderCopy)
	}
	if s.found.Target == "" {
		return nil
	}
	if err := s.checkOwner(log); err != nil {
		return err
	}
	if isLocked(s.found.LockFile) && !isRunning(s.Data) {
		return s.continuedBy("a server that is running", log)
	}
	return nil
}

var errOlderCopy = errors.New("it is a copy from before the server's last start")
