package operate

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/operate/fullscreen"
	"github.com/zabkeeper/zabkeeper/cli/internal/operate/topscreen"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/node/top"
)

const topHelp = `Show the sessions, addresses and subtrees that use the cluster most: requests, writes and
bytes a second over the last five seconds, watches, ephemeral znodes, and the memory that
they hold (STORED). Each table has the leaders of every column, unless --sort names one.
Large numbers are estimates.

Any one server answers for the whole cluster. A server that does not answer is shown as such.
Only operators may ask: run this on a server's machine, or log in as the super user.

On a terminal the tables stay up to date until you press q. Tab switches the view, the left
and right arrows sort, and ? lists all keys. Elsewhere, and with -o json, the tables are
printed once.

The web page shows the same tables to a browser that has a token from --page-token.

Exit status: 0 if a server answers, 1 if it refuses, 3 if none can be reached.`

// topCommand is what 'zabkeeper top' and its subcommands share.
type topCommand struct {
	env     *cluster.Environment
	request top.Request
	timeout time.Duration
	format  console.Format
}

func (t *topCommand) addFlags(c *cobra.Command) {
	c.Flags().DurationVar(&t.timeout, "timeout", top.DefaultTimeout, "how long to wait for each server")
	t.format.AddTo(c)
	t.env.Cluster.AddTo(c)
}

// find checks the request, and returns the cluster that args or the flags name.
func (t *topCommand) find(args []string) (*cluster.Cluster, error) {
	t.request.TimeoutMs = t.timeout.Milliseconds()
	if t.request.TimeoutMs == 0 {
		// In the request, 0 would select the default timeout. Use -1 instead, so that Check refuses the value.
		t.request.TimeoutMs = -1
	}
	if err := t.request.Check(); err != nil {
		return nil, err
	}
	return cluster.WholeCluster(t.env, args)
}

func newTopCommand(env *cluster.Environment) *cobra.Command {
	t := &topCommand{env: env, request: top.Request{Op: top.OpReport}}
	var once, watch, token bool
	var interval time.Duration
	c := &cobra.Command{
		Use:   "top [HOST:PORT[,HOST:PORT...]]",
		Short: "Show which clients use the cluster most, and end or slow them",
		Long:  topHelp,
		Example: `  zabkeeper top
  zabkeeper top --sort watches -o json
  zabkeeper top --path /app`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if q := t.request.Query; q.Depth == 0 || q.Limit == 0 || interval <= 0 {
				return fmt.Errorf("--depth, --limit and --interval must be more than 0")
			}
			if len(args) > 0 && cluster.IsPath(args[0]) {
				return fmt.Errorf("to see a subtree, write --path %s", args[0])
			}
			target, err := t.find(args)
			if err != nil {
				return err
			}
			switch {
			case token:
				return t.printToken(c.Context(), target)
			case !once && t.hasScreen():
				if !c.Flags().Changed("limit") {
					t.request.Query.Limit = screenRows
				}
				return t.show(c.Context(), target, interval)
			case watch:
				return t.watch(c.Context(), target, interval)
			}
			answer, err := target.Top(c.Context(), t.request)
			if err != nil {
				return err
			}
			return t.print(answer.Report)
		},
	}
	f, q := c.Flags(), &t.request.Query
	f.StringVar(&q.Sort, "sort", "", strings.Join(top.Columns[:], ", "))
	f.StringVar(&q.Path, "path", "/", "count only the traffic and the subtrees below this znode")
	f.IntVar(&q.Depth, "depth", top.DefaultDepth, "levels of subtrees; the largest ones are shown at any level")
	f.IntVar(&q.Limit, "limit", top.DefaultLimit, "rows of each table")
	f.BoolVar(&once, "once", false, "print the tables once, also on a terminal")
	f.BoolVarP(&watch, "watch", "w", false, "keep running, also without a terminal")
	f.DurationVar(&interval, "interval", 2*time.Second, "time between updates; more if the servers have very many sessions")
	f.BoolVar(&token, "page-token", false, "print a token that opens Top on the web page for an hour")
	c.MarkFlagsMutuallyExclusive("once", "watch")
	c.MarkFlagsMutuallyExclusive("page-token", "watch")
	console.Complete(c, "sort", top.Columns[:]...)
	t.addFlags(c)
	c.AddCommand(newOwnerCommand(env), newEndCommand(env), newSlowCommand(env), newReleaseCommand(env))
	flagcheck.Declare(c,
		flagcheck.AddressAt(0),
		flagcheck.With("page-token").Reads("page-token once timeout output "+flagcheck.ConnectionFlags),
		flagcheck.When("without --watch", printsOnce).Ignores("interval"),
	)
	return c
}

func printsOnce(l *flagcheck.Line) bool {
	return !l.Has("watch") && (l.Has("once") || !l.OnTerminal || l.IsStructured())
}

// screenRows is how many rows of each table the screen asks for without --limit.
const screenRows = 50

// hasScreen reports whether the output is a terminal that can show tables in place.
func (t *topCommand) hasScreen() bool {
	_, terminal := console.Terminal(t.env.Stdout)
	return terminal && t.format == console.Text && os.Getenv("TERM") != "dumb"
}

// show fills the terminal until a key or a signal ends it.
func (t *topCommand) show(ctx context.Context, target *cluster.Cluster, interval time.Duration) error {
	o := topscreen.Options{Colours: bool(console.ColoursFor(t.env.Stdout)), Query: t.request.Query, Interval: interval}
	o.Out, _ = console.Terminal(t.env.Stdout)
	if keyboard, is := console.Terminal(t.env.Stdin); is {
		o.In = keyboard
	}
	o.Ask = func(ctx context.Context, q top.Query) (*top.Report, error) {
		request := t.request
		request.Query = q
		answer, err := target.Top(ctx, request)
		if err != nil {
			return nil, err
		}
		return answer.Report, nil
	}
	return topscreen.Run(ctx, o)
}

// print writes one report. Scripts get every column in full, whereas people get tables that fit their terminal.
func (t *topCommand) print(r *top.Report) error {
	if t.format != console.Text {
		return t.format.Write(t.env.Stdout, r)
	}
	lines := reportLines(r)
	if tty, is := console.Terminal(t.env.Stdout); is {
		columns, _ := fullscreen.Size(tty)
		lines = topscreen.Lines(r, t.request.Query.Sort, columns)
	}
	_, err := fmt.Fprintln(t.env.Stdout, strings.Join(lines, "\n"))
	return err
}

// watch prints reports until a signal ends it. If the first request fails, it returns the error. If a later one fails,
// it prints the error and continues.
func (t *topCommand) watch(ctx context.Context, target *cluster.Cluster, interval time.Duration) error {
	ctx, cancel := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	for first := true; ; first = false {
		answer, err := target.Top(ctx, t.request)
		pause := interval
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && first:
			return err
		case err != nil:
			t.env.SayTime("%v", err)
		default:
			if err := t.print(answer.Report); err != nil {
				return err
			}
			pause = max(pause, time.Duration(answer.Report.PauseMs)*time.Millisecond)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}

// printToken creates a token for the web page. It succeeds even if some servers are down, because that is when the page
// is needed most.
func (t *topCommand) printToken(ctx context.Context, target *cluster.Cluster) error {
	answer, err := target.Top(ctx, top.Request{Op: top.OpToken, TimeoutMs: t.request.TimeoutMs})
	if err != nil {
		return err
	}
	if t.format != console.Text {
		return t.format.Write(t.env.Stdout, map[string]any{"token": answer.Token, "valid_ms": top.TokenTime.Milliseconds(), "servers": answer.Servers})
	}
	var notes strings.Builder
	notes.WriteString("Paste this token into Top on the web page. It is valid for an hour.\n")
	for _, s := range answer.Servers {
		if s.Problem != "" {
			fmt.Fprintf(&notes, "The page of server %d will not accept it: %s\n", s.ID, wording.PrintableLine(s.Problem))
		}
	}
	_, _ = fmt.Fprint(t.env.Stderr, notes.String())
	_, err = fmt.Fprintln(t.env.Stdout, wording.PrintableLine(answer.Token))
	return err
}
