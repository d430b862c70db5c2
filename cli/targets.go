package cli

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/emptyname"
)

// mutatingCommands are the commands that change a cluster. checkTarget checks what they would write to. The commands of
// package shell are not listed, because they make these checks themselves.
var mutatingCommands = []string{"import", "backup restore", "migrate", "follow", "node add", "node remove", "node replace",
	"top end", "top slow", "top release", "chat", "bench", "fault"}

// checkTarget runs before every command, and guards against writes to the wrong cluster or znode. 'args' holds the
// command's arguments, and 'line' holds the whole command line.
func checkTarget(env *cluster.Environment, c *cobra.Command, args, line []string) error {
	var empty emptyname.Finding
	switch name := strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" "); {
	case slices.Contains(mutatingCommands, name):
		env.Cluster.NameGuess(env.Stderr)
		empty = emptyTarget(c, args)
	case name == "node invite", name == "lead":
		empty = emptyTarget(c, args)
	// Without a command to run, 'lock' and 'elect' only list the participants, so they need no check.
	case (name == "lock" || name == "elect") && len(args) > 1:
		empty = cmp.Or(emptyname.InFlagsOrEnvironment(c), emptyname.InPath(args[0]))
	case name == "create", name == "cli" && !slices.Contains(line, "zkCli.sh"):
		return checkContainerFlag(line)
	}
	return empty.WarnOrRefuse(env.Stderr)
}

// emptyTarget looks for an empty name, which an unset shell variable can cause. It is for commands whose arguments may
// include the address of the cluster.
func emptyTarget(c *cobra.Command, args []string) emptyname.Finding {
	switch {
	case slices.Contains(args, ""):
		return "an argument is empty"
	case slices.ContainsFunc(args, cluster.NamesServer):
		return emptyname.InFlags(c)
	}
	return emptyname.InFlagsOrEnvironment(c)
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
