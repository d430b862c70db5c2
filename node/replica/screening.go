package replica

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The leader screens each transaction before it proposes it, for what Apply must not decide (decision 28).

// screening accounts for what the leader has proposed, and its tree does not show yet. Two sums take turns, so it needs no
// memory for each record, and counts one for at most two rounds.
type screening struct {
	older, newer unapplied
	olderEnds    zxid.Zxid
	skip         []byte // the last tree.Wrap.Skip that was proposed for the transaction that waits
}

type unapplied struct{ length, growth int64 }

func (s *screening) settle(applied, last zxid.Zxid) {
	switch {
	case applied >= last:
		s.older, s.newer = unapplied{}, unapplied{}
	case applied >= s.olderEnds:
		s.older, s.newer, s.olderEnds = s.newer, unapplied{}, last
	}
}

// screen returns what to propose in the place of txn, usually txn itself. If wait is set, the transaction and all later ones
// must wait until more is applied.
func (r *Replica) screen(txn []byte) (_ []byte, wait bool) {
	most := tree.GrowthMax(txn)
	if most == 0 {
		return txn, false
	}
	s := &r.order.screening
	s.settle(r.state.Zxid, r.core.Last())
	if r.state.Tree.VersionsWrap() {
		if txn, wait = r.avoidWrap(txn); wait {
			return nil, true
		}
	}
	s.newer.length += int64(len(txn))
	limit := r.opt.TreeBytesMax
	used := r.state.Tree.Bytes() + s.older.growth + s.newer.growth
	if limit == 0 || used+most <= limit/2 { // so rough an estimate must leave enough room for the exact ones
		s.newer.growth += most
		return txn, false
	}
	var decoded tree.Transaction
	if tree.DecodeTransaction(txn, &decoded) != nil {
		return txn, false
	}
	growth := r.state.Tree.Growth(&decoded)
	if total := growth.Total(); total > 0 && used+total > limit && !r.hasReserve(decoded.Session, growth, used+total) {
		return tree.Refuse(txn, tree.RefusedGrowth), false
	}
	s.newer.growth += growth.Total()
	return txn, false
}

// fewEphemeralBytes is enough for the locks and registrations of a usual session.
const fewEphemeralBytes = 16 << 10

// hasReserve reports whether the tree may grow beyond its limit, to these bytes. There are reserves for what keeps
// applications alive, and for what an operator needs against a leak: quotas, ACLs and new servers.
func (r *Replica) hasReserve(session uint64, g tree.Growth, bytes int64) bool {
	t, limit := r.state.Tree, r.opt.TreeBytesMax
	unapplied := bytes - t.Bytes()
	switch {
	case session == 0: // a server's own
		return true
	case g.Ordinary > 0,
		g.Ephemeral > 0 && (bytes > limit+limit/16 || t.EphemeralBytesOf(session)+g.Ephemeral > fewEphemeralBytes),
		g.Access > 0 && bytes > limit+limit/8,
		g.System > 0 && t.SystemBytes()+unapplied > limit/16:
		return false
	}
	return true
}

// changeBytesMin is less than the length of any change of a znode in a transaction.
const changeBytesMin = 12

// avoidWrap keeps a transaction from making a version -1. Near that version, it waits until the tree shows all earlier
// transactions. Then the leader moves the version on, and refuses the transaction only if it cannot.
func (r *Replica) avoidWrap(txn []byte) (_ []byte, wait bool) {
	var decoded tree.Transaction
	if tree.DecodeTransaction(txn, &decoded) != nil {
		return txn, false
	}
	s, wrap := &r.order.screening, r.state.Tree.Wrap(&decoded)
	if r.state.Zxid < r.core.Last() && wrap.Changes >= 0 {
		// Until expiry begins, records of earlier leaders may be unapplied, and their length is unknown.
		return txn, r.expiry == nil || wrap.Changes <= (s.older.length+s.newer.length)/changeBytesMin
	}
	tried := s.skip
	s.skip = nil
	switch {
	case wrap.Changes != 0:
		return txn, false
	case wrap.Skip == nil || len(wrap.Skip) > record.BodyMax || bytes.Equal(wrap.Skip, tried):
		return tree.Refuse(txn, tree.RefusedWrap), false
	}
	s.skip = wrap.Skip
	r.stampAndPropose(wrap.Skip)
	return nil, true
}

// TreeBytesMax returns Options.TreeBytesMax.
func (r *Replica) TreeBytesMax() int64 { return r.opt.TreeBytesMax }
