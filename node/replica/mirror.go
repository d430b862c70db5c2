package replica

import (
	"bytes"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
)

// This file has the leader's duties during a migration: while the tree is a copy of another cluster's tree, or while
// this cluster is putting another cluster in charge of its data.

// keepEpochAboveMirrorSource keeps this cluster's epoch above that of the cluster that it copies (rule outrank-the-original).
func (r *Replica) keepEpochAboveMirrorSource() {
	if original, _ := r.state.Tree.Mirror().Original(); original != 0 {
		r.core.RenewAbove(original.Epoch())
	}
}

// migrationRollback tracks a migration step that has begun and can still be undone: putting another cluster in charge, or
// replacing the tree.
type migrationRollback struct {
	steps [][]byte     // the bodies of the transactions that would undo it; empty if there is nothing to undo
	since clock.Millis // when the steps last changed, or were last proposed
}

// takebackAfter is how long the leader waits before it undoes an unfinished step. A command that is still running does
// not leave a step unfinished for so long: 'zabkeeper lead' gives up earlier, and a command that copies another cluster
// begins to clear the tree at once.
const takebackAfter clock.Millis = 15_000

// rollBackInterruptedMigration puts this cluster in charge again after an interrupted command. It does so only if the command had merely
// begun to put another cluster in charge, or to replace the tree.
func (r *Replica) rollBackInterruptedMigration() {
	steps := r.state.Tree.Mirror().TakeBack()
	if !slices.EqualFunc(steps, r.takeback.steps, bytes.Equal) {
		r.takeback = migrationRollback{steps: steps, since: r.now}
		return
	}
	if len(steps) == 0 || r.now-r.takeback.since < takebackAfter {
		return
	}
	if !r.core.CanPropose() {
		return
	}
	if r.core.Last() != r.state.Zxid || len(r.order.waiting) > 0 {
		return // a request that is on its way could already replace the tree
	}
	r.takeback.since = r.now
	for _, step := range steps {
		r.proposeOrQueue(superUserTxn(tree.OpMirror, step))
	}
}
