package migrate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/migration"
)

// importZooKeeper copies a data directory of ZooKeeper to an empty cluster, which then takes over.
func importZooKeeper(ctx context.Context, env *cluster.Environment, from migration.Files, args []string, dryRun bool) error {
	out := env.Stderr
	if _, err := os.Stat(from.Data); errors.Is(err, fs.ErrNotExist) {
		if cluster.NamesServer(from.Data) {
			return fmt.Errorf("%s is a server; name what to import first, and then the servers", from.Data)
		}
		return console.Exit(console.StatusFailed, fmt.Errorf("%s does not exist", from.Data))
	}
	target, err := cluster.WholeCluster(env, args)
	if err != nil {
		return err
	}
	survey, err := from.Survey()
	found := &survey.Found
	for _, skipped := range found.Skipped {
		_, _ = fmt.Fprintf(out, "skipped: %s\n", skipped)
	}
	if err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	target.Outages = out
	copier := migration.NewCopier(ctx, cluster.DialOperator(target))
	defer copier.Close()
	if _, err := copier.CheckEmpty(); err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	limits := migration.AskLimits(ctx, target.Asker(), target.Addresses())
	warnings := slices.Concat(survey.Warnings, limits.Warnings(survey.Demands))
	printWarnings(out, warnings)
	if dryRun {
		_, _ = fmt.Fprintf(out, "%s import will copy everything up to transaction 0x%x, with %s\n", dryRunVerdict(warnings), found.Zxid,
			wording.Plural(found.Sessions, "session"))
		return nil
	}
	stopProgress := console.ShowProgress(out, func() string { return console.Copied(copier.Progress().Counts()) })
	err = copier.Load(survey.Directory, found)
	stopProgress()
	if err != nil {
		return console.Exit(console.StatusFailed, err)
	}
	_, _ = fmt.Fprintf(out, "%s and %s, up to transaction 0x%x\nThe cluster now serves clients, and they keep their sessions.\n",
		wording.Plural(int(copier.Progress().Nodes), "node"), wording.Plural(found.Sessions, "session"), found.Zxid)
	return nil
}
