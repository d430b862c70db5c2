package config

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/config/internal/shellscript"
)

// debianDirectory has the settings of Debian's package, whose service also reads debianDefaults. Other packages and systemd units
// use both names, too.
const (
	debianDirectory = "/etc/zookeeper/conf"
	debianDefaults  = "/etc/default/zookeeper"
)

// addDefaults adds debianDefaults to the shell files of a directory. Debian's service reads it last. Other services
// read it first, before they run the start script.
func (e *javaEnvironment) addDefaults(dir string, files []string) []string {
	if dir != debianDirectory || e.client || e.withoutDefaults {
		return files
	}
	if _, err := e.readScript(filepath.Join(dir, debianEnvironment)); err == nil {
		return append(files, debianDefaults)
	}
	return slices.Insert(files, 0, debianDefaults)
}

// evaluateServer is like evaluate(), for a server. The file debianDefaults may add and change settings. If it removes a
// setting or turns off a required login, the original option still applies, with a warning. If the file is not a
// readable shell script, the server still starts, because the file may be meant for systemd, which accepts another
// syntax and reads it as root.
func (e *javaEnvironment) evaluateServer() (all []property, skipped *shellscript.SourceLine, evalErr *shellscript.Error) {
	if e.directory() != debianDirectory {
		return e.evaluate(true)
	}
	e.withoutDefaults = true
	plain, plainSkipped, plainEvalErr := e.evaluate(true)
	e.withoutDefaults = false
	all, skipped, evalErr = e.evaluate(true)
	if plainEvalErr != nil {
		return all, skipped, evalErr
	}
	if evalErr != nil {
		e.ignoreDefaults(evalErr)
		return plain, plainSkipped, nil
	}
	return append(all, e.removedByDefaults(plain, all)...), skipped, nil
}

// ignoreDefaults continues without debianDefaults. If the file appears to have options that require a login, it records
// them as ignored.
func (e *javaEnvironment) ignoreDefaults(evalErr *shellscript.Error) {
	e.withoutDefaults = true
	const fix = "write it as a shell script that the server's user can read, or let the service pass its variables to the server"
	e.warnings.add(evalErr.File, evalErr.Line, shownCommand(evalErr.Text), "the server ignores "+debianDefaults+": "+evalErr.Why, fix)
	text, _ := e.readScript(debianDefaults) // the warning above covers an unreadable file
	for _, p := range apparentOptions(debianDefaults, text) {
		if requiresLogin(p) {
			e.ignored = append(e.ignored, ignoredOption{property: p, why: "the server cannot evaluate this file", fix: fix})
		}
	}
}

// removedByDefaults returns the settings that debianDefaults has removed, and the required logins that it has turned
// off. The argument 'plain' has the options without that file, and 'all' has those with it.
func (e *javaEnvironment) removedByDefaults(plain, all []property) (removed []property) {
	before := e.settingsOf(plain)
	after := e.settingsOf(all)
	for _, p := range plain {
		if value, set := before[p.key]; !set || value != p.value {
			continue
		}
		value, kept := after[p.key]
		turnedOff := requiresLogin(p) && !strings.EqualFold(value, "true")
		if kept && !turnedOff {
			continue
		}
		removed = append(removed, p)
		e.warnings.add(p.file, p.line, p.shown(), "this option applies, although "+debianDefaults+" replaces it", "remove it, or write it there, too")
	}
	return removed
}
