package migrate

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/interrupt"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/migration"
	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
)

func newFollowCommand(env *cluster.Environment) *cobra.Command {
	var quorum quorumFlags
	var forward forwardFlags
	var hide, feed bool
	c := &cobra.Command{
		Use:         "follow OLD:PORT[,OLD:PORT...] [HOST:PORT[,HOST:PORT...]]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Copy a live ZooKeeper ensemble, and keep the copy up to date",
		Long: `Copy a ZooKeeper ensemble to an empty zabkeeper cluster, and keep the copy up to date
until this command ends or the copy takes over. The next run continues where the last one
stopped. Clients can read the copy, but not write to it. This command joins the ensemble as
an observer, which does not change its configuration.

It cannot follow a zabkeeper cluster. For a copy of one, use 'zabkeeper export' or
'zabkeeper backup create'.

'zabkeeper migrate' makes the copy take over. To prepare for that, use --hide: the new
servers pass their clients on to the ensemble, so applications can already use them.

With --json, this command copies nothing. It prints every change from now on, one per
line, with its path, data, version, time and session.`,
		Example: "  zabkeeper follow zk1:2181,zk2:2181,zk3:2181 localhost:2181\n" +
			"  zabkeeper follow --json zk1:2181 | jq -r .path",
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			to, err := cluster.WholeCluster(env, args[1:])
			if err != nil {
				return err
			}
			ctx, cancel := untilInterrupted(c.Context())
			defer cancel()
			var old *cluster.Cluster
			switch {
			case quorum.leaders != "": // the ensemble's client ports are not needed
			case feed: // with --json there is only one cluster, so the TLS flags are meant for it
				old, err = to.Old(ctx, args[0])
			default:
				old, err = findOld(ctx, env, args[0], to)
			}
			if err != nil {
				return err
			}
			observer, err := quorum.ensemble(ctx, old)
			if err != nil {
				return err
			}
			reportDisconnect := func(err error) {
				_, _ = fmt.Fprintf(env.Stderr, "disconnected from the ensemble, retrying: %v\n", err)
			}
			if feed {
				if err := migration.NewFeed(env.Stdout).Follow(ctx, observer, reportDisconnect); !errors.Is(err, context.Canceled) {
					return console.Exit(console.StatusFailed, err)
				}
				return nil
			}
			copier := migration.NewCopier(ctx, cluster.DialOperator(to))
			copier.Readable = !hide
			if hide && old == nil { // with --leaders
				if old, err = env.Cluster.Find(args[0]); err != nil {
					return err
				}
			}
			if hide {
				copier.Forward = forward.entries(env, to, old.Addresses())
			}
			defer copier.Close()
			endProgress := console.ShowProgress(env.Stderr, func() string { return copyProgress(observer, copier) })
			err = copier.Follow(observer, reportDisconnect)
			endProgress()
			_, _ = fmt.Fprintln(env.Stderr, copyProgress(observer, copier))
			switch {
			case errors.Is(err, context.Canceled):
				return nil
			case errors.Is(err, migration.ErrTookOver):
				_, _ = fmt.Fprintln(env.Stderr, err)
				return nil
			}
			return console.Exit(console.StatusFailed, err)
		},
	}
	quorum.addTo(c)
	forward.addTo(c)
	c.Flags().StringVar(&quorum.leaders, "leaders", "",
		"HOST:PORT,... where the ensemble's servers accept followers or observers (default: ask the ensemble)")
	c.Flags().BoolVar(&hide, "hide", false, "pass the new servers' clients on to the ensemble until the copy takes over")
	c.Flags().BoolVar(&feed, "json", false, "print the ensemble's changes instead of copying")
	flagcheck.Declare(c,
		flagcheck.AddressAt(1),
		flagcheck.With("json").Ignores("hide allow-plaintext server"),
		flagcheck.Without("hide").Ignores("allow-plaintext"),
		flagcheck.When("with --json and --leaders", func(l *flagcheck.Line) bool { return l.Has("json") && l.Has("leaders") }).
			Ignores(flagcheck.ConnectionFlags),
	)
	return c
}

// copyProgress describes how far the copy has come.
func copyProgress(observer *learner.Learner, c *migration.Copier) string {
	p := c.Progress()
	if p.Zxid == 0 {
		return "copying: " + console.Copied(p.Counts())
	}
	return fmt.Sprintf("the copy is at transaction 0x%x, the ensemble at 0x%x", p.Zxid, max(p.Zxid, observer.Proposed()))
}

func newMigrateCommand(env *cluster.Environment) *cobra.Command {
	var quorum quorumFlags
	var forward forwardFlags
	var finish string
	var dryRun, stopped bool
	c := &cobra.Command{
		Use:         "migrate OLD:PORT[,OLD:PORT...] [HOST:PORT[,HOST:PORT...]]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Move the clients of a live ZooKeeper ensemble to a new cluster",
		Long: `Copy a ZooKeeper ensemble to an empty zabkeeper cluster while clients write. When the
copy is up to date, end the ensemble and let the new cluster take over. Znodes keep their
zxids, versions and times. Clients keep their sessions, ephemeral znodes and locks, if
their connect string also contains the new servers.

The ensemble needs reconfigEnabled=true. Check that with --dry-run. Until the ensemble
ends, you can stop this command, and the ensemble continues as before.

If the ensemble has ended but the new cluster has not taken over, --finish reads the last
transactions from the data directory of an old server. Stop all old servers first. Then try
each directory with --dry-run, and use the one with the highest transaction, because
later writes are lost. --finish refuses a directory that does not prove the ensemble's end.
After only 'zabkeeper follow', there is no such proof: confirm with --ensemble-stopped.`,
		Example: "  zabkeeper migrate --dry-run zk1:2181,zk2:2181,zk3:2181 new1:2181,new2:2181,new3:2181",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			ctx, cancel := untilInterrupted(c.Context())
			defer cancel()
			if finish != "" {
				return finishMigration(ctx, env, finish, args, dryRun, stopped)
			}
			to, err := cluster.WholeCluster(env, args[1:])
			if err != nil {
				return err
			}
			old, err := findOld(ctx, env, args[0], to)
			if err != nil {
				return err
			}
			if err := checkMigration(ctx, env, old, to); err != nil {
				return err
			}
			warnOfCurator(ctx, to, env.Stderr, curatorAfterMigrate)
			observer, err := quorum.ensemble(ctx, old)
			if err != nil {
				return err
			}
			if dryRun {
				return dryRunMigration(ctx, env, observer, to)
			}
			copier := migration.NewCopier(context.WithoutCancel(ctx), cluster.DialOperator(to))
			defer copier.Close()
			copier.Forward = forward.entries(env, to, old.Addresses())
			context.AfterFunc(ctx, cancel) // the second interrupt kills this process
			env.SayTime("copying; clients stay on the old ensemble")
			move := migration.Move{From: observer, To: copier, Addresses: to.Addresses(), Log: env.SayTime}
			move.Show = func(c *migration.Copier) (done func()) {
				return console.ShowProgress(env.Stderr, func() string { return copyProgress(observer, c) })
			}
			last, paused, err := move.Run(ctx)
			if err != nil {
				return console.Exit(console.StatusFailed, err)
			}
			env.SayTime("the new cluster has taken over at transaction 0x%x; clients were without a server for %v",
				last, paused.Round(time.Millisecond))
			return nil
		},
	}
	quorum.addTo(c)
	forward.addTo(c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "check everything, read a complete copy, and change nothing")
	c.Flags().StringVar(&finish, "finish", "",
		"after the ensemble has ended, complete the switch from this data directory of an old server")
	c.Flags().BoolVar(&stopped, "ensemble-stopped", false,
		"with --finish: confirm that all old servers are stopped for good, and that none has a later transaction")
	flagcheck.Declare(c,
		flagcheck.Address(func(l *flagcheck.Line) bool { return l.HasAddress(1) || l.Has("finish") && l.HasAddress(len(l.Args)-1) }),
		flagcheck.With("finish").Reads("finish dry-run ensemble-stopped "+flagcheck.ConnectionFlags),
		flagcheck.Without("finish").Ignores("ensemble-stopped"),
	)
	return c
}

// untilInterrupted returns a context that ends if a person interrupts the command or closes its terminal. Neither such
// a signal nor a broken pipe may kill the command, because it still has to leave both clusters in a consistent state.
func untilInterrupted(ctx context.Context) (context.Context, context.CancelFunc) {
	signal.Ignore(syscall.SIGPIPE)
	return interrupt.NotifyContext(ctx)
}

// checkMigration prints the state of both clusters, and fails if they are not ready for a migration.
func checkMigration(ctx context.Context, env *cluster.Environment, from, to *cluster.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.ConnectTime)
	defer cancel()
	oldClient, err := from.Dial(ctx, client.Options{})
	if err != nil {
		return console.Exit(console.StatusNoServers, fmt.Errorf("the old ensemble: %w", err))
	}
	defer remote.Close(oldClient)
	if err := migration.CheckChanges(ctx, oldClient); err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	copier := migration.NewCopier(ctx, cluster.DialOperator(to))
	defer copier.Close()
	status, err := copier.CheckEmpty()
	if err != nil {
		return console.Exit(console.StatusFailed, fmt.Errorf("the new cluster: %w", err))
	}
	_, _ = fmt.Fprintf(env.Stderr, "the old ensemble allows changes of its members; %s\n", migration.Describe(status))
	return nil
}

// dryRunMigration reads a complete copy of the ensemble, and prints what the migration would do.
func dryRunMigration(ctx context.Context, env *cluster.Environment, observer *learner.Learner, to *cluster.Cluster) error {
	var rehearsal migration.Rehearsal
	began := time.Now()
	endProgress := console.ShowProgress(env.Stderr, func() string { return "reading: " + console.Copied(rehearsal.Progress().Counts()) })
	err := rehearsal.Run(ctx, observer)
	endProgress()
	if err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	_, _ = fmt.Fprintf(env.Stderr, "the leader sent a complete copy, of %s, in %v", console.Copied(rehearsal.Progress().Counts()),
		time.Since(began).Round(time.Millisecond))
	if rehearsal.ShortestTimeout > 0 {
		_, _ = fmt.Fprintf(env.Stderr, "; the shortest session timeout is %v", rehearsal.ShortestTimeout)
	}
	for _, w := range rehearsal.Warnings {
		_, _ = fmt.Fprintf(env.Stderr, "\nwarning: %v; the switch will fail if the leader crashes at that moment", w)
	}
	_, _ = fmt.Fprintln(env.Stderr)
	warnings := migration.AskLimits(ctx, to.Asker(), to.Addresses()).Warnings(rehearsal.Demands())
	printWarnings(env.Stderr, warnings)
	_, _ = fmt.Fprintf(env.Stderr, "%s migrate will copy everything, give clients %v to notice the new servers, and then "+
		"switch in less than a second\n", dryRunVerdict(warnings), learner.ReadingTime)
	return nil
}

func finishMigration(ctx context.Context, env *cluster.Environment, data string, args []string, dryRun, stopped bool) error {
	// The new cluster is the last argument, so the user can repeat the arguments of the interrupted command.
	to, err := cluster.WholeCluster(env, args[len(args)-1:])
	if err != nil {
		return err
	}
	dir, err := zkfiles.Find(data, "")
	if err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	copier := migration.NewCopier(ctx, cluster.DialOperator(to))
	defer copier.Close()
	copier.Warn = func(text string) { _, _ = fmt.Fprintln(env.Stderr, "warning:", text) }
	finish, result := copier.Finish, "the new cluster has taken over"
	if dryRun {
		finish, result = copier.RehearseFinish, "with this directory, the new cluster would take over"
	}
	found, err := finish(dir, stopped)
	if err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	_, _ = fmt.Fprintf(env.Stderr, "%s at transaction 0x%x\n", result, found.Zxid)
	return nil
}

// findBoth returns the two clusters of diff or import. The TLS flags may be meant for only one of them, so if just one
// cluster has no TLS, findBoth uses plaintext for that one.
func findBoth(ctx context.Context, env *cluster.Environment, addresses []string, hasSourceLogin bool) (a, b *cluster.Cluster, err error) {
	if a, err = env.Cluster.Find(addresses[0]); err != nil {
		return nil, nil, err
	}
	if b, err = env.Cluster.Find(addresses[1]); err != nil {
		return nil, nil, err
	}
	switch plainA, plainB := a.WithoutTLS(ctx), b.WithoutTLS(ctx); {
	case plainA != nil && plainB == nil && hasSourceLogin:
		_, _ = fmt.Fprintf(env.Stderr, "%s has no TLS; connecting to it without encryption, also for the login of --source-auth\n", a)
		a = plainA
	case plainA != nil && plainB == nil:
		reportPlain(env, a)
		a = plainA
	case plainB != nil && plainA == nil:
		reportPlain(env, b)
		b = plainB
	}
	return a, b, nil
}
