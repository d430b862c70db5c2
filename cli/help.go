package cli

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/reflow"
)

// firstCommands is printed at the end of the help, because a small screen shows only the last lines.
const firstCommands = `
To get started:
  zabkeeper serve                   Run a server on this machine
  zabkeeper status                  Check the servers
  zabkeeper create /greeting hello  Create a znode
  zabkeeper get /greeting           Print its data
  zabkeeper ls /                    List znodes
  zabkeeper cli                     Type commands at a prompt
`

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

// fitHelp makes the help of all commands fit a terminal's usual width.
func fitHelp(root *cobra.Command) {
	printHelp := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		out := c.OutOrStdout()
		var text strings.Builder
		c.SetOut(&text)
		printHelp(c, args)
		c.SetOut(out)
		if c == root {
			text.WriteString(firstCommands)
		}
		_, _ = io.WriteString(out, reflow.Help(text.String())) // Execute reports a failed write
	})
}

// newHelpCommand replaces cobra's help command, which prints the whole help when it is asked about an unknown command.
func newHelpCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "help [COMMAND]",
		Short:   "Explain a command",
		Example: "  zabkeeper help create",
		RunE: func(c *cobra.Command, args []string) error {
			topic, rest, err := c.Root().Find(args)
			if err != nil {
				return err
			}
			if len(rest) > 0 {
				return unknownCommand(topic, rest)
			}
			topic.InitDefaultHelpFlag()
			topic.InitDefaultVersionFlag()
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
