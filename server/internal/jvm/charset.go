package jvm

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

// runtime is what decides the character set of a Java process, apart from its options and variables.
type runtime struct {
	followsLocale bool // Java before 18 does, with the GNU C library; false also if that is unknown
	hasLocale     bool // the C library has loaded a locale; it stays with ASCII if the wanted one is not installed
}

var javaVersion = regexp.MustCompile(`(?m)^JAVA_VERSION="(\d+)`)

// runtimeOf examines the process that has this directory in /proc.
func runtimeOf(dir string) runtime {
	program, _ := os.Readlink(dir + "/exe") // unknown for another user's process, whose mappings are unreadable too
	release, _ := textfile.Read(filepath.Join(dir, "root", program, "../../release"))
	version := 0 // Java 8 has that file elsewhere
	if found := javaVersion.FindSubmatch(release); found != nil {
		version, _ = strconv.Atoi(string(found[1]))
	}
	mappings, _ := textfile.Read(dir + "/maps")
	has := func(name string) bool { return strings.Contains(string(mappings), name) }
	return runtime{
		followsLocale: version < 18 && (has("/libc.so") || has("/libc-")),
		hasLocale:     has("/LC_CTYPE") || has("/locale-archive"),
	}
}

var namesUTF8 = regexp.MustCompile(`(?i)\butf-?8\b`)

// nonUTF8Charset returns Process.Charset.
func (r runtime) nonUTF8Charset(environment map[string]string, commandLine []string) string {
	options := slices.Concat(strings.Fields(environment["JAVA_TOOL_OPTIONS"]), strings.Fields(environment["JDK_JAVA_OPTIONS"]),
		commandLine, strings.Fields(environment["_JAVA_OPTIONS"]))
	followsLocale := r.followsLocale
	for _, option := range slices.Backward(options) { // the last one counts
		name, isEncoding := strings.CutPrefix(strings.Trim(option, `"'`), "-Dfile.encoding=")
		if !isEncoding {
			continue
		}
		if name == "COMPAT" {
			followsLocale = true
			break
		}
		if namesUTF8.MatchString(name) {
			return ""
		}
		return name + " (-Dfile.encoding)"
	}
	if !followsLocale {
		return ""
	}
	if !r.hasLocale {
		return "ASCII (the locale C)"
	}
	for _, variable := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if locale := environment[variable]; namesUTF8.MatchString(locale) {
			return ""
		} else if locale != "" {
			return "the character set of " + variable + "=" + locale
		}
	}
	return "ASCII (the locale C)"
}
