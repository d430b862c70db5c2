package backups

import (
	"context"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/backup/copies"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/migration"
	"github.com/zabkeeper/zabkeeper/server"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// checkDataFlags checks the command line with regard to --data. With --data, it refuses the arguments and flags that
// conflict with it. Without --data, it refuses the flags that need it. These checks keep a mistake from restoring into
// a running cluster.
func (r *restorer) checkDataFlags(given func(name string) bool, args []string) error {
	switch {
	case !given("data") && (given("config") || given("zoocfg") || given("id")):
		return errors.New("--config, --zoocfg and --id describe the server of a data directory; name that with --data")
	case !given("data"):
		return nil
	case len(args) > 1 || given("server") || given("cluster"):
		return errors.New("--data fills a directory without a running server, so it cannot be combined with the name of a cluster")
	case given("path") || r.replace:
		return errors.New("--data fills an empty directory with the whole tree, so it cannot be combined with --path or --replace")
	}
	return nil
}

// restoreDirectory fills a data directory with the state to restore.
func (r *restorer) restoreDirectory(ctx context.Context) error {
	if err := backup.CheckHasNoBackups(r.server.Data); err != nil {
		return err
	}
	plan, err := server.PlanRestore(r.server)
	if err != nil {
		return err
	}
	for _, warning := range plan.Warnings {
		r.Report("warning: " + warning.String())
	}
	r.lastEpoch = max(r.lastEpoch, r.SavedEpoch(plan.Config.Data))
	if r.DryRun {
		return r.describeDirectory(ctx, plan)
	}
	var state backup.Loaded
	var copied migration.Progress
	err = plan.Restore(func(dial func(context.Context) (*client.Client, error)) (err error) {
		if state, err = r.loadFor(ctx, plan.Config); err != nil {
			return err
		}
		copier := migration.NewCopier(ctx, dial)
		defer copier.Close()
		err = copier.Restore(r.restoration(state, copier))
		copied = copier.Progress()
		return err
	})
	if vfs.IsDiskFull(err) {
		if state.State == nil { // the disk was full before the source was read
			state, _ = r.load(ctx)
		}
		return backup.ExplainRestoreSpace(err, plan.Config, state)
	}
	if err != nil {
		return err
	}
	r.Report(fmt.Sprintf("the restored data ends with %s, and has no later write; its servers serve clients once all voters run",
		describeEnd(&state)))
	copies.WarnOfLaterWrites(ctx, &r.Restore, plan.Config.Data, &state)
	r.Report("if the other servers still serve clients, leave them alone; if any other copy may have later writes, start no server yet, and see " +
		remedy.Procedure)
	return r.printRestored(state, copied)
}

// loadFor reads the source, and checks that this machine and the server can hold its tree.
func (r *restorer) loadFor(ctx context.Context, c *config.Config) (backup.Loaded, error) {
	state, err := r.load(ctx)
	if err != nil {
		return state, err
	}
	return state, r.CheckServer(state, c.TreeBytesMax)
}

func (r *restorer) describeDirectory(ctx context.Context, plan *server.Plan) error {
	state, err := r.loadFor(ctx, plan.Config)
	if err != nil {
		return err
	}
	copies.WarnOfLaterWrites(ctx, &r.Restore, plan.Config.Data, &state)
	text := fmt.Sprintf("would fill %s with the state as of %s, which has %s", plan.Config.Data, backup.FormatTime(state.At),
		wording.Plural(state.Tree.NodeCount(), "node"))
	return console.PrintResult(r.env.Stdout, r.output, text, map[string]any{
		"dry_run": true,
		"as_of":   backup.FormatTime(state.At),
		"nodes":   state.Tree.NodeCount(),
		"zxid":    state.Zxid.String(),
		"wait_ms": r.announceWait(state).Milliseconds(),
	})
}
