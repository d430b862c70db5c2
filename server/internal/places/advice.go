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
	const how = "To move the log, stop the server, and as its user run '%s'"
	wanted := s.wanted()
	switch {
	case wanted == "" && (!s.ZooCfg || logDirOf(log) == log):
		// An operator has made the link, which is the only way without a zoo.cfg.
	case wanted == "":
		s.caveat("the log is in %s, and not in dataDir. To keep it there, set dataLogDir=%s. "+how,
			log, logDirOf(log), command("unlink %s && mv %s %[1]s", s.link, log))
	case s.belongsToAnother(wanted):
		s.caveat("the log is in %s, because dataLogDir has the log of another data directory; correct the setting", log)
	case exists(wanted):
		s.caveat("the log is in %s, and not in dataLogDir; the server does not use the files in %s. "+how,
			log, wanted, command("mv %s %s && mv %s %[1]s && ln -sfn %[1]s %[4]s", wanted, unusedName(wanted+".outdated"), log, s.link))
	default:
		s.caveat("the log is in %s, and not in dataLogDir. "+how,
			log, command("mkdir -p %s && mv %s %s && ln -sfn %[3]s %[4]s", filepath.Dir(wanted), log, wanted, s.link))
	}
}

// missing refuses a start without the log.
func (s *search) missing(log string) error {
	return fmt.Errorf("%s, the log of this server, is missing: mount its volume, or bring it back.%s If it is lost: %s",
		log, s.aboutWanted(), datadir.StartAgain(s.Data))
}

// lost refuses a log that is not the one which the server had.
func (s *search) lost(log string, why error) error {
	return fmt.Errorf("the log in %s cannot be used: %w. Bring back the log with which %s ran last.%s If it is lost: %s",
		log, why, s.Data, s.aboutWanted(), datadir.StartAgain(s.Data))
}

// continuedBy refuses a copy of a data directory whose log has been used since.
func (s *search) continuedBy(user, log string) error {
	return fmt.Errorf("%s is an outdated copy: its log, %s, has since been used by %s. Continue with that server's data directory, "+
		"or stop it and copy the directory with 'cp -RLp', which includes the log.%s If that directory is lost: %s",
		s.Data, log, user, s.aboutWanted(), datadir.StartAgain(s.Data))
}

// sharedWith refuses a copy of a data directory that links to a folder of its original.
func (s *search) sharedWith(owner, name string) error {
	link := filepath.Join(s.Data, name)
	folder := resolved(link)
	return fmt.Errorf("the link %s leads to %s, which belongs to the data directory %s, so this server would change that one's data. "+
		"To give this copy its own files, run '%s'. If it replaces that directory for good, run '%s'",
		link, folder, owner, command("unlink %s && cp -Rp %s %[1]s", link, folder), command("unlink %s", filepath.Join(owner, name)))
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
	return fmt.Sprintf(" dataLogDir has a log too, last changed at %s, but only a clean stop proves that a log is complete. "+
		"A copy from before the server ended lacks acknowledged writes. Only if you moved or copied it after that, run '%s'.",
		lastChange(wanted).UTC().Format(time.RFC3339), command("ln -sfn %s %s", wanted, s.link))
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
