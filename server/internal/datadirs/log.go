package datadirs

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/files/dirowner"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
)

// inLogDir is the path of the log in a dataLogDir.
var inLogDir = filepath.Join("zabkeeper", "log")

// configuredLogDir returns where the settings put a new log, or "" if that is inside the data directory.
func (s *logLocator) configuredLogDir() string {
	if s.LogDir == "" || zkfiles.SameDirectory(s.LogDir, s.Data) || isBelow(s.LogDir, s.link) {
		return ""
	}
	if zkfiles.SameDirectory(filepath.Join(s.LogDir, "zabkeeper"), s.Data) {
		return ""
	}
	return filepath.Join(s.LogDir, inLogDir)
}

func (s *logLocator) findLog() error {
	s.found.Target = linkTarget(s.link)
	if err := s.chooseLog(); err != nil {
		return err
	}
	s.found.LockFile = s.lockFile()
	log := cmp.Or(s.found.Target, s.link)
	if err := s.checkLogIsOwnAndCurrent(log); err != nil {
		return err
	}
	if s.isAtConfiguredPath(log) {
		s.found.LogDir = cmp.Or(s.LogDir, s.Data)
		return nil
	}
	s.found.LogDir = s.Data
	if s.found.Target != "" {
		s.found.LogDir = dataLogDirSettingFor(resolveSymlinks(log))
	}
	s.warnOfMisplacedLog(resolveSymlinks(log))
	return nil
}

// chooseLog decides whether the link must change, following the package comment (rule 1).
func (s *logLocator) chooseLog() error {
	wanted := s.configuredLogDir()
	if s.found.Target == "" && !existsOrIsForbidden(s.link) && !s.hasAcceptedEpoch() || s.hasDanglingRelativeLink() {
		// The server has never logged a record, so an empty log loses nothing.
		return s.chooseNewLog(wanted)
	}
	if s.isSameByAnotherName(s.found.Target, wanted) {
		// The files stay the same. Link to the path in the settings, because the operator may delete the old path.
		s.planRelinkTo(wanted)
	} else if s.hasSecondLog() {
		if err := s.chooseBetweenTwoLogs(wanted); err != nil {
			return err
		}
	}
	if !s.found.Relink && !existsOrIsForbidden(s.link) {
		// The log is missing. If the server began with an empty one, it would vote as if it had never acknowledged its
		// writes.
		return s.missingLogError(cmp.Or(s.found.Target, s.link))
	}
	return nil
}

func (s *logLocator) planRelinkTo(target string) {
	s.found.Target = target
	s.found.Relink = true
}

// hasSecondLog reports whether dataLogDir has a log of this server other than the linked one.
func (s *logLocator) hasSecondLog() bool {
	wanted := s.configuredLogDir()
	return s.dir != nil && containsLog(wanted) && !zkfiles.SameDirectory(wanted, s.link) && !s.isForeignLog(wanted)
}

// chooseBetweenTwoLogs compares the records of the linked log, which may be missing, with those in dataLogDir.
func (s *logLocator) chooseBetweenTwoLogs(wanted string) error {
	if s.found.Target == "" && !existsOrIsForbidden(s.link) {
		// The data directory has neither a log nor a link, so the log in dataLogDir is the only candidate. If there is a sign
		// that it lacks records, it stays unlinked, and chooseLog refuses the start.
		if _, why := s.freshnessOf(wanted); why == nil {
			s.planRelinkTo(wanted)
		}
		return nil
	}
	linked, named := s.logEnd(s.link), s.logEnd(wanted)
	if linked.Contradicts(named) {
		if owner := s.otherDataDirOwning(wanted, "log"); owner != "" && isRunning(owner) {
			// This directory is a copy whose settings still name the log of its running original. Each keeps its own log.
			return nil
		}
		// Either choice would drop the other log's writes, so the operator must decide.
		return s.twoLogsError("have different writes")
	}
	continues := named.Last.Zxid > linked.Last.Zxid
	isEqual := named.Last == linked.Last && named.Err == nil && !s.hasFreshness(s.link, behind)
	isProven := isEqual || named.Last.Zxid >= linked.Last.Zxid && s.hasFreshness(wanted, current)
	if isProven && s.found.Target != "" && !s.isUsedByAnother(wanted) {
		// The new log has every record of the old one, and no other server writes to it. Only a link changes, so the old files stay.
		s.warn("dataLogDir has changed: the server continues with the complete log in %s, and does not use %s any more", wanted, s.found.Target)
		s.planRelinkTo(wanted)
	} else if continues && containsLog(s.link) {
		// The additional records may be acknowledged writes of this server, or those of a copy. Only the operator knows.
		return s.twoLogsError("differ, and dataLogDir has the longer one")
	}
	// Unless the link has changed above, the server keeps the log that it had, which checkLogIsOwnAndCurrent still examines.
	return nil
}

// chooseNewLog places the log of a server that has none. It returns an error if the data directory is new, but
// dataLogDir already has a server's files, or the two directories seem to be swapped, because a wrong or missing mount
// would otherwise give clients an empty tree.
func (s *logLocator) chooseNewLog(wanted string) error {
	misplaced := filepath.Join(s.Data, inLogDir)
	if lacksIdentityFile(s.Data) && (wanted != "" && !lacksIdentityFile(s.LogDir) || containsLog(misplaced) && lacksIdentityFile(filepath.Dir(misplaced))) {
		return fmt.Errorf("%s has no data of a server, and seems to be swapped with the folder for the log: correct the mounts, "+
			"or dataDir and dataLogDir. For a new server, name empty folders", s.Data)
	}
	if lacksIdentityFile(s.Data) && containsLog(wanted) {
		// Refuse before the link is created. If the server linked to this old log, it would do so again at every start,
		// however often the operator emptied the data directory.
		return fmt.Errorf("%s has the log of a server, but %s has none of that server's other data. If that is a disk of its own, "+
			"mount it. To start without the data, move the content of %s aside, too, and keep it: it may be the only copy of some writes. "+
			"The old data can be read once its link 'log' leads there",
			wanted, s.Data, s.LogDir)
	}
	if wanted != "" && !mayLink() {
		wanted = "" // warnOfMisplacedLog warns that dataLogDir is not used
	}
	s.found.Target = wanted
	s.found.Relink = wanted != "" || s.hasDanglingRelativeLink()
	return nil
}

// hasDanglingRelativeLink recognizes a link whose target is a relative dataLogDir. That link leads nowhere, so no server has
// started with it, or logged a record.
func (s *logLocator) hasDanglingRelativeLink() bool {
	text, _ := os.Readlink(s.link)
	return strings.HasSuffix(text, inLogDir) && !filepath.IsAbs(text) && !existsOrIsForbidden(s.link) && lacksIdentityFile(s.Data)
}

// isSameByAnotherName reports whether the settings name the link's target by another path, which does not lead through the link.
func (s *logLocator) isSameByAnotherName(target, wanted string) bool {
	return target != "" && target != wanted && existsOrIsForbidden(wanted) && linkTarget(wanted) == "" && zkfiles.SameDirectory(target, wanted)
}

// isAtConfiguredPath reports whether a log is where the settings say.
func (s *logLocator) isAtConfiguredPath(log string) bool {
	wanted := s.configuredLogDir()
	switch {
	case wanted == "":
		return s.found.Target == "" || s.LogDir != "" && isBelow(s.LogDir, log)
	case zkfiles.SameDirectory(log, wanted):
		return true
	}
	return !containsLog(wanted) && isBelow(resolveSymlinks(log), s.LogDir)
}

// dataLogDirSettingFor returns the dataLogDir that names a log.
func dataLogDirSettingFor(log string) string {
	return cmp.Or(strings.TrimSuffix(log, string(filepath.Separator)+inLogDir), log)
}

func (s *logLocator) lockFile() string {
	switch {
	case s.found.Target == "":
		return ""
	// Here dataLogDir is the link's target itself, because an operator made the link for ZooKeeper. The target's parent
	// is then not the server's, so the lock file goes inside the target.
	case s.LogDir != "" && zkfiles.SameDirectory(s.link, s.LogDir):
		return filepath.Join(s.found.Target, "lock")
	}
	return filepath.Join(filepath.Dir(s.found.Target), "lock")
}

// checkLogIsOwnAndCurrent returns an error if a log belongs to another server, or is outdated (rules 2 and 3 of the package comment).
func (s *logLocator) checkLogIsOwnAndCurrent(log string) error {
	if s.dir == nil {
		return nil // a new server has no records to lose, and the node refuses a directory that it cannot read
	}
	stamp := dirowner.Read(log)
	if stamp.IsUnrelatedTo(s.stamp) {
		return s.lostLogError(log, fmt.Errorf("it is that of another server, whose data directory was %s", stamp.Directory))
	}
	if stamp.Start < s.stamp.Start && !s.found.Relink && s.hasAcceptedEpoch() {
		// The log's stamp, which counts the server's starts, has missed a start. That is only a suspicion, so read the
		// records before refusing.
		if age, why := s.freshnessOf(log); age == behind {
			return s.lostLogError(log, why)
		}
	}
	if s.found.Target == "" {
		return nil // a log inside the data directory is that directory's own
	}
	if err := s.checkLogOwnership(log); err != nil {
		return err
	}
	if isLocked(s.found.LockFile) && !isRunning(s.Data) {
		// Another server holds the lock. Its data directory may be invisible from here, as in another container.
		return s.outdatedCopyError("a server that is running", log)
	}
	return nil
}
