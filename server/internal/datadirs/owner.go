package datadirs

import (
	"fmt"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/internal/files/dirowner"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
)

// otherDataDirOwning returns the data directory that has used a folder last, if that is another server's directory and still
// links to the folder under the given name, "log" or "snap". Otherwise it returns "".
func (s *logLocator) otherDataDirOwning(folder, name string) string {
	if owner := dirowner.Read(folder).Directory; s.isLinkedFromOtherDataDir(owner, folder, name) {
		return owner
	}
	return ""
}

// isLinkedFromOtherDataDir reports whether dir is another data directory whose entry with the given name leads to the folder.
func (s *logLocator) isLinkedFromOtherDataDir(dir, folder, name string) bool {
	return dir != "" && !zkfiles.SameDirectory(dir, s.Data) && !lacksIdentityFile(dir) && zkfiles.SameDirectory(filepath.Join(dir, name), folder)
}

func (s *logLocator) isUsedByAnother(log string) bool {
	return isLocked(filepath.Join(filepath.Dir(log), "lock")) || s.otherDataDirOwning(log, "log") != ""
}

// checkLogOwnership enforces that a linked log belongs to the data directory that used it last
// (rule 2 of the package comment). There is one exception: an up-to-date copy of that directory may take the log over
// if its settings name the log, because that is how operators move dataDir alone.
func (s *logLocator) checkLogOwnership(log string) error {
	stamp := dirowner.Read(log)
	owner := s.otherDataDirOwning(log, "log")
	isNamed := s.LogDir != "" && s.isAtConfiguredPath(log) && !isPathWithin(s.LogDir, s.link)
	// Reading the log is slow, so do it only if the stamps suggest that another directory has added records.
	isSuspect := stamp.Start > s.stamp.Start || stamp.Start == 0 && !isNamed
	isAhead := isSuspect && !zkfiles.SameDirectory(stamp.Directory, s.Data) && s.hasFreshness(log, ahead)
	switch {
	case owner != "" && (isAhead || isRunning(owner)):
		// The owner has run since this copy was made, so this directory may lack the epochs that the owner has since
		// promised to leaders.
		return s.outdatedCopyError("the server of "+owner, log)
	case owner != "" && !isNamed:
		// Only a copied link leads to the log. If this server started, it would append to the log of the original
		// directory, although no setting asks for that.
		return s.sharedFolderError(owner, "log")
	case owner != "":
		// This is a move of dataDir: the owner has stopped, this copy is current, and the settings name the log.
		s.warn("this data directory takes the log in %s over from %s, and so changes that one's data; "+
			"for a trial, stop this server, and remove dataLogDir from its settings; after a move, remove the old link %s",
			log, owner, filepath.Join(owner, "log"))
	case isNamed && isAhead:
		// The directory that added records no longer links to the log, and the settings name it. All records are kept.
		s.addCaveat("the log in %s was last used with the data directory %s, so the tree has that server's writes", log, stamp.Directory)
	case isNamed:
	// The usual start: the settings name the log, and no other directory claims it.
	case isAhead:
		// Another directory has added records, and no setting says that this server should adopt them.
		return s.outdatedCopyError("the server of another data directory", log)
	case s.isLinkedFromOtherDataDir(stamp.Former, log, "log"):
		// This directory took the log over through dataLogDir, and that setting is gone. The former owner still links to the log.
		return s.sharedFolderError(stamp.Former, "log")
	case !zkfiles.SameDirectory(stamp.Directory, s.Data):
		// The directory was probably renamed: no other owner is known, and the log has no later records. A copy whose original
		// cannot be found looks the same, so warn.
		s.warn("the log in %s belongs to %s from now on; if that directory is a copy, its server writes to the original's log", log, s.Data)
	}
	return nil
}

// checkSnapshotLink enforces that a linked folder of snapshots belongs to the data directory that used it last. Only an
// operator creates such a link.
func (s *logLocator) checkSnapshotLink() error {
	link := filepath.Join(s.Data, "snap")
	target := linkTarget(link)
	if target == "" {
		return nil
	}
	if !existsOrIsForbidden(link) {
		return fmt.Errorf("%s, which has this server's snapshots, is missing: mount its volume, or correct the link %s", target, link)
	}
	if owner := s.otherDataDirOwning(target, "snap"); owner != "" {
		return s.sharedFolderError(owner, "snap")
	}
	return nil
}
