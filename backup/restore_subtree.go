package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Subtree makes one subtree of a cluster what it is in the state, while the cluster serves. It calls 'changed' for each
// znode that it creates, sets, deletes or has to keep. It returns how often it took each action, also with an error, or
// nil if it has not begun. A dry run also returns an outlook.
func (r *Restore) Subtree(ctx context.Context, state Loaded, to Target, root string,
	changed func(action subtree.Action, path string)) (count map[subtree.Action]int, outlook subtree.Outlook, _ error) {
	if err := checkChoice(ctx, state, to); err != nil {
		return nil, outlook, err
	}
	if state.Tree.Format3() { // otherwise the members need not be asked
		r.warnOfFormat(state, to.askMembers(ctx))
	}
	saved, err := subtree.Save(state.Tree.ScanNodes, root)
	if err != nil {
		return nil, outlook, fmt.Errorf("nothing to restore as of %s: %w; choose another time with --at, or another --path", FormatTime(state.At), err)
	}
	zk, err := to.dialSuper(ctx, "--path")
	if err != nil {
		return nil, outlook, err
	}
	defer remote.Close(zk)
	if err := r.checkNotPresent(ctx, state, to, zk.Server()); err != nil {
		return nil, outlook, err
	}
	count, outlook, err = r.restoreSaved(ctx, zk, saved, changed)
	if err != nil && !r.DryRun {
		err = fmt.Errorf("%s is not fully restored: %w; %s", root, err, AdviseRetry(err, "run this again to do the rest"))
	}
	return count, outlook, err
}

// dialSuper opens a session that no ACL restricts. The argument 'user' names what needs it, for an error.
func (to Target) dialSuper(ctx context.Context, user string) (*client.Client, error) {
	zk, err := to.Dial(ctx)
	if err != nil {
		return nil, err
	}
	if err = zk.AddAuth(ctx, wire.SchemeOperator, nil); err == nil {
		return zk, nil
	}
	remote.Close(zk)
	if errors.Is(err, client.ErrAuthFailed) {
		err = fmt.Errorf("%s needs a zabkeeper cluster: %w", user, err)
	}
	return nil, err
}

// restoreSaved is Subtree after its checks.
func (r *Restore) restoreSaved(ctx context.Context, zk *client.Client, saved *subtree.Saved,
	changed func(action subtree.Action, path string)) (count map[subtree.Action]int, outlook subtree.Outlook, err error) {
	count = map[subtree.Action]int{}
	onAction := func(action subtree.Action, path string) {
		count[action]++
		switch {
		case action == subtree.CounterLow:
			r.Report(fmt.Sprintf("warning: the counter of %s was too high to restore; its next sequential children get numbers that were used before",
				wording.PrintableLine(path)))
		case action == subtree.KindKept:
			r.Report(fmt.Sprintf("warning: %s is now another kind of znode, and cannot be replaced while clients use it", wording.PrintableLine(path)))
		case action == subtree.KindUnknown && count[action] == 1:
			r.Report(fmt.Sprintf("warning: %s, and perhaps others, were created again since then, and these servers do not tell of which kind; "+
				"they delete containers once these are empty", wording.PrintableLine(path)))
		case action == subtree.KindUnknown:
		default:
			changed(action, path)
		}
	}
	if r.DryRun {
		outlook, err = saved.Rehearse(ctx, zk, onAction)
		return count, outlook, err
	}
	return count, outlook, saved.Restore(ctx, zk, false, onAction)
}

// AdviseRetry adds to the advice for a failed restore what has to happen first.
func AdviseRetry(err error, advice string) string {
	if errors.Is(err, client.ErrQuotaExceeded) {
		return "delete znodes, or raise the quota or tree_bytes_max, and " + advice
	}
	return advice
}
