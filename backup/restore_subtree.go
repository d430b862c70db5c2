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
		r.noteFormat(state, to.askMembers(ctx))
	}
	saved, err := subtree.Save(state.Tree.ScanNodes, root)
	if err != nil {
		return nil, outlook, fmt.Errorf("nothing to restore as of %s: %w; choose another time with --at, or another --path", FormatTime(state.At), err)
	}
	zk, err := to.Dial(ctx)
	if err != nil {
		return nil, outlook, err
	}
	defer remote.Close(zk)
	if err := zk.AddAuth(ctx, wire.SchemeOperator, nil); errors.Is(err, client.ErrAuthFailed) {
		return nil, outlook, fmt.Errorf("--path needs a zabkeeper cluster: %w", err)
	} else if err != nil {
		return nil, outlook, err
	}
	if err := r.checkNotPresent(ctx, state, to, zk.Server()); err != nil {
		return nil, outlook, err
	}
	r.noteNames(ctx, to, zk.Server())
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
	if err = saved.Restore(ctx, zk, false, onAction); err != nil {
		advice := "run this again to do the rest"
		if errors.Is(err, client.ErrQuotaExceeded) {
			advice = "delete znodes, or raise the quota or tree_bytes_max, and " + advice
		}
		err = fmt.Errorf("%s is not fully restored: %w; %s", root, err, advice)
	}
	return count, outlook, err
}
