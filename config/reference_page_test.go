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

	"github.com/zabkeeper/zabkeeper/internal/settings/reload"
)

const referenceBegin = `# Settings

This page lists every setting of a server. Put the ones that you want to change into a TOML file, and start the server with
'zabkeeper serve --config FILE'. The packages read '/etc/zabkeeper/server.toml'. To check a file, run
'zabkeeper config check --config FILE'.

Durations are strings such as '"500ms"', '"2s"' or '"1d"'. Sizes are numbers of bytes, or strings such as '"500kB"' or '"2GiB"'.
A key such as 'log.level' can also be written as 'level' below
'[log]'.

A changed setting needs a restart, unless its entry says that a reload applies it. [Change the settings](../operate/changing.md) explains
both. A certificate that is renewed under the same file name needs neither. The keys of a 'zoo.cfg' can have other units and
defaults; see [ZooKeeper's settings](../zookeeper-settings.md).

The page is generated from [sample.toml](../../config/sample.toml).
`

// TestReferenceOfSettings checks that the page is up to date, and that it has every setting with its default.
func TestReferenceOfSettings(t *testing.T) {
	const file = "../docs/reference/settings.md"
	want := referencePage()
	for _, s := range Defaults().settings() {
		if !strings.Contains(want, "\n### `"+s.key+"`\n\n") {
			t.Errorf("the page lacks %s; does sample.toml have a heading above it?", s.key)
		}
	}
	for _, key := range reload.Keys {
		require.Contains(t, want, "\n### `"+key+"`\n", "a reload applies a setting that does not exist")
	}
	for _, section := range sampleSections() {
		for _, key := range section.keys {
			require.NotEmpty(t, key.comment, "sample.toml needs a comment above %s", key.name)
		}
	}
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(want), 0o644))
	}
	got, err := os.ReadFile(file)
	require.NoError(t, err)
	if string(got) != want {
		t.Errorf("%s is out of date; run go test ./config -run TestReferenceOfSettings -update", file)
	}
}

// sampleSection is a table of sample.toml, or a part of its top level that begins with "## ".
type sampleSection struct {
	title string
	table string // with a dot; empty at the top level
	about string // the comment above the table
	keys  []sampleKey
}

// sampleKey is a line "name = default", with the comment above it.
type sampleKey struct {
	name, defaultValue, comment string
}

func sampleSections() []*sampleSection {
	var sections []*sampleSection
	current := &sampleSection{} // the beginning of the file, which the page replaces
	comment := ""
	for line := range strings.Lines(string(completeSample())) {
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
			name, value, _ := strings.Cut(line, " = ")
			current.keys = append(current.keys, sampleKey{current.table + name, value, comment})
		}
		comment = ""
	}
	return sections
}

// otherDefaults completes the defaults that depend on other settings.
var otherDefaults = map[string]string{"id": "; with a node table, this machine's row"}

func referencePage() string {
	var b strings.Builder
	b.WriteString(codeSpan.ReplaceAllString(referenceBegin, "$1`$2`"))
	for _, section := range sampleSections() {
		fmt.Fprintf(&b, "\n## %s\n", section.title)
		if section.about != "" {
			b.WriteString("\n" + markCode(section.about))
		}
		for _, key := range section.keys {
			writeEntry(&b, key.name, key.comment, key.defaultValue)
		}
	}
	return b.String()
}

func writeEntry(b *strings.Builder, key, meaning, defaultValue string) {
	fmt.Fprintf(b, "\n### `%s`\n\n%s\nDefault: `%s`%s.", key, markCode(meaning), defaultValue, otherDefaults[key])
	if allowed := allowedValues(key); allowed != "" {
		fmt.Fprintf(b, " Allowed: %s.", allowed)
	}
	if slices.Contains(reload.Keys, key) {
		b.WriteString(" A reload applies it.")
	}
	var zooKeys []string
	for _, zoo := range zooTable {
		if zoo.effect.sets == key || strings.Contains(zoo.effect.handledBy, "`"+key+"`") {
			zooKeys = append(zooKeys, zoo.pattern())
		}
	}
	if len(zooKeys) > 0 {
		fmt.Fprintf(b, " In a `zoo.cfg`: `%s`.", strings.Join(zooKeys, "`, `"))
	}
	b.WriteString("\n")
}

var (
	// codeSpan matches text in single quotation marks, but no apostrophes.
	codeSpan = regexp.MustCompile(`(^|\s)'([^']+)'`)
	// codeInComment matches a command, a TOML value or table, and a name with an underscore.
	codeInComment = regexp.MustCompile(`\B'[^'\n]+'\B|\[[^\]\n]+\]|\{[^}\n]+\}|"[^"\n]+"|\b(?:\w+\.)?\w+_\w+\b|\b(?:tls|admin)\.\w+|\B--\w+`)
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
	if strings.Contains(key, "bytes") {
		return briefSize(s.lowest) + " to " + briefSize(s.highest)
	}
	return strconv.FormatInt(s.lowest, 10) + " to " + strconv.FormatInt(s.highest, 10)
}

// briefSize writes 1 PiB instead of 1125899906842624. It never rounds.
func briefSize(bytes int64) string {
	unit := ""
	for _, larger := range []string{" KiB", " MiB", " GiB", " TiB", " PiB"} {
		if bytes == 0 || bytes%1024 != 0 {
			break
		}
		bytes /= 1024
		unit = larger
	}
	return strconv.FormatInt(bytes, 10) + unit
}

// briefDuration writes 1h instead of 1h0m0s.
func briefDuration(nanoseconds int64) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(time.Duration(nanoseconds).String())
}
