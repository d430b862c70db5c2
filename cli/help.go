package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/reflow"
)

// firstCommands are those of a user's first week, in the order of the first help.
var firstCommands = []string{"serve", "status", "put", "get", "ls", "delete", "watch", "cli", "lock", "elect",
	"config", "cert", "node", "backup", "history", "undo"}

// firstHelp returns the help of the program itself, which fits a screen of 24 lines together with the next prompt.
func firstHelp(root *cobra.Command) string {
	var text strings.Builder
	text.WriteString("zabkeeper replaces Apache ZooKeeper. Every ZooKeeper client works with it.\n\nUsage: zabkeeper COMMAND [flags]\n\n")
	for _, name := range firstCommands {
		c, _, _ := root.Find([]string{name}) // the command exists
		fmt.Fprintf(&text, "  %-8s %s\n", name, c.Short)
	}
	text.WriteString("\n'zabkeeper help COMMAND' explains a command. 'zabkeeper help all' lists all.\n" +
		"'zabkeeper help clusters' shows how to choose servers, log in and encrypt.\n")
	return text.String()
}

// putUsageFirst makes the help of every command begin with its usual form and its examples. Cobra's own template begins
// with the description, and so with the caveats. The root and the help topics have no usual form, and keep that order.
func putUsageFirst(root *cobra.Command) {
	const (
		description = "{{or .Long .Short | trimTrailingWhitespaces}}"
		examples    = "{{.Example}}{{end}}"
	)
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(), examples, examples+"{{if .HasParent}}\n\n"+description+"{{end}}", 1))
	root.SetHelpTemplate("{{if .IsAdditionalHelpTopicCommand}}" + description + "\n\n" +
		"{{else}}{{if not .HasParent}}" + description + "\n\n{{end}}{{.UsageString}}{{end}}")
}

// setHelp gives the program its first help, and makes the help of all commands fit a terminal's usual width.
func setHelp(root *cobra.Command) {
	printTemplate := root.HelpFunc()
	printWhole := func(c *cobra.Command) {
		out := c.OutOrStdout()
		var text strings.Builder
		c.SetOut(&text)
		printTemplate(c, nil)
		c.SetOut(out)
		_, _ = io.WriteString(out, reflow.Help(text.String())) // Execute reports a failed write
	}
	root.SetHelpFunc(func(c *cobra.Command, _ []string) {
		if c == root {
			_, _ = io.WriteString(c.OutOrStdout(), firstHelp(root)) // Execute reports a failed write
			return
		}
		printWhole(c)
	})
	root.SetHelpCommand(newHelpCommand(printWhole))
}

// newHelpCommand replaces cobra's help command, which prints the whole help when it is asked about an unknown command.
func newHelpCommand(printWhole func(*cobra.Command)) *cobra.Command {
	return &cobra.Command{
		Use:         "help [COMMAND | all]",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Explain a command, or list all commands",
		Example:     "  zabkeeper help create\n  zabkeeper help all",
		RunE: func(c *cobra.Command, args []string) error {
			topic, rest, err := c.Root().Find(args)
			if err != nil {
				return err
			}
			wantsAll := slices.Equal(args, []string{"all"})
			if len(rest) > 0 && !wantsAll {
				return unknownCommand(topic, rest)
			}
			topic.InitDefaultHelpFlag()
			topic.InitDefaultVersionFlag()
			if wantsAll {
				printWhole(topic)
				return nil
			}
			return topic.Help()
		},
		ValidArgsFunction: func(c *cobra.Command, args []string, _ string) (names []string, _ cobra.ShellCompDirective) {
			topic, _, err := c.Root().Find(args)
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			for _, sub := range documented(topic) {
				names = append(names, sub.Name()+"\t"+sub.Short)
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
	}
}
