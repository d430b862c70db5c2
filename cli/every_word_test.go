package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

// These tests take the commands and flags from the command tree, so they cover new ones too. Package shell does the same
// for the paths and arguments of its commands.

// leafCommands returns the commands that do something, rather than group others.
func leafCommands() []*cobra.Command {
	all := allCommands(newRootCommand(&cluster.Environment{Cluster: new(cluster.Flags)}))[1:]
	return slices.DeleteFunc(all, func(c *cobra.Command) bool { return !c.Runnable() || c.HasSubCommands() && c.Name() != "top" })
}

func forEachFlag(visit func(command []string, f *pflag.Flag)) {
	for _, c := range leafCommands() {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) { visit(slices.Clip(strings.Fields(nameOf(c))), f) })
	}
}

// ownArguments says why a command checks its arguments itself, or returns "".
func ownArguments(c *cobra.Command) string {
	switch {
	case isShellCommand(c), c.Name() == "cli":
		return "data may be empty, or a dash"
	case c.Name() == "lock", c.Name() == "elect":
		return "the words after the path belong to the job"
	case c.Name() == "container", c.Name() == "zkServer.sh":
		return "a server must start with every line that ZooKeeper's scripts accept"
	}
	return ""
}

// lenientCommands may go on with an empty or repeated flag, because they change nothing.
var lenientCommands = []string{
	"backup list", "backup show", "backup verify", "completion", "config show", "diff", "du", "export", "find", "get", "getAcl",
	"history", "launcher", "listquota", "ls", "node list", "read", "simulate", "stat", "status", "top owner", "trace", "tree",
	"version", "watch", "whoami", "word",
}

// strictFlags make the answer of a lenient command the permission for a change.
var strictFlags = []string{"backup verify --contains", "status --may-stop"}

func isLenient(command []string, flag string) bool {
	name := strings.Join(command, " ")
	isListed := slices.Contains(lenientCommands, name) || slices.Contains(lenientCommands, command[0]) || name == "top"
	return isListed && !slices.Contains(strictFlags, name+" --"+flag)
}

// refusalOfWrite is refusalOf for a line with an argument, which makes 'node format' and 'cli' write.
func refusalOfWrite(command []string, flags ...string) error {
	words := slices.Concat(command, flags, []string{"a"})
	if command[0] != "cli" {
		return refusalOf(words...)
	}
	_, err := parseOnly(words, func(env *cluster.Environment, c *cobra.Command, args []string) error {
		if err := checkLine(env, c, args, words); err != nil {
			return err
		}
		return flagcheck.Postponed(c.Context()).Refusal(flagcheck.Writes)
	})
	return err
}

// mayBeEmpty has the flags that a command may get empty although it writes, and the reason.
var mayBeEmpty = map[string]string{
	"cert --client": "it asks for the servers' certificates alone",
}

func TestEveryEmptyFlagIsRefused(t *testing.T) {
	longtests.SkipUnderRace(t)
	forEachFlag(func(command []string, f *pflag.Flag) {
		name := strings.Join(command, " ") + " --" + f.Name
		switch err := refusalOfWrite(command, "--"+f.Name+"="); {
		case mayBeEmpty[name] != "":
			assert.NoError(t, err, name)
		case !isLenient(command, f.Name):
			assert.ErrorContains(t, err, "--"+f.Name, name)
		case f.Value.Type() == "string":
			assert.NoError(t, err, name)
		}
	})
}

func TestEveryRepeatedFlagIsRefused(t *testing.T) {
	longtests.SkipUnderRace(t)
	values := map[string][2]string{
		"bool":     {"true", "false"},
		"boolfunc": {"true", "false"},
		"duration": {"1s", "2s"},
		"FORMAT":   {"json", "yaml"},
		"ACL":      {"auth::r", "auth::w"},
	}
	forEachFlag(func(command []string, f *pflag.Flag) {
		if f.Name == "tls-dir" { // it reads the directory while it is parsed
			return
		}
		pair, isSpecial := values[f.Value.Type()]
		if !isSpecial {
			pair = [2]string{"1", "2"}
		}
		flag := "--" + f.Name
		twice := []string{flag + "=" + pair[0], flag + "=" + pair[1]}
		_, isList := f.Value.(pflag.SliceValue)
		switch err := refusalOfWrite(command, twice...); {
		case isList:
			assert.NoError(t, err, "%s %s", command, flag)
		case isLenient(command, f.Name):
			assert.NoError(t, err, "%s %s", command, flag)
			warnings, _ := flagWarnings(append(command, twice...)...)
			assert.Contains(t, warnings, flag+" takes one value", "%s", command)
		default:
			assert.ErrorContains(t, err, flag, "%s", command)
		}
	})
}

func TestEveryEmptyArgumentIsRefused(t *testing.T) {
	longtests.SkipUnderRace(t)
	for _, c := range leafCommands() {
		command := slices.Clip(strings.Fields(nameOf(c)))
		if ownArguments(c) != "" || isLenient(command, "") {
			continue
		}
		for _, arg := range []string{"", ":1", "a:", "a:1,:2", "a:1/", "a:1/app/", "a:1//app"} {
			assert.ErrorContains(t, refusalOf(append(command, "a", arg)...), unsetHint, "%s %q", command, arg)
		}
	}
}

func TestEveryEmptyPartOfAClusterIsRefused(t *testing.T) {
	longtests.SkipUnderRace(t)
	find := func(address string, words ...string) error {
		_, err := parseOnly(words, func(env *cluster.Environment, c *cobra.Command, args []string) error {
			if err := checkLine(env, c, args, words); err != nil {
				return err
			}
			_, err := env.Cluster.Find(address)
			return err
		})
		return err
	}
	forEachFlag(func(command []string, f *pflag.Flag) {
		// The shell checks each line, and the --server of 'config check' names a cluster that it only reads.
		if f.Name != "server" || isLenient(command, "") || command[0] == "cli" || command[0] == "config" {
			return
		}
		line := slices.Clip(append(command, "/a"))
		for _, address := range []string{":1", "a:", "a:1,:2", "a:1/", "a:1/app/"} {
			assert.ErrorContains(t, find("", append(command, "--server", address, "/a")...), unsetHint, "%s %s", command, address)
			t.Setenv("ZABKEEPER_SERVERS", address)
			assert.ErrorContains(t, find("", line...), unsetHint, "%s %s", command, address)
		}
		t.Setenv("ZABKEEPER_SERVERS", "")
		assert.ErrorContains(t, find("", line...), unsetHint, "%s", command)
		assert.ErrorContains(t, find("/app", line...), unsetHint, "%s", command)
		assert.NoError(t, find("a:1/app", line...), "%s", command)
		t.Setenv("ZABKEEPER_SERVERS", "a:1")
		assert.ErrorContains(t, find("/app/", line...), unsetHint, "%s", command)
	})
}
