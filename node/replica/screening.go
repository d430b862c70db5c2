package replica

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The leader screens each transaction before it proposes it, and makes the checks that Apply must
// not make: the limit of the tree's size, and versions that would wrap to -1
// (design note "The leader screens writes").

// pendingGrowth accounts for the transactions that the leader has proposed, but not yet applied to its tree. It keeps only
// two running totals, an older and a newer one, so it needs no memory per record. Once all records in the older total
// are applied, the newer total takes its place. A record may therefore still be counted for a while after it was
// applied.
type pendingGrowth struct {
	older, newer unapplied
	olderEnds    zxid.Zxid // the last record that the older total includes
	skip         []byte    // the last tree.Wrap.Skip that avoidVersionWraparound has proposed for the waiting transaction
	reserves     overflowReserve
	// neutralMultiAfter is set when the leader admits a multi into a full tree because it frees as much as it adds. It
	// is the record that precedes the latest such multi; 0 for none.
	neutralMultiAfter zxid.Zxid
}

// unapplied sums up proposed transactions: their encoded length, and how much they may enlarge the tree, in bytes.
type unapplied struct{ length, growth int64 }

func (s *pendingGrowth) dropApplied(applied, last zxid.Zxid) {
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

// screenTransaction returns what to propose in the place of txn, usually txn itself. If the second result is true, the transaction
// and all later ones must wait until more records are applied.
func (r *Replica) screenTransaction(txn []byte) (_ []byte, wait bool) {
	growthMax := tree.GrowthMax(txn)
	if growthMax == 0 {
		return txn, false
	}
	screening := &r.order.screening
	screening.dropApplied(r.state.Zxid, r.core.Last())
	if r.state.Tree.VersionsWrap() {
		txn, wait = r.avoidVersionWraparound(txn)
		if wait {
			return nil, true
		}
	}
	growth, v := r.checkTreeLimit(txn, growthMax)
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
	screening.newer.length += int64(len(txn))
	screening.newer.growth += growth
	return txn, false
}

// verdict is what the leader does with a transaction that may enlarge the tree.
type verdict uint8

const (
	admit         verdict = iota
	postpone              // it can be judged only when the tree shows earlier transactions
	refuseGrowth          // the tree is full, and the transaction has no claim to a reserve
	refuseShare           // it belongs to a lock or a registration, but its session has used up its share of the reserve
	refuseReserve         // it may use a reserve, but other sessions have used that reserve up
)

// checkTreeLimit decides whether the tree has space for a transaction that adds at most growthMax bytes. If so, it also
// returns the bytes to count until the transaction is applied.
func (r *Replica) checkTreeLimit(txn []byte, growthMax int64) (growth int64, v verdict) {
	screening := &r.order.screening
	limit := r.treeLimit()
	used := r.state.Tree.Bytes() + screening.older.growth + screening.newer.growth
	if limit == 0 || used+growthMax <= limit/2 { // the rough estimate is good enough while the tree is at most half full
		return growthMax, admit
	}
	// If a multi was admitted because it frees as much as it adds, wait until it is applied. Until then, the tree still
	// shows the znodes that the multi deletes, although the multi has already used their space.
	if screening.neutralMultiAfter != 0 && !r.appliedBeyond(screening.neutralMultiAfter) {
		return 0, postpone
	}
	var decoded tree.Transaction
	if tree.DecodeTransaction(txn, &decoded) != nil {
		return 0, admit // a malformed transaction changes nothing when it is applied
	}
	estimate := r.state.Tree.Growth(&decoded)
	growth = estimate.Total()
	if growth == 0 || used+growth <= limit {
		return growth, admit
	}
	if decoded.Session == 0 { // a server's own transaction
		return growth, admit
	}
	v = r.tryOverflowReserve(&decoded, estimate, used+growth)
	if v == admit || v == postpone {
		return growth, v
	}
	// A multi may free as much as it adds. A transaction of format 3 may also turn out to add nothing, because a
	// createIfNotExists may find that its znode exists.
	mayBeNeutral := decoded.Op == tree.OpMulti || decoded.Format3
	if !mayBeNeutral || r.state.Tree.Enlarges(&decoded) {
		return 0, v
	}
	// Wait for the earlier transactions, because one of them may shrink the znodes that this one deletes.
	if r.hasUnapplied() {
		return 0, postpone
	}
	screening.neutralMultiAfter = r.core.Last()
	return 0, admit
}

// appliedBeyond reports whether the record after z has been applied, or the log has no unapplied record at all.
func (r *Replica) appliedBeyond(z zxid.Zxid) bool { return r.state.Zxid > z || !r.hasUnapplied() }

// hasUnapplied reports whether the log has records that the tree does not show yet.
func (r *Replica) hasUnapplied() bool { return r.state.Zxid < r.core.Last() }

// changeBytesMin is a lower bound for the encoded length of one change of a znode in a transaction.
const changeBytesMin = 12

// avoidVersionWraparound keeps a transaction from raising a znode's version to -1, which clients use to mean "any version". If the
// version is close to -1, the transaction waits until all earlier transactions are applied. If it would then reach -1,
// the leader first proposes a transaction that skips that version. It refuses the client's transaction only if skipping
// is impossible.
func (r *Replica) avoidVersionWraparound(txn []byte) (_ []byte, wait bool) {
	var decoded tree.Transaction
	if tree.DecodeTransaction(txn, &decoded) != nil {
		return txn, false
	}
	screening := &r.order.screening
	wrap := r.state.Tree.Wrap(&decoded)
	if r.hasUnapplied() && wrap.Changes >= 0 {
		// Until this leader has applied its epoch record (r.expiry is nil until then), records of earlier leaders may
		// be unapplied, and their length is unknown.
		return txn, r.expiry == nil || wrap.Changes <= (screening.older.length+screening.newer.length)/changeBytesMin
	}
	previousSkip := screening.skip
	screening.skip = nil
	switch {
	case wrap.Changes != 0:
		return txn, false
	case wrap.Skip == nil || len(wrap.Skip) > record.BodyMax || bytes.Equal(wrap.Skip, previousSkip):
		return tree.Refuse(txn, tree.RefusedWrap), false
	}
	screening.skip = wrap.Skip
	r.stampAndPropose(wrap.Skip)
	return nil, true
}

// TreeBytesMax returns Options.TreeBytesMax.
func (r *Replica) TreeBytesMax() int64 { return r.opt.TreeBytesMax }

// SetDiskBasedTreeLimit sets the size of the largest tree that the disks can carry; 0 for any. Call it regularly.
//
// Unlike the limit of the memory, this one moves. When it falls below the size of the tree, it stops at that size, and then
// follows the tree as that shrinks. So the reserves for locks, which begin at the limit, stay free.
func (r *Replica) SetDiskBasedTreeLimit(bytes int64) {
	if bytes == 0 {
		r.diskLimit = 0
		return
	}
	screening := &r.order.screening
	screening.dropApplied(r.state.Zxid, r.core.Last())
	used := r.state.Tree.Bytes() + screening.older.growth + screening.newer.growth
	if r.diskLimit != 0 {
		used = min(used, r.diskLimit) // what the reserves have granted must not raise the limit
	}
	r.diskLimit = max(bytes, used)
}

// treeLimit returns the lower of the limits of the memory and the disks; 0 if there is neither.
func (r *Replica) treeLimit() int64 {
	if r.diskLimit != 0 && (r.opt.TreeBytesMax == 0 || r.diskLimit < r.opt.TreeBytesMax) {
		return r.diskLimit
	}
	return r.opt.TreeBytesMax
}
