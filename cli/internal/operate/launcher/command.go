// Package launcher answers the questions that the scripts in test_scripts have about node tables, data directories and running
// servers. The scripts then only start and stop processes.
//
// Contract. No question changes a file or a cluster. An answer has one item on each line of standard output. A refusal
// is a sentence for the user on standard error, with exit status 1. The command is hidden, and may change together with
// the scripts. Questions and answers use the server numbers of the node table, so the scripts need not know that server
// 0 has another ID internally.
package launcher

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Survey asks the servers of a table for their state.
type Survey func(context.Context, *config.Table) ([]diagnosis.Server, error)

// subject holds the inputs of a question from the scripts: the node table, the data directories and the flags.
type subject struct {
	table    *config.Table
	chosen   []config.Row // the rows of the servers that the arguments name, or else all rows
	data     string       // the scripts' DATA_DIR
	script   string       // the path of run3.sh
	running  []uint       // the servers in DATA_DIR that have a running process
	own      []uint       // the rows that the user has named as this machine's
	survey   Survey
	warnings io.Writer
}

var questions = []struct {
	name   string
	short  string
	answer func(*subject, context.Context) ([]string, error)
}{
	{"rows", "Print the rows in their canonical form", (*subject).rows},
	{"addresses", "Print the addresses for clients", (*subject).addresses},
	{"local", "Print the servers of this machine", (*subject).local},
	{"remote", "Print the servers of other machines", (*subject).remote},
	{"indirect", "Print the servers of --id that must listen on all addresses", (*subject).indirect},
	{"direct-addresses", "Print the addresses at which this machine reaches the servers", (*subject).directAddresses},
	{"check-ports", "Fail unless the servers can listen", (*subject).checkPorts},
	{"change", "Print what the table needs: none, rolling-restart, full-restart or new-cluster", (*subject).change},
	{"newest", "Print the server whose data directory has the latest write", (*subject).newest},
	{"unused", "Print the former members that still have a data directory", (*subject).unused},
	{"leader", "Print the server that leads", (*subject).leader},
	{"down", "Print the servers that do not answer", (*subject).down},
	{"not-serving", "Print the servers that do not serve clients", (*subject).notServing},
	{"not-settled", "Print the servers that do not serve, or whose cluster has yet to follow the table", (*subject).notSettled},
	{"removed", "Print the servers that a command has removed from the cluster", (*subject).removed},
}

// Command returns the command 'zabkeeper launcher'.
func Command(survey Survey) *cobra.Command {
	s := &subject{survey: survey}
	command := &cobra.Command{
		Use:         "launcher",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Answer the questions of run3.sh and kill.sh",
		Hidden:      true,
	}
	flags := command.PersistentFlags()
	nodes := flags.String("nodes", "", "node table")
	flags.StringVar(&s.data, "data", "run", "directory with the servers' data directories")
	flags.StringVar(&s.script, "script", "test_scripts/run3.sh", "path of run3.sh, for advice")
	flags.UintSliceVar(&s.running, "running", nil, "a server of that directory that has a process")
	flags.UintSliceVar(&s.own, "id", nil, "a server of this machine, whatever its address is")
	for _, question := range questions {
		command.AddCommand(&cobra.Command{
			Use:   question.name + " [NUMBER...]",
			Short: question.short,
			RunE: func(c *cobra.Command, numbers []string) error {
				s.warnings = c.ErrOrStderr()
				if err := s.load(*nodes, numbers); err != nil {
					return console.Exit(console.StatusFailed, err)
				}
				lines, err := question.answer(s, c.Context())
				if err != nil {
					return console.Exit(console.StatusFailed, err)
				}
				for _, line := range lines {
					_, _ = fmt.Fprintln(c.OutOrStdout(), line) // package cli reports a failed write
				}
				return nil
			},
		})
	}
	for _, c := range command.Commands() {
		flagcheck.Declare(c, flagcheck.Inherits("cluster tls ca cert key"))
	}
	return command
}

func (s *subject) load(nodes string, numbers []string) (err error) {
	s.table, err = config.LoadTable(nodes)
	if err != nil {
		return err
	}
	if len(numbers) == 0 {
		s.chosen = inOrder(s.table)
	}
	for _, number := range numbers {
		row, err := s.row(number)
		if err != nil {
			return err
		}
		s.chosen = append(s.chosen, *row)
	}
	return nil
}

// row returns the row that has this number in the node table.
func (s *subject) row(number string) (*config.Row, error) {
	row := s.table.Row(parseNumber(number))
	if row == nil || (row.ConfiguredID() == 0) != (number == "0") {
		return nil, fmt.Errorf("%s has no server %s", s.table.Name, number)
	}
	return row, nil
}

// parseNumber returns the ID of a server, or 0 if the text is not a server number.
func parseNumber(text string) uint32 {
	number, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return 0
	}
	return cmp.Or(uint32(number), wire.NumberOfZero)
}
