package operate

import (
	"context"
	"fmt"
	"io"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/node/top"
)

const topHelp = `Show the sessions, addresses and subtrees that use the cluster most: requests, writes and
bytes a second over the last five seconds, watches, ephemeral znodes, and the memory that
they hold (STORED). Each table has the leaders of every column, unless --sort names one.
Large numbers are estimates.

Any one server answers for the whole cluster. A server that does not answer is shown as such.
Only operators may ask: run this on a server's machine, or log in as the super user.

On a terminal the tables stay up to date until you press q. Elsewhere, and with -o json,
they are printed once.

Exit status: 0 if a server answers, 1 if it refuses, 3 if none can be reached.`

// topCommand is what top and its subcommands share.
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
	if t.request.TimeoutMs = t.timeout.Milliseconds(); t.request.TimeoutMs == 0 {
		t.request.TimeoutMs = -1 // 0 would be the default
	}
	if err := t.request.Check(); err != nil {
		return nil, err
	}
	return cluster.WholeCluster(t.env, args)
}

func newTopCommand(env *cluster.Environment) *cobra.Command {
	t := &topCommand{env: env, request: top.Request{Op: top.OpReport}}
	var once, watch bool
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
			at, err := t.find(args)
			if err != nil {
				return err
			}
			_, screen := console.Terminal(env.Stdout)
			if screen = screen && t.format == console.Text; watch || screen && !once {
				return t.watch(c.Context(), at, interval, screen)
			}
			a, err := at.Top(c.Context(), t.request)
			if err != nil {
				return err
			}
			return t.print(a.Report)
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
	c.MarkFlagsMutuallyExclusive("once", "watch")
	console.Complete(c, "sort", top.Columns[:]...)
	t.addFlags(c)
	c.AddCommand(newOwnerCommand(env), newEndCommand(env), newSlowCommand(env), newReleaseCommand(env))
	return c
}

func (t *topCommand) print(r *top.Report) error {
	if t.format != console.Text {
		return t.format.Write(t.env.Stdout, r)
	}
	_, err := fmt.Fprintln(t.env.Stdout, strings.Join(reportLines(r, t.request.Query.Limit+1), "\n"))
	return err
}

// watch shows reports until a signal or a key ends it. After the first, it outlasts every failure.
func (t *topCommand) watch(ctx context.Context, at *cluster.Cluster, interval time.Duration, screen bool) error {
	ctx, cancel := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	if screen {
		defer endByKey(t.env.Stdin, cancel)()
	}
	for first := true; ; first = false {
		a, err := at.Top(ctx, t.request)
		pause := interval
		if err == nil {
			pause = max(pause, time.Duration(a.Report.PauseMs)*time.Millisecond)
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && first:
			return err
		case screen:
			err = t.paint(a, err)
		case err != nil:
			t.env.SayTime("%v", err)
			err = nil
		default:
			err = t.print(a.Report)
		}
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}

// paint fills the terminal with as many rows as fit, or with the reason why there is no report.
func (t *topCommand) paint(a *top.Answer, failure error) error {
	tty, _ := console.Terminal(t.env.Stdout)
	width, height, err := term.GetSize(int(tty.Fd()))
	if err != nil || width <= 0 || height <= 0 {
		width, height = 200, 200
	}
	lines := []string{fmt.Sprint(failure)}
	for rows := t.request.Query.Limit + 1; failure == nil; rows-- {
		if lines = reportLines(a.Report, rows); len(lines) < height || rows == 1 {
			break
		}
	}
	for i, line := range lines {
		if runes := []rune(line); len(runes) > width && failure == nil {
			lines[i] = string(runes[:width-1]) + "…"
		}
	}
	_, err = io.WriteString(t.env.Stdout, "\x1b[H\x1b[J"+strings.Join(lines, "\r\n")+"\r\n"+time.Now().Format(time.TimeOnly)+"  Press q to quit. ")
	return err
}
