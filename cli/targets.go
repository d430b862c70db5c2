package cli

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/shell"
)

// nameOf returns a command's name without the program's, such as "backup create".
func nameOf(c *cobra.Command) string { return strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ") }

// isShellCommand reports whether the command is one of the shell's, such as 'get'.
func isShellCommand(c *cobra.Command) bool {
	return c.GroupID != "" && shell.IsTopLevel(c.Name())
}

// isList reports whether the command is 'lock --list' or 'elect --list', which run no job.
func isList(c *cobra.Command) bool {
	return (c.Name() == "lock" || c.Name() == "elect") && c.Flag("list").Value.String() == "true"
}

// strictnessOf says what a command with these arguments refuses.
func strictnessOf(c *cobra.Command, args []string) flagcheck.Strictness {
	name := nameOf(c)
	isCompletion := name == cobra.ShellCompRequestCmd || strings.HasPrefix(name, "completion ") // cobra defines these
	switch {
	// People restart a server, stop one, or delete a copy of the data if these commands succeed.
	case name == "config check", c.Flags().Changed("may-stop"), c.Flags().Changed("contains"):
		return flagcheck.Checks
	case isShellCommand(c):
		return shell.Strictness(name)
	case c.HasSubCommands(), flagcheck.OnlyReads.Of(c), isCompletion:
		return flagcheck.Reads
	case isList(c), name == "node format" && len(args) == 0:
		return flagcheck.Reads
	}
	return flagcheck.Writes
}

// checkLine runs before every command. It refuses a line in which an empty, repeated or misplaced word would change what
// is written, deleted or served. 'args' holds the command's arguments, and 'words' the whole command line.
func checkLine(env *cluster.Environment, c *cobra.Command, args, words []string) error {
	name := nameOf(c)
	if name == "create" || name == "cli" && !shell.IsLink(c) {
		if err := checkContainerFlag(words); err != nil {
			return err
		}
	}
	findings := flagcheck.Command(c, words, func(word string) bool { return shell.Command(word) != "" })
	if name == "cli" {
		c.SetContext(findings.Postpone(c.Context()))
		return nil
	}
	strictness := strictnessOf(c, args)
	if err := findings.Enforce(env.Stderr, strictness); err != nil {
		return err
	}
	// With --data, a command works on a directory, so the default cluster does not matter.
	env.Cluster.ForWrites = strictness == flagcheck.Writes && !c.Flags().Changed("data")
	if flagcheck.NamesGuess.Of(c) {
		env.Cluster.NameGuess(env.Stderr)
	}
	if name == "export" {
		if err := checkExportedPath(env, args); err != nil {
			return err
		}
	}
	return checkArguments(c, args, strictness)
}

// checkExportedPath refuses an empty name, which would export the parent with all its other children.
func checkExportedPath(env *cluster.Environment, args []string) error {
	if slices.Contains(args, "") {
		return flagcheck.Empty("an argument")
	}
	return env.Cluster.EmptyNameInPath(cluster.Address(args), false)
}

// checkArguments refuses a dash in the place of a file, and empty names in a line that writes.
func checkArguments(c *cobra.Command, args []string, strictness flagcheck.Strictness) error {
	switch name := nameOf(c); {
	// These commands tell their paths and files from data themselves.
	case isShellCommand(c), c.DisableFlagParsing:
		return nil
	case strings.HasPrefix(name, "backup ") && slices.Contains(args, "-"):
		return errors.New("a backup is a folder, and cannot pass through a pipe; pack or unpack it with tar (write ./- if a folder has that name)")
	case strictness == flagcheck.Reads:
		return flagcheck.RefuseDash(args...)
	// The other arguments are those of the job.
	case name == "lock", name == "elect":
		return flagcheck.EmptyInPath(cluster.Address(args))
	case name == "serve" && c.Flags().Changed("join"):
		return flagcheck.EmptyInAddress(c.Flag("join").Value.String())
	}
	for _, arg := range args {
		if err := cmp.Or(flagcheck.RefuseDash(arg), emptyArgument(arg)); err != nil {
			return err
		}
	}
	return nil
}

func emptyArgument(arg string) error {
	switch {
	case arg == "":
		return flagcheck.Empty("an argument")
	case cluster.HasPort(arg), strings.HasSuffix(arg, ":") && !cluster.IsPath(arg):
		return flagcheck.EmptyInAddress(arg)
	}
	return nil
}

// containerFlag matches -c, also after other flags of create that take no value.
var containerFlag = regexp.MustCompile(`^-[sep]*c$`)

// checkContainerFlag refuses 'create -c NAME' if NAME is a cluster in clusters.toml. For other commands, -c NAME
// selects the cluster. For create, -c means a container znode, so the command would write to the default cluster, and
// take NAME as an argument.
func checkContainerFlag(line []string) error {
	start := slices.Index(line, "create")
	if start < 0 {
		return nil
	}
	for i := start + 1; i+1 < len(line) && line[i] != "--"; i++ {
		if next := line[i+1]; containerFlag.MatchString(line[i]) && slices.Contains(cluster.Names(), next) {
			return fmt.Errorf("after create, -c means a container, but %s is a cluster; write 'zabkeeper -c %[1]s create' for that cluster, "+
				"or --container for a container", next)
		}
	}
	return nil
}
