package backups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/interrupt"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/internal/system/gctune"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/migration"
	"github.com/zabkeeper/zabkeeper/server"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// restorer is the command 'backup restore'. It connects a backup.Restore with the migration.Copier that writes the tree.
type restorer struct {
	backup.Restore
	env               *cluster.Environment
	target            *cluster.Cluster // nil with --data
	server            server.Flags     // the flags of the server whose directory --data names
	at, path          string
	salvage           bool
	sessions, replace bool
	output            console.Format
	above             int64
	wait              time.Duration

	commandFor func(source string) string // returns the user's command line with another source

	lastEpoch zxid.Epoch // see migration.Restoration
}

func newBackupRestoreCommand(env *cluster.Environment) *cobra.Command {
	r := restorer{env: env}
	c := &cobra.Command{
		Use:         "restore BACKUP [HOST:PORT[,HOST:PORT...]]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Make a backup the content of a cluster",
		Long: `Make the content of a backup that of a cluster, znodes with all their numbers. The
cluster has to be empty, or --replace deletes what it has.

BACKUP may also be a folder of backups, of which the newest is restored, or the data
directory of a server, or a copy of one. With --at, the cluster gets the state as of that
time, or the state after the transaction with that zxid. This needs continuous backups,
or a data directory whose log goes back that far.
If the folder has backups of this cluster, the command refuses to choose one of another
cluster. Times in the names of backups and in messages are in UTC.

Clients are not served while this runs. Their sessions end, and their ephemeral znodes
with them. The cluster goes on with much higher zxids, so fencing tokens only rise. After
an earlier restore whose data is gone, name the highest zxid of its clients with --above.

With --data, no server runs. The command fills the empty data directory of one server of a
new cluster, which --config, --zoocfg or --id names. This is not for one lost disk: a server
without data copies that of the others. The new cluster lacks all writes after its source, so
first find the newest copy, as docs/operate/disaster-recovery.md explains.
No server starts from a directory whose restore has not finished; run the command again.
If the server's settings are complete only with 'serve --tls-dir', give --id without --config.

Without --at, the command refuses a continuous backup that is following this cluster, and the
directory of one of its running servers, because their newest state is the present.

With --path, only that subtree becomes what it was, while the cluster serves: znodes are
created, set and deleted, and watches fire. Sessions and ephemeral znodes stay. Unlike 'undo',
it does not ask, and overwrites what clients write meanwhile. See first what it would do with
--dry-run. --path / needs --replace.

With --salvage, BACKUP is a damaged data directory. The command restores everything before
the damage, and says what is lost. It does not change the directory.`,
		Example: `  zabkeeper backup restore /backups/2026-01-31T04-00-00Z localhost:2181
  zabkeeper backup restore --replace --at '2026-01-31 12:34:56Z' /backups localhost:2181
  zabkeeper backup restore --data /var/lib/zabkeeper --config /etc/zabkeeper/server.toml /backups
  zabkeeper backup restore --path /app --at '2026-01-31 12:34:56Z' --dry-run /var/lib/zabkeeper`,
		Args: argumentsCheck(backupArgument, serversArgument),
		RunE: func(c *cobra.Command, args []string) error {
			r.server.IDSet = c.Flags().Changed("id")
			r.commandFor = func(source string) string { return restoreCommand(c.Flags(), source, args[1:]) }
			return r.run(c.Context(), c.Flags().Changed, args)
		},
	}
	r.output.AddTo(c)
	f := c.Flags()
	f.StringVar(&r.at, "at", "", atUsage)
	f.StringVar(&r.path, "path", "", "restore only this subtree, while the cluster serves")
	f.BoolVar(&r.DryRun, "dry-run", false, "print what would be done, but do nothing")
	f.BoolVar(&r.salvage, "salvage", false, "restore what a damaged data directory has before the damage")
	f.BoolVar(&r.sessions, "sessions", false, "keep the backup's sessions and ephemeral znodes; only safe if clients have done nothing since")
	f.BoolVar(&r.replace, "replace", false, "delete what the cluster has")
	f.Int64Var(&r.above, "above", 0, "go on above this `zxid`, which a client has seen")
	f.DurationVar(&r.wait, "wait", 0, "keep clients out at most this long (default: the longest timeout of the sessions with ephemeral znodes)")
	f.StringVar(&r.server.Data, "data", "", "fill this empty data `directory`, instead of a running cluster")
	f.StringVar(&r.server.Settings, "config", "", "with --data: the server's settings in TOML")
	f.StringVar(&r.server.ZooCfg, "zoocfg", "", "with --data: the server's zoo.cfg")
	f.Uint32Var(&r.server.ID, "id", 0, "with --data: the server's number (default: from its settings, as in 'serve')")
	addCertificateDirectory(c, env)
	env.Cluster.AddTo(c)
	flagcheck.Declare(c,
		flagcheck.AddressAt(1),
		flagcheck.When("with --path", restoresBelowRoot).Ignores("replace"),
		flagcheck.With("data").Reads("data config zoocfg id at dry-run salvage sessions above wait output path replace server cluster"),
		flagcheck.When("with --ca, --cert or their variables", namesCertificates).Ignores("tls-dir"),
	)
	return c
}

func (r *restorer) run(ctx context.Context, given func(flag string) bool, args []string) (err error) {
	spareMemory()
	if err := r.checkDataFlags(given, args); err != nil {
		return err
	}
	if !given("data") {
		if r.target, err = cluster.WholeCluster(r.env, args[1:]); err != nil {
			return err
		}
	}
	if err := r.checkFlags(given); err != nil {
		return err
	}
	if !given("wait") {
		r.wait = migration.FullWait
	}
	r.Until, r.UpTo, err = parseTimeOrZxid(r.at, time.Now())
	if err != nil {
		return console.Exit(console.StatusUsage, fmt.Errorf("--at: %w", err))
	}
	r.Source, r.Report = args[0], backupPrinter(r.env)
	if r.salvage {
		r.Salvaged = r.printLoss
	}
	if r.path == "" {
		r.lastEpoch = r.SourceEpoch()
	}
	if given("data") {
		return console.Failed(r.restoreDirectory(ctx))
	}
	state, err := r.load(ctx)
	if err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	if r.path != "" {
		return console.Failed(WithinMemory(func() error { return r.restoreSubtree(ctx, state) }))
	}
	return console.Failed(r.restoreTree(ctx, state))
}

func restoresBelowRoot(l *flagcheck.Line) bool { return l.Has("path") && l.Value("path") != "/" }

func namesCertificates(l *flagcheck.Line) bool {
	return l.Has("ca", "cert") || os.Getenv("ZABKEEPER_CA") != "" || os.Getenv("ZABKEEPER_CERT") != ""
}

// checkFlags refuses invalid flags and combinations.
func (r *restorer) checkFlags(given func(name string) bool) error {
	switch {
	case r.wait < 0 || r.above < 0:
		return errors.New("--wait and --above cannot be negative")
	case r.salvage && (given("at") || r.sessions):
		return errors.New("--salvage restores an earlier state than clients have seen, up to the damage; it cannot be combined with --at or --sessions")
	case !given("path"):
		return nil
	case wire.CheckPath(r.path) != wire.OK:
		return fmt.Errorf("--path %q is not the path of a znode, such as /app", r.path)
	case r.path == "/" && !r.replace && !r.DryRun:
		return errors.New("--path / would undo the whole tree; is a variable not set? If you mean it, add --replace")
	case zpath.Within(r.path, "/zookeeper"):
		return fmt.Errorf("--path %s belongs to the servers, and cannot be restored; set quotas with setquota, and members with 'zabkeeper node'", r.path)
	case r.sessions || given("above") || given("wait"):
		return errors.New("--sessions, --above and --wait are for whole clusters, and cannot be combined with --path")
	}
	return nil
}

// load returns the state to restore.
func (r *restorer) load(ctx context.Context) (backup.Loaded, error) {
	state, err := r.Read(ctx)
	return state, r.offerHistories(err)
}

func (r *restorer) printLoss(loss *backup.Loss) error {
	return console.PrintResult(r.env.Stdout, r.output, loss.String(), map[string]any{"loss": loss.String()})
}

func targetOf(c *cluster.Cluster) backup.Target {
	return backup.Target{Cluster: c, Servers: c.Addresses(), Asker: c.Asker(), Dial: cluster.DialOperator(c)}
}

const restoreInterrupted = "interrupted; the cluster is closed to clients until a restore has finished\n" +
	"run the same command again; if all old holders of locks have stopped, --wait 0s skips the wait"

// restoreTree replaces the cluster's tree.
func (r *restorer) restoreTree(ctx context.Context, state backup.Loaded) error {
	if err := r.CheckCluster(ctx, state, targetOf(r.target)); err != nil {
		return err
	}
	copier := migration.NewCopier(ctx, cluster.DialOperator(r.target))
	copier.Replace = r.replace
	defer copier.Close()
	status, err := copier.CheckEmpty()
	if err == nil && !r.DryRun {
		release := interrupt.Announce(r.env.Stderr, restoreInterrupted)
		err = copier.Restore(r.restoration(state, copier))
		release()
	}
	if errors.Is(err, migration.ErrInUse) {
		return fmt.Errorf("the cluster is not empty, so nothing was restored; the source ends with %s. "+
			"To undo a mistake in one subtree, name a backup or a time (--at) from before the mistake, and try --path with --dry-run, "+
			"because it also deletes later znodes. Only if you want to lose everything that the cluster has, make a backup of it, "+
			"and add --replace. See %s", describeEnd(&state), remedy.WhatToDo)
	}
	if err != nil {
		return err
	}
	if r.DryRun {
		text := fmt.Sprintf("would end the cluster's sessions, and replace its %s by the state as of %s, which has %d",
			wording.Plural(int(status.Nodes), "node"), backup.FormatTime(state.At), state.Tree.NodeCount())
		return console.PrintResult(r.env.Stdout, r.output, text, map[string]any{
			"dry_run":        true,
			"as_of":          backup.FormatTime(state.At),
			"nodes":          state.Tree.NodeCount(),
			"replaced_nodes": status.Nodes,
			"wait_ms":        r.announceWait(state).Milliseconds(),
		})
	}
	return r.printRestored(state, copier.Progress())
}

// restoration describes the restore of a whole tree through this copier.
func (r *restorer) restoration(state backup.Loaded, copier *migration.Copier) *migration.Restoration {
	restoration := &migration.Restoration{
		Zxid:      int64(state.Zxid),
		At:        state.At,
		Source:    state.TreeHistory(),
		Above:     max(r.above, int64(state.Highest)),
		LastEpoch: r.lastEpoch,
		Lease:     r.lease(state),
		Wait:      r.wait,
		Say:       r.Report,
	}
	restoration.Fill = func(into zookeeper.Receiver) error {
		defer console.ShowProgress(r.env.Stderr, func() string { return console.Copied(copier.Progress().Counts()) })()
		return backup.Fill(state.Tree, r.sessions, into)
	}
	return restoration
}

// lease returns the value of migration.Restoration.Lease.
func (r *restorer) lease(state backup.Loaded) time.Duration {
	if r.sessions {
		return 0
	}
	return time.Duration(state.Tree.LongestLease()) * time.Millisecond
}

// announceWait says in a dry run how long clients would stay out, and returns the least of that. A cluster tells the timeouts of
// its own sessions only when a restore begins.
func (r *restorer) announceWait(state backup.Loaded) time.Duration {
	wait := min(r.lease(state), r.wait)
	text := fmt.Sprintf("clients would wait %s for the source's sessions that may hold locks", wait)
	if r.target != nil && wait < r.wait {
		text += ", or longer if such a session of the cluster has a longer timeout"
	}
	r.Report(text + "; --wait limits that")
	return wait
}

func (r *restorer) printRestored(state backup.Loaded, copied migration.Progress) error {
	if r.sessions {
		r.Report(fmt.Sprintf("warning: clients that keep their sessions do not learn what was undone; restart those that have read or written since %s",
			backup.FormatTime(state.At)))
	}
	nodes, sessions := copied.Counts()
	return console.PrintResult(r.env.Stdout, r.output, console.Copied(nodes, sessions)+", as of "+backup.FormatTime(state.At), map[string]any{
		"dry_run":  false,
		"as_of":    backup.FormatTime(state.At),
		"nodes":    nodes,
		"sessions": sessions,
	})
}

// spareMemory tunes the garbage collector, so that this process stays close to the size of its tree, and below its
// memory limit.
func spareMemory() {
	gctune.Tighten()
	gctune.Limit(resources.Memory().Bytes)
}

// WithinMemory does the work of a command that holds a copy of the tree, perhaps beside a server. If memory runs short, it
// returns while the work goes on, and the process must exit.
func WithinMemory(work func() error) error {
	spareMemory()
	_, err := backup.ReadUntilShort(resources.Shortage(), func() (struct{}, error) { return struct{}{}, work() })
	return err
}

// describeEnd says where a state ends.
func describeEnd(state *backup.Loaded) string {
	return fmt.Sprintf("transaction %s of %s", state.Zxid, backup.FormatTime(state.At))
}
