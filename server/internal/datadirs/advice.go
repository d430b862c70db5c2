package datadirs

import (
	"fmt"
	"math"
	"os"
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// No command that these messages suggest deletes a record. The tests in systemtest/maintenance run those commands.

// warnOfMisplacedLog says that the log is not where the settings say, and how to move it there.
func (s *logLocator) warnOfMisplacedLog(log string) {
	const how = "To move the log, unless this server is only a trial on a copy, stop the server, and as its user run '%s'"
	wanted := s.configuredLogDir()
	switch {
	case s.LogDir == "" && (!s.ZooCfg || dataLogDirSettingFor(log) == log):
		// An operator has made the link on purpose, because without a zoo.cfg that is the only way to move the log.
	case wanted != "" && !mayLink():
		s.addCaveat("the log is in %s, and not in dataLogDir, because this user may not create symbolic links; "+
			"a new server uses dataLogDir if Windows is in Developer Mode", log)
	case wanted == "":
		s.addCaveat("the log is in %s, and not in dataDir. To keep it there, set dataLogDir=%s. "+how,
			log, dataLogDirSettingFor(log), s.copyCommand(s.link, log))
	case s.isUsedByAnother(wanted), s.isForeignLog(wanted):
		s.addCaveat("the log is in %s, because dataLogDir has the log of another data directory; correct the setting", log)
	case existsOrIsForbidden(wanted):
		// The command begins with a test, so that it does nothing if the operator runs it twice.
		const replace = "test ! -e %[2]s && mv %[1]s %[2]s && mv %[3]s %[1]s && ln -sfn %[1]s %[4]s"
		s.addCaveat("the log is in %s, and not in dataLogDir; the server does not use the files in %s. "+how,
			log, wanted, remedy.Command(s.Data, replace, wanted, unusedName(wanted+".outdated"), log, s.link))
	default:
		const move = "test ! -e %[1]s && mkdir -p %[2]s && mv %[3]s %[1]s && ln -sfn %[1]s %[4]s"
		s.addCaveat("the log is in %s, and not in dataLogDir. "+how,
			log, remedy.Command(s.Data, move, wanted, filepath.Dir(wanted), log, s.link))
	}
}

// missingLogError returns the error that refuses a start because the server's log does not exist.
func (s *logLocator) missingLogError(log string) error {
	elsewhere := s.secondLogAdvice()
	if elsewhere == "" {
		elsewhere = fmt.Sprintf(" If you moved it after the server ended, correct the link %s; an earlier copy would lack writes.", s.link)
	}
	return fmt.Errorf("%s, the log of this server, is missing: mount its volume, or bring it back.%s If it is lost: %s",
		log, elsewhere, datadir.ResetAdvice(s.Data))
}

// lostLogError returns the error that refuses a start because the log cannot be the one that this data directory last ran with:
// it belongs to another server, is corrupt, or lacks records.
func (s *logLocator) lostLogError(log string, why error) error {
	return fmt.Errorf("the log in %s cannot be used: %w. Bring back the log with which %s ran last.%s If it is lost: %s",
		log, why, s.Data, s.secondLogAdvice(), datadir.ResetAdvice(s.Data))
}

// outdatedCopyError returns the error that refuses a start from an outdated copy of a data directory. Since the copy was
// made, another server has written to the log. The argument 'user' describes that server.
func (s *logLocator) outdatedCopyError(user, log string) error {
	otherwise := s.secondLogAdvice()
	if otherwise == "" {
		otherwise = fmt.Sprintf(" To continue here with a copy of that log, including that server's writes, stop it, and run '%s'",
			s.copyCommand(s.link, log))
	}
	return fmt.Errorf("%s is outdated: its log, %s, has since been used by %s. Use that server's data directory, "+
		"or stop it and copy the directory again with 'cp -RLp', which includes the log.%s", s.Data, log, user, otherwise)
}

// sharedFolderError returns the error that refuses a start from a copy of a data directory, because the copy's link with the
// given name still leads to a folder of the original. The argument 'owner' is the original directory.
func (s *logLocator) sharedFolderError(owner, name string) error {
	link := filepath.Join(s.Data, name)
	folder := resolveSymlinks(link)
	copyAll, unlinkAll := s.copyCommand(link, folder), remedy.Command(owner, "unlink %s", filepath.Join(owner, name))
	if snap := filepath.Join(s.Data, "snap"); link != snap && s.otherDataDirOwning(snap, "snap") == owner {
		copyAll += " && " + s.copyCommand(snap, snap)
		unlinkAll += " && " + remedy.Command(owner, "unlink %s", filepath.Join(owner, "snap"))
	}
	return fmt.Errorf("the link %s leads to %s, which belongs to the data directory %s, so this server would change that one's data. "+
		"To give this copy its own files, run '%s'. If it replaces that directory for good, run '%s'", link, folder, owner, copyAll, unlinkAll)
}

// twoLogsError returns the error that refuses to choose between the linked log and the log in dataLogDir. It suggests a
// command only if that command loses no write.
func (s *logLocator) twoLogsError(how string) error {
	linked, named := resolveSymlinks(s.link), s.configuredLogDir()
	advice := "move the first one aside"
	if s.logEnd(named).Err != nil || s.isUsedByAnother(named) {
		advice = "use the data directory with which it ran last"
	} else if !s.logEnd(linked).Contradicts(s.logEnd(named)) {
		advice = fmt.Sprintf("run '%s'", s.linkCommand())
	}
	return fmt.Errorf("two logs of this server %s: %s ends with %s, and %s with %s. The server has changed neither. "+
		"To continue with the second one, %s. To go on without its writes, name an empty dataLogDir",
		how, linked, describeLastWrite(linked), named, describeLastWrite(named), advice)
}

func describeLastWrite(log string) string {
	return disk.DescribeLastWrite(vfs.OS{}, log, math.MaxUint64)
}

// linkCommand returns the command that makes the server use the log in dataLogDir.
func (s *logLocator) linkCommand() string {
	if existsOrIsForbidden(s.link) && linkTarget(s.link) == "" {
		return remedy.Command(s.Data, "test ! -L %[2]s && mv %[2]s %[3]s && ln -s %[1]s %[2]s", s.configuredLogDir(), s.link, unusedName(s.link+".outdated"))
	}
	return remedy.Command(s.Data, "ln -sfn %s %s", s.configuredLogDir(), s.link)
}

// copyCommand returns the command that replaces a link by a copy of a folder. If the disk fills up, the link stays.
func (s *logLocator) copyCommand(link, folder string) string {
	const replace = "test ! -e %[1]s -o -L %[1]s && test ! -e %[3]s && cp -Rp %[2]s %[3]s && rm -f %[1]s && mv %[3]s %[1]s"
	return remedy.Command(s.Data, replace, link, resolveSymlinks(folder), unusedName(link+".copy"))
}

// secondLogAdvice returns advice about a second log in dataLogDir that is not proven to be current, or "" if there is no
// such log.
func (s *logLocator) secondLogAdvice() string {
	wanted := s.configuredLogDir()
	if !s.hasSecondLog() || s.isUsedByAnother(wanted) {
		return ""
	}
	if _, why := s.freshnessOf(wanted); why != nil {
		return fmt.Sprintf(" Do not use the log in dataLogDir instead, which would lose writes: %v.", why)
	}
	if s.hasFreshness(s.link, ahead) {
		return fmt.Sprintf(" The log in dataLogDir lacks the later writes. To go on without them, as for a trial, run '%s'.", s.linkCommand())
	}
	return fmt.Sprintf(" dataLogDir has a log too, which ends with %s. A copy from before the server ended lacks acknowledged writes. "+
		"Only if you moved or copied it after that, run '%s'.", describeLastWrite(wanted), s.linkCommand())
}

func unusedName(prefix string) string {
	name := prefix
	for n := 2; ; n++ {
		if _, err := os.Lstat(name); err != nil {
			return name
		}
		name = fmt.Sprintf("%s-%d", prefix, n)
	}
}
