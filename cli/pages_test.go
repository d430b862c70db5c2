package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

// commandInText matches a command within a sentence or a table.
var commandInText = regexp.MustCompile("`zabkeeper ([^`]+)`")

// passesArguments matches commands that pass all arguments on.
var passesArguments = regexp.MustCompile(`^(cli|container) `)

// commandWithComment matches a command with a comment after it.
var commandWithComment = regexp.MustCompile(`(?m)^(    |\$ )?(\. |\./|make |zabkeeper |bin/|export |sudo ).* # .*`)

// TestFirstPagesCanBePastedIntoZsh matters because an interactive zsh passes # and the words after it to the command.
func TestFirstPagesCanBePastedIntoZsh(t *testing.T) {
	for _, page := range []string{
		"../README.md", "../docs/quick-start.md", "../docs/internals/launcher.md", "../docs/internals/walkthrough.md",
	} {
		for _, line := range commandWithComment.FindAllString(readFile(t, page), -1) {
			t.Errorf("%s: move the comment into the text: %s", page, line)
		}
	}
}

// TestPagesMentionCommandsThatExist checks commands and flags in the pages' sentences. systemtest/installing runs those in
// blocks.
func TestPagesMentionCommandsThatExist(t *testing.T) {
	longtests.SkipUnderRace(t)
	var pages []string
	for _, pattern := range []string{"../docs/*.md", "../docs/*/*.md"} {
		found, err := filepath.Glob(pattern)
		require.NoError(t, err)
		pages = append(pages, found...)
	}
	_, all, _ := run("", "--help") // also for a command that does not exist
	n := 0
	for _, page := range append(pages, "../README.md", "../CONTRIBUTING.md", "../SECURITY.md") {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		for _, m := range commandInText.FindAllStringSubmatch(string(text), -1) {
			command, _, _ := strings.Cut(strings.ReplaceAll(m[1], "'", ""), " -- ")
			if passesArguments.MatchString(command) {
				continue
			}
			args := strings.Fields(command)
			if strings.HasPrefix(args[len(args)-1], "-") {
				args = append(args, "value")
			}
			if _, help, stderr := run("", append(args, "--help")...); stderr != "" || help == all {
				t.Errorf("%s: %s does not exist: %s", page, m[0], stderr)
			}
			n++
		}
	}
	if n == 0 {
		t.Error("no page mentions a command")
	}
}
