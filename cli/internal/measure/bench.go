package measure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/interrupt"
	"github.com/zabkeeper/zabkeeper/client/load"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/system/gctune"
)

func newBenchCommand(env *cluster.Environment) *cobra.Command {
	var o load.Options
	var workload string
	var format console.Format
	cmd := &cobra.Command{
		Use:         "bench [HOST:PORT[,HOST:PORT...][/PARENT]]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Measure servers under load",
		Long: `Put load on zabkeeper or ZooKeeper servers, and report operations per second,
latencies and, with --pids, the resources that the servers used. Workloads:

  set, create   write; each connection has its own znodes
  get           read random znodes
  list          list the children of a znode that has --nodes of them
  mixed         get and set; --reads is the share of get
  latency       set on one connection, one request at a time
  watch         time from a change until the last of --connections watchers has its event
  sessions      open --connections sessions and keep them alive
  failover      write while you stop servers: reports the longest gap, and whether
                every server has every acknowledged write
  fill          create --nodes znodes and keep them, to measure servers with many
                znodes; the result names their parent

Each connection keeps --in-flight requests under way. With --rate, requests start at
a fixed rate instead, and latency counts from the scheduled start, even if a server
stalls.

All znodes are created below a new znode PARENT/bench-N, which is deleted at the end,
except after fill.

Exit status: 1 if servers refused or lost something, 3 if none could be reached.`,
		Example: `  zabkeeper bench 10.0.0.1:2181,10.0.0.2:2181,10.0.0.3:2181
  zabkeeper bench --workload mixed --reads 0.9 --connections 200 localhost:2181
  zabkeeper bench --workload set --rate 5000 --duration 30s -o json localhost:2181`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := env.Cluster.Find(cluster.Address(args))
			if err != nil {
				return err
			}
			o.Servers, o.Parent = c.Addresses(), c.Chroot
			o.Dial = c.Dialer
			o.Auth = c.Auth()
			o.Workload = load.Workload(workload)
			return runBench(cmd.Context(), env, o, format)
		},
	}
	f := cmd.Flags()
	f.StringVarP(&workload, "workload", "w", string(load.Set), "one of the workloads above")
	console.Complete(cmd, "workload", load.Workloads...)
	f.IntVarP(&o.Connections, "connections", "c", 0, "connections, watchers, sessions or writers "+
		"(default 50; create 200; watch, sessions 1000; fill 20; failover 10; fewer if the servers accept fewer)")
	f.IntVarP(&o.InFlight, "in-flight", "i", 0, "requests under way on each connection (default 10)")
	f.IntVarP(&o.Rate, "rate", "r", 0, "requests per second over all connections (default: as many as possible)")
	f.IntVarP(&o.Nodes, "nodes", "n", 0, "znodes to use, or children to list (default 1000; list 100)")
	f.IntVar(&o.ValueBytes, "value", 100, "size of a value in bytes")
	console.AcceptSize(f.Lookup("value"))
	f.BoolVar(&o.EqualValues, "equal-values", false, "write the same value each time, which compresses well, instead of random ones")
	f.Float64Var(&o.Reads, "reads", 0.9, "mixed: the share of reads")
	f.DurationVarP(&o.Duration, "duration", "d", 5*time.Second, "how long to measure")
	f.DurationVar(&o.Warmup, "warmup", time.Second, "how long to put load on the servers before measuring")
	f.DurationVar(&o.SessionTimeout, "session-timeout", 30*time.Second, "session timeout to request")
	f.DurationVar(&o.RequestTimeout, "request-timeout", 0, "how long to wait for the last answers, "+
		"and in failover for each answer (default 30s; failover 2s)")
	f.IntSliceVar(&o.PIDs, "pids", nil,
		"process IDs of the servers on this machine, to measure their CPU, memory and disk use (Linux)")
	f.DurationVar(&o.Timeline, "timeline", 0, "with -o json: also count answers in intervals of this length, such as 10ms")
	format.AddTo(cmd)
	env.Cluster.AddTo(cmd)
	flagcheck.Declare(cmd,
		flagcheck.AddressAt(0),
		onWorkloads("set create get list latency watch sessions failover fill").Ignores("reads"),
		onWorkloads("create watch sessions failover").Ignores("nodes"),
		onWorkloads("list sessions").Ignores("value equal-values"),
		onWorkloads("sessions failover fill").Ignores("warmup"),
		onWorkloads("fill").Ignores("duration"),
		flagcheck.When("without -o json", func(l *flagcheck.Line) bool { return !l.IsStructured() }).Ignores("timeline"),
	)
	return cmd
}

// onWorkloads begins a flagcheck rule that applies when bench runs one of these workloads.
func onWorkloads(names string) flagcheck.Rule {
	return flagcheck.When("on this workload", func(l *flagcheck.Line) bool {
		return slices.Contains(strings.Fields(names), l.ValueOrDefault("workload"))
	})
}

func runBench(ctx context.Context, env *cluster.Environment, o load.Options, format console.Format) error {
	ctx, stop := interrupt.NotifyContext(ctx)
	defer stop()
	gctune.Relax()
	done := func() {}
	if line := console.NewProgressLine(env.Stderr); line != nil {
		o.Progress, done = func(progress load.Progress) { line.Show(benchProgress(progress)) }, line.Clear
	}
	res, err := load.Run(ctx, o)
	done()
	switch {
	case errors.Is(err, load.ErrOptions):
		return errors.New(strings.TrimPrefix(err.Error(), load.ErrOptions.Error()+": "))
	case ctx.Err() != nil:
		return console.Exit(console.StatusFailed, err)
	case errors.Is(err, load.ErrNoServer):
		return console.Exit(console.StatusNoServers, fmt.Errorf("cannot reach %s: %s", strings.Join(o.Servers, ", "), cluster.Reason(err)))
	case err != nil:
		return console.Exit(console.StatusFailed, err)
	}
	if usual := o.WithDefaults().Connections; res.Connections < usual {
		_, _ = fmt.Fprintf(env.Stderr, "used %s instead of %d, because the servers accept no more from one host "+
			"(max_client_connections, maxClientCnxns)\n", wording.Plural(res.Connections, "connection"), usual)
	}
	if format != console.Text {
		err = format.Write(env.Stdout, res)
	} else {
		_, err = fmt.Fprint(env.Stdout, benchText(res))
	}
	if err == nil && len(res.Errors) > 0 {
		return console.Exit(console.StatusFailed, fmt.Errorf("some operations failed: %s", benchErrors(res)))
	}
	return err
}
