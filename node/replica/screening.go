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
	reserves     reserves
	// exchangeAfter is the record before the last multi that a full tree has admitted for what it frees; 0 for none.
	exchangeAfter zxid.Zxid
}

type unapplied struct{ length, growth int64 }

func (s *screening) settle(applied, last zxid.Zxid) {
	switch {
	case applied >= last:
		s.older = unapplied{}
		s.newer = unapplied{}
	case applied >= s.olderEnds:
		s.older = s.newer
		s.newer = unapplied{}
		s.olderEnds = last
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
		txn, wait = r.avoidWrap(txn)
		if wait {
			return nil, true
		}
	}
	growth, v := r.judgeGrowth(txn, most)
	switch v {
	case admit:
	case postpone:
		return nil, true
	case refuseGrowth:
		return tree.Refuse(txn, tree.RefusedGrowth), false
	case refuseShare:
		return tree.Refuse(txn, tree.RefusedShare), false
	case refuseReserve:
		return tree.Refuse(txn, tree.RefusedReserve), false
	}
	s.newer.length += int64(len(txn))
	s.newer.growth += growth
	return txn, false
}

// verdict is what the leader does with a transaction that may enlarge the tree.
type verdict uint8

const (
	admit         verdict = iota
	postpone              // it can be judged only when the tree shows earlier transactions
	refuseGrowth          // the tree is full, and the transaction has no claim to a reserve
	refuseShare           // it belongs to a lock or a registration, but its session has used up its share of the reserve
	refuseReserve         // it has a claim, but other sessions have used the reserve up
)

// judgeGrowth decides whether the tree has room for a transaction that adds at most this much. If so, it also returns the bytes to
// count until the transaction is applied.
func (r *Replica) judgeGrowth(txn []byte, most int64) (growth int64, v verdict) {
	s := &r.order.screening
	limit := r.opt.TreeBytesMax
	used := r.state.Tree.Bytes() + s.older.growth + s.newer.growth
	if limit == 0 || used+most <= limit/2 { // so rough an estimate must leave enough room for the exact ones
		return most, admit
	}
	if s.exchangeAfter != 0 && !r.appliedBeyond(s.exchangeAfter) { // the tree still shows znodes whose room is spent
		return 0, postpone
	}
	var decoded tree.Transaction
	if tree.DecodeTransaction(txn, &decoded) != nil {
		return 0, admit // it will fail
	}
	g := r.state.Tree.Growth(&decoded)
	growth = g.Total()
	if growth == 0 || used+growth <= limit {
		return growth, admit
	}
	if decoded.Session == 0 { // a server's own
		return growth, admit
	}
	v = r.useReserves(&decoded, g, used+growth)
	if v == admit || v == postpone {
		return growth, v
	}
	if decoded.Op != tree.OpMulti || r.state.Tree.Enlarges(&decoded) {
		return 0, v
	}
	if r.hasUnapplied() { // an earlier transaction may shorten what this one deletes
		return 0, postpone
	}
	s.exchangeAfter = r.core.Last()
	return 0, admit
}

// appliedBeyond reports whether the tree shows the record after z, if there is one.
func (r *Replica) appliedBeyond(z zxid.Zxid) bool { return r.state.Zxid > z || !r.hasUnapplied() }

// hasUnapplied reports whether the log has records that the tree does not show yet.
func (r *Replica) hasUnapplied() bool { return r.state.Zxid < r.core.Last() }

// changeBytesMin is less than the length of any change of a znode in a transaction.
const changeBytesMin = 12

// avoidWrap keeps a transaction from making a version -1. Near that version, it waits until the tree shows all earlier
// transactions. Then the leader moves the version on, and refuses the transaction only if it cannot.
func (r *Replica) avoidWrap(txn []byte) (_ []byte, wait bool) {
	var decoded tree.Transaction
	if tree.DecodeTransaction(txn, &decoded) != nil {
		return txn, false
	}
	s := &r.order.screening
	wrap := r.state.Tree.Wrap(&decoded)
	if r.hasUnapplied() && wrap.Changes >= 0 {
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
