package replica

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/zab"
)

// ReadIndex starts a round of reads that must see every change that any server has shown to a client so far. Round
// numbers increase, and one round serves all reads that arrived together. Ready.ReadIndex reports when they may be
// answered.
func (r *Replica) ReadIndex(round uint64) {
	r.lastReadRound = round
	r.core.ReadIndex(round)
}

// storeReadIndexGrant stores the leader's reply to a round of reads. It accepts only rounds that this server has asked for, and
// each only once, so that a faulty leader cannot fill this server's memory.
func (r *Replica) storeReadIndexGrant(g zab.Grant) {
	if g.Round > r.lastReadRound {
		return
	}
	if n := len(r.grants); n > 0 && g.Round <= r.grants[n-1].Round {
		return
	}
	r.grants = append(r.grants, g)
	r.out.Confirmed = g.Round
}

// takeAppliedReadRound returns the newest round for which this server has applied enough records, or 0.
func (r *Replica) takeAppliedReadRound() (round uint64) {
	n := 0
	for n < len(r.grants) && r.grants[n].Zxid <= r.state.Zxid {
		round = r.grants[n].Round
		n++
	}
	r.grants = slices.Delete(r.grants, 0, n)
	return round
}
