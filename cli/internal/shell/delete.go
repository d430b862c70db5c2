package shell

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

func deleteAllCommand() *command {
	return &command{name: "deleteall", args: "PATH", short: "Delete a znode and everything below it",
		examples: []string{"/app/cache", "--if-exists /app/cache", "--dry-run /app"},
		minArgs:  1, maxArgs: 1, paths: 1, mutates: true, noTimeout: true, topLevel: true, run: runDeleteAll,
		long: "On zabkeeper's servers this is one transaction, unless there are more than 50,000 znodes. Data counts too: " +
			"5 KiB count as one more znode, so one transaction deletes at most about 250 MB.",
		flagRules: []flagcheck.Rule{flagcheck.Zero("limit", "omit it to delete the whole subtree")},
		flags: func(f *pflag.FlagSet) {
			f.IntP("batch", "b", 0, "delete this many znodes per transaction")
			f.Int("limit", 0, "delete nothing if there are more znodes than this")
			f.Bool("dry-run", false, "list the znodes, and delete nothing; it does not check the permission to delete")
			ifExistsFlag(f)
		}}
}

func runDeleteAll(ctx context.Context, sh *shell, in *input) (result, error) {
	path, batch, limit := in.args[0], in.int("batch"), in.int("limit")
	if in.flags.Changed("batch") && batch < 1 || in.flags.Changed("limit") && limit < 1 || batch > 0 && limit > 0 {
		return result{}, &usageError{"give either -b or --limit, above 0"}
	}
	if path == "/" {
		return result{}, errors.New("the root cannot be deleted")
	}
	if in.bool("dry-run") {
		return sh.listDeletion(ctx, in)
	}
	var done client.Deleted
	var err error
	if limit > 0 {
		done.Atomic = true
		done.Nodes, err = sh.client.DeleteRecursive(ctx, path, client.AnyVersion, limit)
	} else {
		done, err = sh.client.DeleteAll(ctx, path, batch)
	}
	if err != nil && done.Nodes > 0 {
		return result{}, withNote(err, "incomplete: deleted %s%s", wording.Plural(done.Nodes, "node"), sh.describeRemains(ctx, path, err))
	}
	if sh.isGoneAlready(ctx, in, err) {
		return result{"", map[string]any{"deleted": 0, "atomic": true}}, nil
	}
	if err != nil {
		return result{}, err
	}
	text := ""
	if sh.mode != script && !sh.link.active { // ZooKeeper's shell prints nothing
		text = fmt.Sprintf("Deleted %s, one after another\n", wording.Plural(done.Nodes, "node"))
		if done.Atomic {
			text = fmt.Sprintf("Deleted %s in one transaction\n", wording.Plural(done.Nodes, "node"))
		}
	}
	return result{text, map[string]any{"deleted": done.Nodes, "atomic": done.Atomic}}, nil
}

// listDeletion is the dry run of deleteall.
func (sh *shell) listDeletion(ctx context.Context, in *input) (result, error) {
	if slices.Contains([]string{systemPath, quotaRoot, systemPath + "/config"}, sh.cluster.Chroot+in.args[0]) {
		return result{}, errors.New("the servers' own znodes cannot be deleted")
	}
	paths := []string{}
	err := sh.walk(ctx, in.args[0], remote.Scope{}, func(n *remote.Node) error {
		paths = append(paths, n.Path)
		if limit := in.int("limit"); limit > 0 && len(paths) > limit {
			return fmt.Errorf("there are more znodes than --limit %d, so nothing would be deleted", limit)
		}
		return nil
	})
	if err != nil && !sh.isGoneAlready(ctx, in, err) {
		return result{}, err
	}
	var text strings.Builder
	for _, path := range paths {
		text.WriteString(path + "\n")
	}
	count := wording.Plural(len(paths), "node")
	if sh.unreadable.Len() > 0 {
		count = "at least " + count
	}
	fmt.Fprintf(&text, "Would delete %s; nothing was deleted\n", count)
	return result{text.String(), map[string]any{"dry_run": true, "deleted": 0, "paths": paths}}, nil
}

// describeRemains describes the nodes that are left after a deletion has failed with err.
func (sh *shell) describeRemains(ctx context.Context, path string, err error) string {
	const unknown = "; run the command again to delete the others"
	if isUnanswered(err) || errors.Is(err, client.ErrNotSent) {
		return unknown
	}
	var remains wording.Paths
	err = sh.walk(ctx, path, remote.Scope{}, func(n *remote.Node) error {
		remains.Add(n.Path)
		return nil
	})
	if err != nil {
		return unknown
	}
	return ", and left " + remains.String()
}
