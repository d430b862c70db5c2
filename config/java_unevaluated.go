package config

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
)

// ignoreZkEnv notes the settings that someone has added to zkEnv.sh, as some guides advise. That part of ZooKeeper's start script
// has none of its own, and runs too many commands to be evaluated.
func (e *javaEnvironment) ignoreZkEnv() {
	bin, _ := e.lookUp("ZOOBINDIR")
	file := filepath.Join(cmp.Or(bin, filepath.Join(e.directory(), "..", "bin")), "zkEnv.sh")
	text, err := e.read(file)
	if errors.Is(err, fs.ErrPermission) { // most servers have no such file
		e.notes.add(file, 0, "", "the server cannot check this file for settings, which it would ignore", "make it readable for the server's user")
	}
	for _, p := range apparentOptions(file, text) {
		if isSetting(p.key) {
			e.ignored = append(e.ignored, ignoredOption{p, "this server does not run zkEnv.sh", "move the option to SERVER_JVMFLAGS in java.env"})
		}
	}
}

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
