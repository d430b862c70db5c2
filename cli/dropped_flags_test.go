package cli

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/shell"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

func allCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, allCommands(sub)...)
	}
	return all
}

// parseOnly parses a command line, and calls 'check' in the place of its command.
func parseOnly(words []string, check func(*cluster.Environment, *cobra.Command, []string) error) (warnings string, _ error) {
	var stderr strings.Builder
	env := &cluster.Environment{Stdout: io.Discard, Stderr: &stderr, Cluster: new(cluster.Flags)}
	root := newRootCommand(env)
	for _, c := range allCommands(root) {
		c.Args = cobra.ArbitraryArgs
		c.PreRunE = nil
		c.RunE = func(c *cobra.Command, args []string) error { return check(env, c, args) }
		c.Flags().VisitAll(func(f *pflag.Flag) { delete(f.Annotations, cobra.BashCompOneRequiredFlag) })
	}
	root.SetArgs(words)
	err := root.Execute()
	return stderr.String(), err
}

// flagWarnings returns what a command that only reads would say about these flags.
func flagWarnings(words ...string) (string, error) {
	return parseOnly(words, func(env *cluster.Environment, c *cobra.Command, _ []string) error {
		isShellWord := func(word string) bool { return shell.Command(word) != "" }
		return flagcheck.Command(c, words, isShellWord).Enforce(env.Stderr, flagcheck.Reads)
	})
}

// refusalOf returns the error with which the checks before a command refuse its line.
func refusalOf(words ...string) error {
	_, err := parseOnly(words, func(env *cluster.Environment, c *cobra.Command, args []string) error {
		return checkLine(env, c, args, words)
	})
	return err
}

func TestDroppedFlagsAreReported(t *testing.T) {
	for _, variable := range []string{"ZABKEEPER_CA", "ZABKEEPER_CERT"} {
		t.Setenv(variable, "")
	}
	warning := regexp.MustCompile(`(?m)^warning: --(\S+) .*$`)
	for row := range strings.Lines(readFile(t, "testdata/dropped_flags.txt")) {
		line, dropped, _ := strings.Cut(strings.TrimSpace(row), "=>")
		if line == "" || line[0] == '#' {
			continue
		}
		warnings, err := flagWarnings(strings.Fields(line)...)
		assert.NoError(t, err, line)
		assert.Equal(t, strings.Fields(dropped), strings.Fields(warning.ReplaceAllString(warnings, "$1")), line)
		assert.NotContains(t, warnings, "secret", line)
	}
}

func TestWarningsLeaveTheEffectOfReads(t *testing.T) {
	at := embedded.Start(t)
	run("", "create", "--server", at, "-p", "/t/a", "x")
	for _, tt := range []struct{ input, line, warning, output string }{
		{"", "get /t/a --ca=", "--ca is empty", "x"},
		{"get /t/a", "cli --timeout 1m --timeout 2m", "--timeout takes one value", "x"},
		{"", "get -o json -b /t/a", "--base64 has no effect", `"x"`},
		{"", "cli -o json get -b /t/a", "--base64 has no effect", `"x"`},
		{"ls -R -s /t", "cli", "--stat has no effect", "/t/a"},
		{"", "ls --limit 0 /t", "--limit has no effect if it is 0", "a"},
	} {
		status, stdout, stderr := run(tt.input, strings.Fields("--server "+at+" "+tt.line)...)
		require.Zero(t, status, "%s: %s", tt.line, stderr)
		require.Equal(t, 1, strings.Count(stderr, "warning: "+tt.warning), "%s: %s", tt.line, stderr)
		require.Contains(t, stdout, tt.output, tt.line)
	}
}

func TestFlagsThatCannotChangeTheOutcomeAreNotRefused(t *testing.T) {
	for _, line := range []string{
		"--server a:1 set --server a:1 /a x", "serve --one-by-one=false", "balance --auth digest:a:secret",
		"backup restore --path /a --replace backups", "chat --server a:1 a:1", "lock /a program --name a --name b --ca= -",
	} {
		assert.NoError(t, refusalOf(strings.Fields(line)...), line)
	}
}

func TestReplayWarnsOfSeveralModes(t *testing.T) {
	longtests.SkipUnderRace(t)
	_, _, stderr := run("", "simulate", "--seed", "1", "--seconds", "0.1", "--mode", "safety,oracle")
	require.Contains(t, stderr, "warning: --mode takes one value with --seed")
}

func TestBalancerRefusesAChroot(t *testing.T) {
	at := embedded.Start(t)
	for _, flag := range []string{"--server", "--cluster"} {
		status, _, stderr := run("", "balance", flag, at+"/app", "--listen", at)
		require.Equal(t, console.StatusUsage, status)
		require.Contains(t, stderr, "cannot confine its clients to /app")
	}

	t.Setenv("ZABKEEPER_SERVERS", at+"/app")
	status, _, stderr := run("", "balance", "--listen", at)
	require.Equal(t, console.StatusFailed, status, "it goes on until it finds its port in use")
	require.Contains(t, stderr, "warning: the balancer ignores the path /app")
}

func TestExportNamesItsImport(t *testing.T) {
	at := embedded.Start(t)
	run("", "create", "--server", at, "-p", "/app/config")
	for source, want := range map[string]string{
		at + "/app":                       at + "/app",
		"--server " + at + "/app /config": "--server " + at + "/app /config",
		"/app -c " + at:                   "--cluster " + at + " /app",
	} {
		_, _, stderr := run("", strings.Fields("export "+source)...)
		require.Contains(t, stderr, "zabkeeper import FILE "+want+"\n")
	}
}

// ownCommand matches a command line in a page, a script, a unit or a help text.
var ownCommand = regexp.MustCompile("(?:zabkeeper|\\$program\"|\\$adviser\") +([^\n`|;&<>#)]*)")

func TestOurOwnCommandLinesDropNoFlag(t *testing.T) {
	longtests.SkipUnderRace(t)
	var dropped []string
	checked := 0
	check := func(file string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(file)
		for _, m := range ownCommand.FindAllStringSubmatch(strings.ReplaceAll(string(text), "\\\n", ""), -1) {
			if !strings.Contains(m[1], " -") || strings.Contains(m[1], "…") {
				continue
			}
			warnings, mistake := flagWarnings(strings.Fields(m[1])...)
			if mistake != nil { // prose, or a placeholder for a number
				continue
			}
			checked++
			if warnings != "" {
				dropped = append(dropped, fmt.Sprintf("%s: %s\n%s", file, m[0], warnings))
			}
		}
		return err
	}
	for _, root := range []string{"README.md", "CONTRIBUTING.md", "docs", "examples", "packaging", "test_scripts"} {
		require.NoError(t, filepath.WalkDir(filepath.Join("..", root), check))
	}
	t.Logf("%d command lines", checked)
	require.Greater(t, checked, 100)
	require.Empty(t, dropped)
}
