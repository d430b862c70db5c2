package operate

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/backups"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
)

const historyHelp = `Print committed transactions in order, one per line:

  operation epoch counter

Without an argument, the command asks the cluster, and prints long lines. That needs admin
rights, as root has on a server, or the super user anywhere. It covers the last hour, or the
hour before --until, unless you add --since. Paths are relative to the chroot of the address.

With DATA_DIR, it reads the whole log of that server, which may be running. The directory of a
continuous backup will do, too. In both cases, standard error says if the log begins too late.

--long adds the session, the server, the time, the path, the zxid, and the client's address and
identities. A closeSession has a reason: closed by the client, expired, or ended by an
operator. Transactions that changed nothing are printed too, such as a set with the wrong
version, or the barrier by which a server learns which writes were lost with a leader.
Filters can be combined, and print long lines.

Values may be secret, so every format has them only with --values. A long line has them in
quotes, and of a value beyond 80 bytes only the beginning and the length.

The log has only requests. With a filter, --values or --replay, the command replays them on
a copy of the tree, and adds the result, the name of a sequential znode, and the ephemeral
znodes that ended with a session. Only a value with result=ok was written. The replay needs
as much memory as the tree, and stops if too little is free; with DATA_DIR, --replay=false
does without.

With -o json, each line is an object with op, zxid, session, server, time (milliseconds
since 1970), address, identities and the arguments of the operation: path, version, flags
and, with --values, data (base64); or ops for a multi.`

// history is the command that prints the transactions of a log.
type history struct {
	env          *cluster.Environment
	format       console.Format
	long, replay bool
	values       bool
	filter       *backup.HistoryFilter

	hasHiddenValues bool
}

func newHistoryCommand(env *cluster.Environment) *cobra.Command {
	h := &history{env: env}
	var given historyFlags
	c := &cobra.Command{
		Use:         "history [DATA_DIR]",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Show who changed a znode, or print a server's log",
		Long:        historyHelp,
		Example: `  zabkeeper history --path /app/config --since 15m
  zabkeeper history /var/lib/zabkeeper --session 0x100000004`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if h.filter, err = given.filter(time.Now()); err != nil {
				return err
			}
			if len(args) == 0 {
				return h.ask(c.Context())
			}
			if _, err := os.Stat(filepath.Join(args[0], "log")); err != nil {
				return notADirectory(args[0])
			}
			h.long = h.long || h.values || h.filter.IsSet()
			if !c.Flags().Changed("replay") {
				h.replay = h.values || h.filter.IsSet()
			}
			if !h.replay {
				return console.Failed(h.print(args[0]))
			}
			return console.Failed(backups.WithinMemory(func() error { return h.print(args[0]) }))
		},
	}
	f := c.Flags()
	f.BoolVar(&h.long, "long", false, "also print session, server, time, path and client")
	f.BoolVar(&h.values, "values", false, "also print what was written; as text, in long lines")
	f.BoolVar(&h.replay, "replay", false, "find out the results (default: with a filter or --values)")
	f.StringVar(&given.path, "path", "", "only transactions on this znode or below it")
	f.StringVar(&given.session, "session", "", "only transactions of this session")
	f.StringVar(&given.client, "client", "", "only those of this address, network or identity")
	f.StringVar(&given.since, "since", "", "from this time on: '2026-01-31 12:34:56Z', or 15m for 15 minutes ago")
	f.StringVar(&given.until, "until", "", "up to this time")
	h.format.AddTo(c)
	env.Cluster.AddTo(c)
	flagcheck.Declare(c,
		flagcheck.When("with a directory", hasDirectory).Reads("long values replay path session client since until output"),
		flagcheck.When("without a directory", func(l *flagcheck.Line) bool { return !hasDirectory(l) }).Ignores("replay"),
	)
	c.MarkFlagsMutuallyExclusive("long", "output")
	return c
}

func hasDirectory(l *flagcheck.Line) bool { return len(l.Args) > 0 }

func (h *history) hideValue(d *backup.HistoryDetails) {
	h.hasHiddenValues = h.hasHiddenValues || len(d.Data) > 0
	d.Data = nil
}

func (h *history) mentionHiddenValues() {
	if h.hasHiddenValues {
		_, _ = fmt.Fprintln(h.env.Stderr, console.ValuesLeftOut)
	}
}

func (h *history) printEntry(out io.Writer, e *backup.HistoryEntry) error {
	if !h.values {
		h.hideValue(&e.HistoryDetails)
		for i := range e.Ops {
			h.hideValue(&e.Ops[i].HistoryDetails)
		}
	}
	if h.format != console.Text {
		return h.format.Write(out, e)
	}
	_, err := fmt.Fprintln(out, historyLine(e, h.long, h.values, h.filter))
	return err
}

func (h *history) print(dir string) error {
	defer h.mentionHiddenValues()
	out := bufio.NewWriter(h.env.Stdout)
	gaps, err := backup.ReadHistory(dir, h.filter, h.replay, func(e *backup.HistoryEntry) error { return h.printEntry(out, e) })
	err = errors.Join(err, out.Flush())
	if gaps.Base != 0 {
		_, _ = fmt.Fprintf(h.env.Stderr, "the log starts after %s; earlier transactions are only in snapshots\n", gaps.Base)
	}
	if gaps.LastUnknown != 0 && h.replay {
		_, _ = fmt.Fprintf(h.env.Stderr, "results and ephemeral znodes are unknown up to %s, because no readable snapshot is older\n", gaps.LastUnknown)
	}
	if gaps.LastUnknown != 0 && h.values {
		_, _ = fmt.Fprintf(h.env.Stderr, "warning: values up to %s were not replayed, so some may have been refused, and never written\n", gaps.LastUnknown)
	}
	return err
}
