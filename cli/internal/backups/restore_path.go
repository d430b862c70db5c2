package backups

import (
	"bufio"
	"context"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// restoreSubtree restores one subtree while the cluster serves.
func (r *restorer) restoreSubtree(ctx context.Context, state backup.Loaded) error {
	out := bufio.NewWriter(r.env.Stdout)
	count, outlook, err := r.Subtree(ctx, state, r.targetCluster(), r.path, func(action subtree.Action, path string) {
		if r.DryRun || action != subtree.Created { // the usual case is only counted
			verb := fmt.Sprint(action)
			_ = console.PrintResult(out, r.output, verb+" "+wording.PrintableLine(path), map[string]any{"action": verb, "path": path})
		}
	})
	if count == nil {
		return err
	}
	for _, c := range outlook.Counters {
		_ = console.PrintResult(out, r.output, c.String(), map[string]any{"action": "counter", "path": c.Path, "steps": c.Steps})
	}
	for _, message := range outlook.Quotas {
		r.Report(message)
	}
	asOf := backup.FormatTime(state.At)
	summary := "%s as of %s: %d created, %d set, %s set, %d deleted, %d in use and kept"
	if r.DryRun {
		summary = "%s as of %s: would create %d, set %d, set %s, delete %d, and keep %d that are in use"
	}
	summary = fmt.Sprintf(summary, r.path, asOf, count[subtree.Created], count[subtree.DataSet], console.Plural(count[subtree.ACLSet], "ACL"),
		count[subtree.Deleted], count[subtree.Kept]) + wording.CounterSteps(outlook.Steps())
	_ = console.PrintResult(out, r.output, summary, map[string]any{ // Flush reports a failure
		"dry_run":  r.DryRun,
		"as_of":    asOf,
		"created":  count[subtree.Created],
		"set":      count[subtree.DataSet],
		"acls_set": count[subtree.ACLSet],
		"deleted":  count[subtree.Deleted],
		"kept":     count[subtree.Kept],
	})
	return errors.Join(err, out.Flush())
}
