package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/client/remote"
)

// checkChoice refuses a state that was chosen from a folder in place of the target's own backups. A staging copy has higher
// zxids than its original, so the folder alone cannot tell it from a successor.
func checkChoice(ctx context.Context, state Loaded, to Target) error {
	chosen := state.firstProof().cluster
	if !slices.ContainsFunc(state.chosenFrom, func(k Kept) bool { return k.cluster != "" && k.cluster != chosen }) {
		return nil
	}
	zk, err := to.Dial(ctx) // this waits for servers that are still starting
	if err != nil {
		return err
	}
	defer remote.Close(zk)
	self := to.Asker.Server(ctx, zk.Server()).Self
	if self == nil {
		return fmt.Errorf("nothing was restored: %w, and %s does not say to which one it belongs; name a backup", ErrSeveralClusters, zk.Server())
	}
	return state.checkChosenFor(self.Cluster)
}

// checkChosenFor is checkChoice for the cluster with this id.
func (l *Loaded) checkChosenFor(target string) error {
	chosen := l.firstProof().cluster
	own, others := ofCluster(l.chosenFrom, target), ofCluster(l.chosenFrom, chosen)
	if chosen == target || len(own) == 0 || len(others) == 0 {
		return nil
	}
	// The target has taken the folder over, and the user asks for a time before that.
	hasOwnByThen := slices.ContainsFunc(own, func(k Kept) bool { return !k.Made.After(l.At) })
	if l.chosenFrom[0].cluster == target && !hasOwnByThen {
		return nil
	}
	return fmt.Errorf("nothing was restored: %w. The newest one of this cluster (%s) is %s, but the state to restore is of the cluster %s, "+
		"whose newest one is %s. Name the backup that you mean, and give each cluster a folder of its own",
		ErrSeveralClusters, target, own[0].Address, chosen, others[0].Address)
}
