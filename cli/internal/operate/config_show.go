package operate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// ConfigShow returns the command 'config show', whose parent belongs to package serve.
func ConfigShow(env *cluster.Environment) *cobra.Command {
	var output console.Format
	c := &cobra.Command{
		Use:         "show [HOST:PORT[,HOST:PORT...]]",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Print the settings in force on each server, and mark the differences",
		Long: `Print the settings with which the members of a cluster run, including what reloads have
applied. Those that differ come last, with a line for each value. The servers compare
passwords and other secrets among themselves, and report only whether they differ.

A limit that a server has derived is marked as automatic. Only the written values are
compared, and never those that belong to one server, such as its number or its certificate.

It needs admin rights at one server, which asks the others.

Exit status: 0 if every member has answered, 1 if not.`,
		Example: `  zabkeeper config show
  zabkeeper config show 10.0.0.1:2181 | grep differs`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			target, err := env.Cluster.FindToOperate(cluster.Address(args))
			if err != nil {
				return err
			}
			answer, err := target.Top(c.Context(), top.Request{Op: top.OpSettings})
			if err != nil {
				return err
			}
			inforce.ExcuseOwnKeys(answer.Settings)
			if output == console.Text {
				_, err = fmt.Fprint(env.Stdout, describeSettings(answer.Settings))
			} else {
				err = output.Write(env.Stdout, map[string]any{"servers": answer.Servers, "settings": append([]inforce.Row{}, answer.Settings...)})
			}
			for _, s := range answer.Servers {
				if s.Problem != "" {
					err = errors.Join(err, fmt.Errorf("the settings of server %d are missing: %s", s.ID, wording.PrintableLine(s.Problem)))
				}
			}
			return console.Failed(err)
		},
	}
	output.AddTo(c)
	env.Cluster.AddTo(c)
	flagcheck.Declare(c, flagcheck.AddressAt(0))
	return c
}

// describeSettings puts the differences last, where a terminal leaves them in view.
func describeSettings(rows []inforce.Row) string {
	var same, different strings.Builder
	for _, row := range rows {
		out := &same
		if row.Differs {
			out = &different
		}
		lines := linesOf(row)
		for _, l := range lines {
			var marks []string
			if l.automatic {
				marks = append(marks, "automatic")
			}
			if row.Differs {
				marks = append(marks, "differs")
			}
			comment := strings.Join(marks, ", ")
			if len(lines) > 1 {
				comment = strings.TrimPrefix(comment+": "+strings.Join(l.servers, ", "), ": ")
			}
			if comment != "" {
				comment = "  # " + comment
			}
			out.WriteString(wording.PrintableLine(row.Key+" = "+l.value) + comment + "\n")
		}
	}
	if different.Len() > 0 {
		same.WriteString("\n")
	}
	return same.String() + different.String()
}

// settingLine names the servers on which the same value is in force.
type settingLine struct {
	value     string
	automatic bool
	servers   []string
}

func linesOf(row inforce.Row) (all []settingLine) {
	for _, written := range row.Values {
		var lines []settingLine
		for _, number := range written.Servers {
			value := cmp.Or(row.Automatic[number], written.Text)
			i := slices.IndexFunc(lines, func(l settingLine) bool { return l.value == value })
			if i < 0 {
				i, lines = len(lines), append(lines, settingLine{value: value, automatic: value != written.Text})
			}
			lines[i].servers = append(lines[i].servers, fmt.Sprint("server ", number))
		}
		all = append(all, lines...)
	}
	return all
}
