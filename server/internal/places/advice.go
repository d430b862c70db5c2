package places

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/migration/files"
	"github.com/zabkeeper/zabkeeper/node/storage/datadir"
)

// No command in these messages deletes a record. systemtest/chores runs them.

// reportMisplaced says that the log is not where the settings say, and how to move it there.
func (s *search) reportMisplaced(log string) {
	const how = "To move the log, unless this server is only a trial on a copy, stop the server, and as its user run '%s'"
	wanted := s.wanted()
	switch {
	case s.LogDir == "" && (!s.ZooCfg || logDirOf(log) == log):
		// An operator has made the link, which is the only way without a zoo.cfg.
	case wanted == "":
		s.caveat("the log is in %s, and not in dataDir. To keep it there, set dataLogDir=%s. "+how,
			log, logDirOf(log), copyInPlaceOf(s.link))
	case s.belongsToAnother(wanted), s.dir != nil && s.wasContinued(wanted):
		s.caveat("the log is in %s, because dataLogDir has the log of another data directory; correct the setting", log)
	case exists(wanted):
		const replace = "test ! -e %[2]s && mv %[1]s %[2]s && mv %[3]s %[1]s && ln -sfn %[1]s %[4]s" // a second run does nothing
		s.caveat("the log is in %s, and not in dataLogDir; the server does not use the files in %s. "+how,
			log, wanted, command(replace, wanted, unusedName(wanted+".outdated"), log, s.link))
	default:
		const move = "test ! -e %[1]s && mkdir -p %[2]s && mv %[3]s %[1]s && ln -sfn %[1]s %[4]s"
		s.caveat("the log is in %s, and not in dataLogDir. "+how,
			log, command(move, wanted, filepath.Dir(wanted), log, s.link))
	}
}

// missing refuses a start without the log.
func (s *search) missing(log string) error {
	elsewhere := s.aboutWanted()
	if elsewhere == "" {
		elsewhere = fmt.Sprintf(" If you moved it after the server ended, correct the link %s; an earlier copy would lack writes.", s.link)
	}
	return fmt.Errorf("%s, the log of this server, is missing: mount its volume, or bring it back.%s If it is lost: %s",
		log, elsewhere, datadir.StartAgain(s.Data))
}

// lost refuses a log that is not the one which the server had.
func (s *search) lost(log string, why error) error {
	return fmt.Errorf("the log in %s cannot be used: %w. Bring back the log with which %s ran last.%s If it is lost: %s",
		log, why, s.Data, s.aboutWanted(), datadir.StartAgain(s.Data))
}

// continuedBy refuses a copy of a data directory whose log has been used since.
func (s *search) continuedBy(user, log string) error {
	otherwise := s.aboutWanted()
	if otherwise == "" {
		otherwise = fmt.Sprintf(" To continue here with a copy of that log, including that server's writes, stop it, and run '%s'",
			copyInPlaceOf(s.link))
	}
	return fmt.Errorf("%s is outdated: its log, %s, has since been used by %s. Use that server's data directory, "+
		"or stop it and copy the directory again with 'cp -RLp', which includes the log.%s", s.Data, log, user, otherwise)
}

// sharedWith refuses a copy of a data directory that links to a folder of its original.
func (s *search) sharedWith(owner, name string) error {
	link := filepath.Join(s.Data, name)
	folder := resolved(link)
	return fmt.Errorf("the link %s leads to %s, which belongs to the data directory %s, so this server would change that one's data. "+
		"To give this copy its own files, run '%s'. If it replaces that directory for good, run '%s'",
		link, folder, owner, copyInPlaceOf(link), command("unlink %s", filepath.Join(owner, name)))
}

// copyInPlaceOf returns the command that replaces a link by a copy of its target. If the disk fills up, the link stays.
func copyInPlaceOf(link string) string {
	const replace = "test -L %[1]s && test ! -e %[3]s && cp -Rp %[2]s %[3]s && unlink %[1]s && mv %[3]s %[1]s"
	return command(replace, link, resolved(link), unusedName(link+".copy"))
}

// aboutWanted returns sentences on a log in dataLogDir that is not proven to be current; "" if there is none.
func (s *search) aboutWanted() string {
	wanted := s.wanted()
	if s.dir == nil || !holdsLog(wanted) || files.Same(wanted, s.link) {
		return ""
	}
	if why := s.whyNotCurrent(wanted); why != nil {
		return fmt.Sprintf(" Do not use the log in dataLogDir instead, which would lose writes: %v.", why)
	}
	relink := command("ln -sfn %s %s", wanted, s.link)
	if exists(s.link) && linkTarget(s.link) == "" { // mv leaves a mount point behind, and ln would put the link into it
		return fmt.Sprintf(" If you moved the log to dataLogDir after the server ended, unmount %s, and remove that empty folder.", s.link)
	}
	if s.wasContinued(s.link) {
		return fmt.Sprintf(" The log in dataLogDir lacks the later writes. To go on without them, as for a trial, run '%s'.", relink)
	}
	return fmt.Sprintf(" dataLogDir has a log too, last changed at %s, but only a clean stop proves that a log is complete. "+
		"A copy from before the server ended lacks acknowledged writes. Only if you moved or copied it after that, run '%s'.",
		lastChange(wanted).UTC().Format(time.RFC3339), relink)
}

func lastChange(dir string) (last time.Time) {
	entries, _ := os.ReadDir(dir) // the caller has just read it
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	return last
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

var (
	plainPath      = regexp.MustCompile(`^[\w./-]+$`)
	inDoubleQuotes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`")
)

// command returns a shell command. It uses double quotes, because messages put the whole command in single ones.
func command(format string, paths ...string) string {
	var words []any
	for _, path := range paths {
		if !plainPath.MatchString(path) {
			path = `"` + inDoubleQuotes.Replace(path) + `"`
		}
		words = append(words, path)
	}
	return fmt.Sprintf(format, words...)
}
