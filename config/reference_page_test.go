package config

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const referenceBegin = `# Settings

This page lists every setting of a server. Put the ones that you want to change into a TOML file, and start the server with
'zabkeeper serve --config FILE'. The packages read '/etc/zabkeeper/server.toml'. To check a file, run
'zabkeeper config check --config FILE'.

Durations are strings such as '"2s"' or '"500ms"', and sizes are in bytes. The keys below a heading in brackets belong to the TOML table
of that name, and the rest of this manual writes them as 'table.key'. For the keys of a 'zoo.cfg', see
[ZooKeeper's settings](../zookeeper-settings.md).

The page is generated from [sample.toml](../../config/sample.toml).
`

// TestReferenceOfSettings checks that the page is up to date, and that it has every setting with its default.
func TestReferenceOfSettings(t *testing.T) {
	const file = "../docs/reference/settings.md"
	want := referencePage()
	for _, s := range Defaults().settings() {
		if !strings.Contains(want, "\n| `"+s.key+"` | `") {
			t.Errorf("the page lacks %s; does sample.toml have a heading above it?", s.key)
		}
	}
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(want), 0o644))
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is out of date (%v); run go test ./config -run TestReferenceOfSettings -update", file, err)
	}
}

// sampleSection is a table of sample.toml, or a part of its top level that begins with "## ".
type sampleSection struct {
	title  string
	table  string // with a dot; empty at the top level
	about  string // the comment above the table
	groups []sampleGroup
}

// sampleGroup is a comment with the keys below it. The first group of a table may have no comment.
type sampleGroup struct {
	comment  string
	keys     []string
	defaults []string
}

func sampleSections() []*sampleSection {
	var sections []*sampleSection
	current := &sampleSection{} // the beginning of the file, which the page replaces
	comment := ""
	for line := range strings.Lines(string(Sample)) {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "## "):
			current = &sampleSection{title: strings.TrimPrefix(line, "## ")}
			sections = append(sections, current)
		case strings.HasPrefix(line, "# "):
			comment += strings.TrimPrefix(line, "# ") + "\n"
			continue
		case strings.HasPrefix(line, "["):
			current = &sampleSection{title: "`" + line + "`", table: strings.Trim(line, "[]") + ".", about: comment}
			sections = append(sections, current)
		case line != "":
			current.add(comment, line)
		}
		comment = ""
	}
	return sections
}

// add adds a line "key = default". A comment begins a new group.
func (s *sampleSection) add(comment, line string) {
	if comment != "" || len(s.groups) == 0 {
		s.groups = append(s.groups, sampleGroup{comment: comment})
	}
	key, value, _ := strings.Cut(line, " = ")
	group := &s.groups[len(s.groups)-1]
	group.keys = append(group.keys, key)
	group.defaults = append(group.defaults, value)
}

// otherDefaults completes the defaults that depend on other settings.
var otherDefaults = map[string]string{"id": "; with a node table, this machine's row"}

func referencePage() string {
	var b strings.Builder
	b.WriteString(codeSpan.ReplaceAllString(referenceBegin, "$1`$2`"))
	for _, section := range sampleSections() {
		fmt.Fprintf(&b, "\n## %s\n\n", section.title)
		if section.about != "" {
			b.WriteString(markCode(section.about) + "\n")
		}
		b.WriteString("| Setting | Default | Allowed values |\n|---|---|---|\n")
		for _, group := range section.groups {
			for i, key := range group.keys {
				key = section.table + key
				fmt.Fprintf(&b, "| `%s` | `%s`%s | %s |\n", key, group.defaults[i], otherDefaults[key], allowedValues(key))
			}
		}
		for _, group := range section.groups {
			if group.comment != "" {
				fmt.Fprintf(&b, "\n**`%s`.**\n%s", strings.Join(group.keys, "`, `"), markCode(group.comment))
			}
		}
	}
	return b.String()
}

var (
	// codeSpan matches text in single quotation marks, but no apostrophes.
	codeSpan = regexp.MustCompile(`(^|\s)'([^']+)'`)
	// codeInComment matches a command, a TOML value or table, and a name with an underscore.
	codeInComment = regexp.MustCompile(`\B'[^'\n]+'\B|\[[^\]\n]+\]|\{[^}\n]+\}|"[^"\n]+"|\b\w+_\w+\b`)
)

// markCode turns a comment of sample.toml into Markdown.
func markCode(comment string) string {
	return codeInComment.ReplaceAllStringFunc(comment, func(code string) string {
		return "`" + strings.Trim(code, "'") + "`"
	})
}

func allowedValues(key string) string {
	all := Defaults().settings()
	s := all[slices.IndexFunc(all, func(s setting) bool { return s.key == key })]
	if len(s.choices) > 0 {
		return "`" + strings.Join(s.choices, "`, `") + "`"
	}
	if s.highest == 0 {
		return ""
	}
	if _, isDuration := s.field.(*time.Duration); isDuration {
		return briefDuration(s.lowest) + " to " + briefDuration(s.highest)
	}
	return strconv.FormatInt(s.lowest, 10) + " to " + strconv.FormatInt(s.highest, 10)
}

// briefDuration writes 1h instead of 1h0m0s.
func briefDuration(nanoseconds int64) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(time.Duration(nanoseconds).String())
}
