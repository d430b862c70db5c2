package config

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// readZkEnv looks for settings that someone has added to zkEnv.sh, as some guides advise, or to files that it sources.
// The original zkEnv.sh has no settings, and runs too many commands to be evaluated. So any settings found are recorded
// as ignored, and the server does not start if one of them requires a login. In lenient mode, a required login does not
// prevent the start: readZkEnv then returns all the settings that it has found, so that they are obeyed.
func (e *javaEnvironment) readZkEnv() (obeyed []property) {
	bin, _ := e.lookUp("ZOOBINDIR")
	file := zkEnvFile(bin, e.directory())
	options, err := zkEnvSettings(file, e.directory(), e.read)
	// Warn only about a file that cannot be read. A missing file is normal: most servers have no zkEnv.sh.
	if errors.Is(err, fs.ErrPermission) {
		e.warnings.add(file, 0, "", "the server cannot check this file for settings, which it would ignore", "make it readable for the server's user")
	}
	if e.lenient && slices.ContainsFunc(options, requiresLogin) {
		e.warnings.add(file, 0, "", "this file seems to require a login, so the server obeys the options in it, although it does not run it",
			"move them to SERVER_JVMFLAGS in java.env")
		return options
	}
	for _, p := range options {
		e.ignored = append(e.ignored, ignoredOption{property: p, why: "this server does not run zkEnv.sh",
			fix: "move the option to SERVER_JVMFLAGS in java.env"})
	}
	return nil
}

// zkEnvFile returns the zkEnv.sh in the directory 'bin'. If that is "", it returns the one in ../bin, relative to the
// settings directory 'conf'.
func zkEnvFile(bin, conf string) string {
	return filepath.Join(cmp.Or(bin, filepath.Join(conf, "..", "bin")), "zkEnv.sh")
}

// zkEnvSettings returns the options for a server that appear in a zkEnv.sh, or in the files that it sources.
func zkEnvSettings(file, conf string, read func(string) ([]byte, error)) ([]property, error) {
	text, err := read(file)
	if err != nil {
		return nil, err
	}
	options := apparentOptions(file, text)
	for _, line := range includeLine.FindAllSubmatch(text, -1) {
		name := strings.NewReplacer(`"`, "", `'`, "", "{", "", "}", "").Replace(string(line[1]))
		name = strings.NewReplacer("$ZOOCFGDIR", conf, "$ZOOBINDIR", filepath.Dir(file)).Replace(name)
		if filepath.IsAbs(name) && !slices.Contains(shellFiles, filepath.Base(name)) {
			// Ignore errors, because the script may source the file only if it exists.
			included, _ := read(name)
			options = append(options, apparentOptions(name, included)...)
		}
	}
	options = slices.DeleteFunc(options, func(p property) bool { return !isSetting(p.key) })
	return options, nil
}

// includeLine matches a command that sources a file, and its name.
var includeLine = regexp.MustCompile(`(?m)^(?:[^#\n]*[\s;])?(?:\.|source)[ \t]+([^\s;]+)`)

// apparentOptions returns the words of a script that look like -Da=b and may be meant for a server, without evaluating it.
func apparentOptions(file string, text []byte) (all []property) {
	for i, line := range strings.Split(string(text), "\n") {
		line, _, _ = strings.Cut(line, "#")
		if strings.HasPrefix(strings.TrimPrefix(line, "export "), "CLIENT_JVMFLAGS=") {
			continue
		}
		for _, word := range strings.Fields(line) {
			_, option, found := strings.Cut(word, "-D")
			if !found {
				continue
			}
			p := property{file: file, line: i + 1}
			p.key, p.value, _ = strings.Cut("-D"+option, "=")
			p.value = strings.Trim(p.value, `"'\;`)
			all = append(all, p)
		}
	}
	return all
}
