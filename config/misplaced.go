package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

// unknownKey says what to do about a key that does not exist. Often it was appended to a file that ends with a [section],
// and belongs to another one.
func unknownKey(key string, known []string, lines map[string]int) string {
	dot := strings.LastIndexByte(key, '.')
	section, name := key[:dot+1], key[dot+1:]
	if section != "" && slices.Contains(known, name) {
		return moveToTop(name, lines)
	}
	if advice := adviceForZooKey(key, known); advice != "" {
		return advice
	}
	var own, others []string // the keys in the same section, and the sections that have a key of this name
	for _, k := range known {
		if in, same := strings.CutPrefix(k, section); same {
			own = append(own, in)
		}
		if other, same := strings.CutSuffix(k, "."+name); same {
			others = append(others, "["+other+"]")
		}
	}
	nearest := wording.Nearest(name, own)
	if section == "" && foreignKeys[name] != "" {
		nearest = foreignKeys[name]
	}
	if nearest != "" {
		nearest = section + nearest
	} else if len(own) == 0 {
		nearest = wording.Nearest(key, known)
	}
	switch {
	case nearest != "":
		return "did you mean " + nearest + "?"
	case name == "enabled" && slices.Contains(own, "address"):
		return "remove it: an address turns this section on"
	case slices.ContainsFunc(known, func(k string) bool { return strings.HasPrefix(k, key+".") }):
		return fmt.Sprintf("this is a section: write [%s], and its keys below it", key)
	case len(others) > 0:
		return fmt.Sprintf("move %s below %s", name, strings.Join(others, " or "))
	}
	return "remove it"
}

// adviceForZooKey names the counterpart of a key that belongs in a zoo.cfg. It returns "" for any other key.
func adviceForZooKey(key string, known []string) string {
	zoo := zooByName[key]
	if _, withoutSection, inSection := strings.Cut(key, "."); zoo == nil && inSection {
		zoo = zooByName[withoutSection]
	}
	const intro = "this is a key of zoo.cfg; "
	if zooServerKey.MatchString(key) {
		return intro + "list the servers in a node table, and name that file in the setting nodes"
	}
	if zoo == nil {
		return ""
	}
	ours := cmp.Or(zoo.effect.sets, zoo.effect.counterpart)
	switch {
	case slices.Contains(known, ours):
		return intro + "its counterpart here is " + ours
	case zoo.effect.needless != "":
		return intro + "remove it, because this server does not need it"
	}
	return intro + "docs/zookeeper-settings.md says what takes its place"
}

// zooServerKey matches the key of a zoo.cfg's line for a server.
var zooServerKey = regexp.MustCompile(`^server\.\d+$`)

// foreignKeys maps what other programs call a setting to its name here.
var foreignKeys = map[string]string{"port": "client_address", "client_port": "client_address", "listen": "client_address",
	"data_dir": "data", "datadir": "data", "http_port": "http_address", "metrics_port": "http_address", "admin_port": "admin.address"}

func moveToTop(name string, lines map[string]int) string {
	return fmt.Sprintf("move %s above the first [section]%s", name, firstSection(lines))
}

func firstSection(lines map[string]int) string {
	first := 0
	for key, line := range lines {
		if strings.HasSuffix(key, ".") && (first == 0 || line < first) {
			first = line
		}
	}
	if first == 0 {
		return ""
	}
	return fmt.Sprintf(", line %d", first)
}

var definedTwice = regexp.MustCompile(`^Key '([^']+)' has already been defined`)

// badSyntax says how to correct a line that is not TOML.
func badSyntax(message string, text []byte, line int) string {
	if twice := definedTwice.FindStringSubmatch(message); twice != nil {
		if first := keyLines(text)[twice[1]]; first > 0 && first < line {
			return fmt.Sprintf("line %d has it already; keep one of them, with all its keys", first)
		}
	}
	if !utf8.Valid(text) {
		return "save the file as UTF-8"
	}
	lines := strings.Split(string(text), "\n")
	written := lines[min(max(line, 1), len(lines))-1]
	if oddity := textfile.Oddity(written); oddity != "" {
		return "this line has " + oddity
	}
	key, value, assigned := strings.Cut(written, "=")
	if !assigned {
		return "write KEY = VALUE, or [SECTION]"
	}
	if strings.Contains(value, `\`) {
		return `write \ as \\`
	}
	key, value = strings.TrimSpace(key), strings.TrimSpace(value)
	var known []string
	// Look for a setting with this key in any section.
	for _, s := range Defaults().settings() {
		known = append(known, s.key)
		if strings.ContainsAny(value, `"'`) || s.key != key && !strings.HasSuffix(s.key, "."+key) {
			continue
		}
		switch s.field.(type) {
		case *string, *time.Duration:
			return fmt.Sprintf("write %s = %q", key, value)
		}
		return s.fix()
	}
	if advice := adviceForZooKey(key, known); advice != "" && !slices.Contains(known, key) {
		return advice
	}
	return "see https://toml.io for the syntax"
}
