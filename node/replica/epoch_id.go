package replica

import (
	"encoding/binary"

	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
)

// ensureEpochIDProposed proposes a random id for this leader's epoch, unless it has done so. It is called
// before each transaction, so an epoch without transactions gets no id. It returns false if the
// transaction must wait.
//
// The id travels in a multi without an origin, which a full tree and a copy of another cluster accept
// too (design note "Each epoch has a random id").
func (r *Replica) ensureEpochIDProposed() (done bool) {
	epoch := r.core.Last().Epoch()
	if r.order.identified.Epoch() == epoch {
		return true
	}
	// The new list extends the tree's, which an unapplied record of an earlier epoch may replace. Those
	// records are committed, so the caller applies them before it next waits for input.
	if r.state.Zxid.Epoch() < epoch {
		return false
	}
	id := lineage.ID(max(r.opt.Random.Uint64(), 1))
	r.stampAndPropose(superUserTxn(tree.OpMulti, lineage.EncodeAddEpochIDMulti(r.state.Tree, epoch, id)))
	r.order.identified = r.core.Last()
	return r.core.CanPropose()
}

// History returns the history of the records that were applied to this state.
func (s *State) History() lineage.History {
	var cluster lineage.Cluster
	if cfg, err := zab.DecodeConfiguration(s.Config); err == nil {
		cluster = lineage.Cluster(binary.BigEndian.Uint32(cfg.Cluster[:]))
	}
	return lineage.ReadEpochList(s.Tree).LogHistory(cluster, s.Spans)
}

// TreeHistory returns the history of this state's znodes; see lineage.EpochList.TreeHistory.
func (s *State) TreeHistory() lineage.History {
	return lineage.ReadEpochList(s.Tree).TreeHistory(s.History())
}
