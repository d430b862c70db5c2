package cli

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func allCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, allCommands(sub)...)
	}
	return all
}

// flagWarnings checks the flags of a command line, without running the command.
func flagWarnings(words ...string) (string, error) {
	var warnings strings.Builder
	streams := console.Streams{Stdout: io.Discard, Stderr: &warnings}
	root := newRootCommand(&cluster.Environment{Streams: streams, Cluster: new(cluster.Flags)})
	for _, c := range allCommands(root) {
		c.Args = cobra.ArbitraryArgs
		c.PreRunE = nil
		c.RunE = func(c *cobra.Command, _ []string) error { return checkFlags(c, words) }
		if at := c.Flags().Lookup("at"); at != nil {
			delete(at.Annotations, cobra.BashCompOneRequiredFlag)
		}
	}
	root.SetArgs(words)
	err := root.Execute()
	return warnings.String(), err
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

func TestEveryFlagIsChecked(t *testing.T) {
	values := map[string][2]string{
		"bool":     {"true", "false"},
		"boolfunc": {"true", "false"},
		"duration": {"1s", "2s"},
		"FORMAT":   {"json", "yaml"},
		"ACL":      {"auth::r", "auth::w"},
	}
	mayBeEmpty := []string{"server", "cluster", "after", "prefix", "name", "room", "at", "path"}
	for _, c := range allCommands(newRootCommand(&cluster.Environment{Cluster: new(cluster.Flags)}))[1:] {
		check := func(flags ...string) string {
			warnings, err := flagWarnings(append(strings.Fields(c.CommandPath())[1:], flags...)...)
			require.NoError(t, err, c.CommandPath())
			return warnings
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Name == "tls-dir" { // it reads the directory while it is parsed
				return
			}
			pair, isSpecial := values[f.Value.Type()]
			if !isSpecial {
				pair = [2]string{"1", "2"}
			}
			flag := "--" + f.Name
			_, isList := f.Value.(pflag.SliceValue)
			repeated := check(flag+"="+pair[0], flag+"="+pair[1])
			assert.Equal(t, !isList, strings.Contains(repeated, flag+" takes one value"), "%s %s", c.Name(), flag)
			refusesEmpty := c.Name() == "restore" && slices.Contains([]string{"data", "config", "zoocfg"}, f.Name)
			if f.Value.Type() == "string" && !slices.Contains(mayBeEmpty, f.Name) && !refusesEmpty {
				assert.Contains(t, check(flag, ""), flag+" is empty", c.Name())
			}
		})
	}
}

func TestWarningsLeaveTheEffect(t *testing.T) {
	at := embedded.Start(t)
	for _, tt := range []struct{ input, line, warning, output string }{
		{"", "create -p /t/a --ca=", "--ca is empty", "/t/a"},
		{"", "cli append /t text --server " + at, "--server has no effect after 'append'", ""},
		{"get /t", "cli --timeout 1m --timeout 2m", "--timeout takes one value", "text --server"},
		{"set -v 7 -v 0 /t/a x", "multi", "--version takes one value", ""},
		{"", "get -o json -b /t/a", "--base64 has no effect", `"x"`},
		{"", "cli -o json get -b /t/a", "--base64 has no effect", `"x"`},
		{"ls -R -s /t", "cli", "--stat has no effect", "/t/a"},
		{"", "cli deleteall --limit 0 /t/a", "--limit has no effect if it is 0", "Deleted 1 node"},
		{"", "deleteall --limit 0 /t", "--limit has no effect if it is 0", "Deleted 1 node"},
	} {
		status, stdout, stderr := run(tt.input, strings.Fields("--server "+at+" "+tt.line)...)
		require.Zero(t, status, "%s: %s", tt.line, stderr)
		require.Equal(t, 1, strings.Count(stderr, "warning: "+tt.warning), "%s: %s", tt.line, stderr)
		require.Contains(t, stdout, tt.output, tt.line)
	}
}

func TestReplayWarnsOfSeveralModes(t *testing.T) {
	_, _, stderr := run("", "simulate", "--seed", "1", "--seconds", "0.1", "--mode", "safety,oracle")
	require.Contains(t, stderr, "warning: --mode takes one value with --seed")
}

func TestBalancerWarnsOfAChroot(t *testing.T) {
	at := embedded.Start(t)
	_, _, stderr := run("", "balance", "--server", at+"/app", "--listen", at) // it ends, because that port is in use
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
