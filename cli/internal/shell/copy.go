package shell

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

const copyHelp = "Containers, TTLs and sequence counters are kept. To see the digests in an ACL, you need\nthe permission ADMIN."

func copyCommand() *command {
	return &command{name: "cp", args: "FROM TO", short: "Copy a znode with its data and ACL",
		examples: []string{"/app/config /app/config-old", "-r /app /staging"},
		minArgs:  2, maxArgs: 2, paths: 2, mutates: true, noTimeout: true, cleansUp: true, topLevel: true, run: runCopy,
		long: "TO must not exist yet. With -r, ephemeral znodes are left out: they belong to their sessions.\n" + copyHelp + `

To update an existing copy, pipe 'zabkeeper export FROM' into 'zabkeeper import --replace TO'.
That deletes nothing; 'zabkeeper diff FROM TO' then shows the znodes that only TO has.

Each step of a counter takes two writes. Without --counter-steps, cp refuses more than
10000000 steps. With it, a counter can stay lower, which puts new entries before old ones.`,
		flagRules: []flagcheck.Rule{flagcheck.Zero("counter-steps", "the default applies")},
		flags: func(f *pflag.FlagSet) {
			recursiveFlag(f, "r", "also copy everything below it")
			f.Int("counter-steps", 0, "raise the sequence counters by at most this much in all")
		}}
}

func moveCommand() *command {
	return &command{name: "mv", args: "FROM TO", short: "Move a znode and everything below it in one transaction",
		examples: []string{"/staging /app"},
		minArgs:  2, maxArgs: 2, paths: 2, mutates: true, noTimeout: true, topLevel: true, run: runMove,
		long: "TO must not exist yet. If another client changes one of the znodes, nothing is moved.\n" +
			"A subtree that has a quota cannot be moved.\n" + copyHelp}
}

func checkPaths(from, to string) error {
	switch {
	case zpath.Within(to, from):
		return fmt.Errorf("%s is inside %s", to, from)
	case strings.HasSuffix(to, "/"):
		return fmt.Errorf("give the full new path: %s", to+from[strings.LastIndexByte(from, '/')+1:])
	}
	return nil
}

func runCopy(ctx context.Context, sh *shell, in *input) (result, error) {
	from, to := in.args[0], in.args[1]
	if err := checkPaths(from, to); err != nil {
		return result{}, err
	}
	counters := subtree.Counters{
		StepsMax: int64(in.int("counter-steps")),
		Announce: func(message string) { printWarnings(sh.Stderr, message) },
	}
	if counters.StepsMax < 0 {
		return result{}, &usageError{"--counter-steps cannot be negative"}
	}
	var paths []string
	err := sh.walk(ctx, from, scopeOf(in.bool("recursive")), func(n *remote.Node) error {
		if n.Denied && n.Depth == 0 {
			return client.ErrNoAuth
		}
		if !n.Denied {
			paths = append(paths, n.Path)
		}
		return nil
	})
	if err != nil {
		return result{}, err
	}
	done, err := subtree.CopyWithCounters(ctx, sh.client, paths, to, sh.skipUnreadable, counters)
	printWarnings(sh.Stderr, done.Warnings...)
	if errors.Is(err, client.ErrNodeExists) && done.Nodes == 0 && sh.mode != script && sh.format == console.Text {
		return result{}, withNote(explainTransfer(err, from), "cp overwrites nothing; to update an existing copy, see 'zabkeeper help cp'")
	}
	err = explainTransfer(err, from)
	if err != nil && done.Nodes > 0 {
		return result{}, withNote(err, "incomplete: %s has %d of about %s; delete it before you try again",
			to, done.Nodes, wording.Plural(len(paths), "node"))
	}
	if err != nil {
		return result{}, err
	}
	if in.bool("recursive") {
		sh.warnOfQuotasLeft(ctx, from)
	}
	return sh.transferred("Copied", done.Nodes, to), nil
}

func runMove(ctx context.Context, sh *shell, in *input) (result, error) {
	from, to := in.args[0], in.args[1]
	if err := checkPaths(from, to); err != nil {
		return result{}, err
	}
	if err := sh.checkNoQuotaIsLeft(ctx, from); err != nil {
		return result{}, err
	}
	done, err := remote.Move(ctx, sh.client, from, to)
	if failed, ok := errors.AsType[*remote.MoveError](err); ok {
		err = explainTransfer(failed.Unwrap(), from)
	}
	if err != nil {
		return result{}, err
	}
	printWarnings(sh.Stderr, done.Warnings...)
	return sh.transferred("Moved", done.Nodes, to), nil
}

// explainTransfer names the node that has prevented a copy or move. The argument 'from' is the root of the source
// subtree.
func explainTransfer(err error, from string) error {
	op, ok := errors.AsType[*client.OpError](err)
	switch {
	case !ok || op.Path == "" || isUnanswered(err) || errors.Is(err, client.ErrNotSent):
		return err
	case remote.HasVanished(err, from):
		return fmt.Errorf("another client deleted %s; nothing was changed", op.Path)
	case errors.Is(err, client.ErrNoNode):
		return fmt.Errorf("parent %s does not exist", zpath.ParentOrRoot(op.Path))
	case errors.Is(err, client.ErrBadVersion), errors.Is(err, client.ErrNotEmpty), errors.Is(err, client.ErrNodeReplaced):
		return fmt.Errorf("another client changed %s; nothing was moved", op.Path)
	}
	return fmt.Errorf("%s: %s", op.Path, client.Describe(op.Err))
}

func (sh *shell) transferred(verb string, nodes int, to string) result {
	text := ""
	if sh.mode != script {
		text = fmt.Sprintf("%s %s\n", verb, wording.Plural(nodes, "node"))
	}
	return result{text, map[string]any{"path": to, "nodes": nodes}}
}
