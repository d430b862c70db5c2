package cli

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
)

// referenceIntroduction has ' for the backquote, which a raw string cannot contain.
const referenceIntroduction = `# Commands

<!-- Generated from the help texts: go test ./cli -run TestReferenceOfCommands -update -->

This page has every command with its flags. Where another page explains a command, it links there; 'zabkeeper help COMMAND' and the man
pages have the whole text, with examples. [The command line](command-line.md) explains what all commands have in common.
`

// guides are the pages that explain a command and those below it. The reference does not say the same again.
var guides = map[string]string{
	"backup create": "../operate/backups.md",
	"balance":       "../operate/balance.md",
	"bench":         "../operate/bench.md",
	"cert":          "../operate/certificates.md",
	"chat":          "../develop/chat.md",
	"cli":           "shell.md",
	"container":     "container.md",
	"elect":         "../develop/locks-and-recipes.md",
	"export":        "export.md",
	"fault":         "../internals/launcher.md#slow-phases-and-cut-off-servers",
	"lead":          "../migrate/migrating-back.md",
	"lock":          "../develop/locks-and-recipes.md",
	"migrate":       "../migrate/migrating-live.md",
	"node":          "../operate/members.md",
	"node replace":  "../operate/members.md#replace-a-lost-machine",
	"node format":   "../operate/upgrading.md#data-format-3",
	"simulate":      "../internals/correctness.md#the-simulator",
	"status":        "../operate/monitoring.md",
	"top":           "../operate/clients.md",
	"undo":          "../operate/restore.md",
	"trace":         "../internals/walkthrough.md",
	"watch":         "command-line.md#watch",
}

// TestReferenceOfCommands keeps the manual's page equal to the help texts.
func TestReferenceOfCommands(t *testing.T) {
	const file = "../docs/reference/commands.md"
	want := referencePage(newRootCommand(&cluster.Environment{Cluster: &cluster.Flags{}}))
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(want), 0o644))
	}
	got, err := os.ReadFile(file)
	require.NoError(t, err)
	if string(got) != want {
		t.Errorf("%s is out of date; run go test ./cli -run TestReferenceOfCommands -update", file)
	}
}

func referencePage(root *cobra.Command) string {
	var page strings.Builder
	page.WriteString(strings.ReplaceAll(referenceIntroduction, "'", "`"))
	shared := root.LocalFlags()
	fmt.Fprintf(&page, "\n## Flags that name the cluster\n\n```text\n%s```\n", console.WrappedFlagList(shared, referenceWidth))
	common := commonFlags(root)
	fmt.Fprintf(&page, "\n## Common flags\n\nThe commands that have these flags only name them.\n\n```text\n%s```\n", console.WrappedFlagList(common, referenceWidth))
	others := &cobra.Group{Title: "Other commands"}
	for _, group := range append(root.Groups(), others) {
		fmt.Fprintf(&page, "\n## %s\n", strings.TrimSuffix(group.Title, ":"))
		for _, c := range documented(root) {
			if c.GroupID == group.ID {
				describeCommand(&page, c, shared, common)
			}
		}
	}
	return page.String()
}

// referenceWidth lets the site show the flags without a scroll bar.
const referenceWidth = 90

// commonFlags returns the flags that many commands have in the same form as get.
func commonFlags(root *cobra.Command) *pflag.FlagSet {
	common := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, c := range root.Commands() {
		if c.Name() == "get" {
			common.AddFlag(c.Flags().Lookup("output"))
			common.AddFlag(c.Flags().Lookup("timeout"))
		}
	}
	return common
}

// hasFlag reports whether a set has a flag with the same name and meaning as f.
func hasFlag(set *pflag.FlagSet, f *pflag.Flag) bool {
	same := set.Lookup(f.Name)
	return same != nil && same.Usage == f.Usage
}

// exitStatuses matches a paragraph of a help text.
var exitStatuses = regexp.MustCompile(`(?m)^Exit status(.+\n?)+`)

// describeCommand adds a command and those below it. It leaves out the shared flags and only names the common ones, because the page
// explains both once.
func describeCommand(page *strings.Builder, c *cobra.Command, shared, common *pflag.FlagSet) {
	own := pflag.NewFlagSet("", pflag.ContinueOnError)
	var named []string
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		switch {
		case hasFlag(common, f) && common.Lookup(f.Name).DefValue == f.DefValue:
			named = append(named, "--"+f.Name)
		case !hasFlag(shared, f):
			own.AddFlag(f)
		}
	})
	flags := console.WrappedFlagList(own, referenceWidth)
	if len(named) > 0 {
		flags += "      " + strings.Join(named, ", ")
	}
	var parts []string
	details := strings.TrimLeft(strings.TrimPrefix(c.Long, c.Short+"."), " \n")
	summary, examples := c.Short+".", c.Example
	names := strings.Fields(c.CommandPath())[1:]
	if guide := cmp.Or(guides[strings.Join(names, " ")], guides[names[0]]); guide != "" {
		summary += " See [its guide](" + guide + ")."
		details = exitStatuses.FindString(details)
		examples = ""
	}
	for _, part := range []string{c.UseLine(), details, examples, flags} {
		if part != "" {
			parts = append(parts, strings.TrimRight(part, "\n"))
		}
	}
	fmt.Fprintf(page, "\n### %s\n\n%s\n\n```text\n%s\n```\n", c.CommandPath(), summary, strings.Join(parts, "\n\n"))
	for _, sub := range documented(c) {
		describeCommand(page, sub, shared, common)
	}
}
