package cli

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/reflow"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

func TestHelpFitsATerminal(t *testing.T) {
	longtests.SkipUnderRace(t)
	var check func(c *cobra.Command)
	check = func(c *cobra.Command) {
		status, text, _ := run("", append([]string{"help"}, strings.Fields(c.CommandPath())[1:]...)...)
		require.Zero(t, status, c.CommandPath())
		for line := range strings.SplitSeq(text, "\n") {
			require.LessOrEqual(t, utf8.RuneCountInString(line), reflow.Width, "%s: %s", c.CommandPath(), line)
		}
		if !c.HasParent() {
			_, text, _ = run("", "help", "all")
		}
		joined := strings.Join(strings.Fields(strings.ReplaceAll(text, "\\\n", "")), " ")
		for _, part := range []string{c.Long, c.Example} {
			require.Contains(t, joined, strings.Join(strings.Fields(strings.ReplaceAll(part, "\\\n", "")), " "))
		}
		for _, sub := range c.Commands() {
			check(sub)
		}
	}
	check(newRootCommand(&cluster.Environment{Cluster: &cluster.Flags{}}))
}

func TestAdviceOnDashesIsOnlyForTheUnknownFlag(t *testing.T) {
	for flag, args := range map[string][]string{
		"--bogus": {"lock", "--bogus", "/lock", "java", "-server"},
		"-z":      {"lock", "-z", "/lock", "--", "java", "-server"},
	} {
		_, _, stderr := run("", args...)
		require.Contains(t, stderr, "unknown flag "+flag)
	}
}

func TestLoginWithoutASchemeNamesBothSchemes(t *testing.T) {
	_, address := newServer(t)
	_, _, stderr := run("", "ls", "--server", address, "--auth", "anna:secret", "/")
	require.Contains(t, stderr, "digest:USER:PASSWORD or sasl:USER:PASSWORD")
}

func TestFirstHelpFitsOneScreen(t *testing.T) {
	for _, args := range [][]string{{}, {"help"}, {"--help"}, {"-h"}} {
		status, text, _ := run("", args...)
		require.Zero(t, status)
		assert.Less(t, strings.Count(text, "\n"), 24, "the prompt needs a line too")
		var listed []string
		for _, row := range regexp.MustCompile(`(?m)^  (\S+) +(.+)`).FindAllStringSubmatch(text, -1) {
			listed = append(listed, row[1])
			assert.NotContains(t, row[2], "coordination service", "%s is no command", row[1])
		}
		assert.Equal(t, firstCommands, listed)
		assert.Equal(t, "serve", listed[0])
	}
}

func TestHelpAllAndCompletionHaveEveryCommand(t *testing.T) {
	status, text, _ := run("", "help", "all")
	require.Zero(t, status)
	_, completed, _ := run("", cobra.ShellCompRequestCmd, "")
	for _, c := range documented(newRootCommand(&cluster.Environment{Cluster: &cluster.Flags{}})) {
		assert.Contains(t, text, "\n  "+c.Name()+" ")
		assert.Contains(t, "\n"+completed, "\n"+c.Name()+"\t")
	}
}

func TestHelpBeginsWithTheUsualFormAndAnExample(t *testing.T) {
	longtests.SkipUnderRace(t)
	var check func(parent *cobra.Command)
	check = func(parent *cobra.Command) {
		for _, c := range documented(parent) {
			_, text, _ := run("", append([]string{"help"}, strings.Fields(c.CommandPath())[1:]...)...)
			assert.Regexp(t, `^Usage:\n(.+\n)+\n(Aliases:\n.+\n\n)?Examples:\n`, text, c.CommandPath())
			assert.Contains(t, c.Example, c.CommandPath())
			check(c)
		}
	}
	check(newRootCommand(&cluster.Environment{Cluster: &cluster.Flags{}}))
}
