package backups

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// restoreSubtree restores one subtree while the cluster serves.
func (r *restorer) restoreSubtree(ctx context.Context, state backup.Loaded) error {
	out := bufio.NewWriter(r.env.Stdout) // Flush reports a failure
	count, outlook, err := r.Subtree(ctx, state, targetOf(r.target), r.path, func(action subtree.Action, path string) {
		if r.DryRun || action != subtree.Created { // the usual case is only counted
			printAction(out, r.output, action, path)
		}
	})
	if count == nil {
		return err
	}
	for _, message := range outlook.Quotas {
		r.Report(message)
	}
	asOf := backup.FormatTime(state.At)
	printCounts(out, r.output, r.path+" as of "+asOf, r.DryRun, count, outlook, map[string]any{"as_of": asOf})
	return errors.Join(err, out.Flush())
}

func printAction(out io.Writer, format console.Format, action subtree.Action, path string) {
	_ = console.PrintResult(out, format, string(action)+" "+wording.PrintableLine(path), map[string]any{"action": string(action), "path": path})
}

// printCounts prints the counters to raise, and the summary of a restore. For programs, it adds the given fields.
func printCounts(out io.Writer, format console.Format, subject string, dryRun bool, count map[subtree.Action]int, outlook subtree.Outlook,
	fields map[string]any) {
	for _, c := range outlook.Counters {
		_ = console.PrintResult(out, format, c.String(), map[string]any{"action": "counter", "path": c.Path, "steps": c.Steps})
	}
	summary := "%s: %d created, %d set, %s set, %d deleted, %d in use and kept"
	if dryRun {
		summary = "%s: would create %d, set %d, set %s, delete %d, and keep %d that are in use"
	}
	summary = fmt.Sprintf(summary, subject, count[subtree.Created], count[subtree.DataSet], wording.Plural(count[subtree.ACLSet], "ACL"),
		count[subtree.Deleted], count[subtree.Kept]) + wording.CounterSteps(outlook.Steps())
	values := map[string]any{
		"dry_run":  dryRun,
		"created":  count[subtree.Created],
		"set":      count[subtree.DataSet],
		"acls_set": count[subtree.ACLSet],
		"deleted":  count[subtree.Deleted],
		"kept":     count[subtree.Kept],
	}
	maps.Copy(values, fields)
	_ = console.PrintResult(out, format, summary, values)
}
