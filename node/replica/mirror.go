package replica

import (
	"bytes"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
)

// This file has the leader's duties while the tree is a copy of another cluster's, or is being handed over to one.

// stayAboveOriginalEpoch keeps this cluster's epoch above that of the cluster that it copies (rule outrank-the-original).
func (r *Replica) stayAboveOriginalEpoch() {
	if original, _ := r.state.Tree.Mirror().Original(); original != 0 {
		r.core.RenewAbove(original.Epoch())
	}
}

// takeback is the state of a hand-over or a replacement of the tree that has begun, and can still be undone.
type takeback struct {
	steps [][]byte     // the bodies of the transactions that would undo it; empty if there is nothing to undo
	since clock.Millis // when the steps last changed, or were last proposed
}

// takebackAfter is how long a command may take to complete or undo what it has begun. 'zabkeeper lead' gives up before that
// time, and a command that copies another cluster begins to clear the tree at once.
const takebackAfter clock.Millis = 15_000

// takeBack puts this cluster in charge again if a command was interrupted that had only begun to hand over or to
// replace the tree.
func (r *Replica) takeBack() {
	steps := r.state.Tree.Mirror().TakeBack()
	if !slices.EqualFunc(steps, r.takeback.steps, bytes.Equal) {
		r.takeback = takeback{steps: steps, since: r.now}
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
		r.propose(asSuperUser(tree.OpMirror, step))
	}
}
