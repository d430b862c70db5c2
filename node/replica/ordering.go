package replica

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// proposalQueue holds the transactions that a leader has not ordered yet.
//
// While a batch is being committed, new transactions wait, and then form the next batch
// (design note "Waiting writes form the next batch"). If almost nothing is in flight, transactions
// do not wait. If the followers are so far away that a tick passes before they answer, the leader
// waits only until a batch is on its own disk, so several batches can be in flight.
type proposalQueue struct {
	waiting          []byte    // framed transactions in order of arrival
	taken            int64     // how many bytes have left that queue
	newest           zxid.Zxid // the last record of the newest batch
	inFlight         zxid.Zxid // the same zxid while transactions must wait for that batch; otherwise 0
	identified       zxid.Zxid // the record with the id of the latest epoch that has one; see ensureEpochIDProposed
	screening        pendingGrowth
	newestAtLastTick zxid.Zxid // the last record of the newest batch, as of the last tick
	followersAreFar  bool      // a batch has been in flight for a whole tick without being committed
	// expectsGuestsUntil is how long the servers that a reconfig has asked for count as catching up; see allowJoiningMembers.
	expectsGuestsUntil clock.Millis
}

// waitingBytesMax is the size at which waiting transactions no longer wait for the current batch.
const waitingBytesMax = 1 << 20

// tick stops waiting for a batch that is on this server's disk but not committed yet.
func (o *proposalQueue) tick(c *zab.Core) {
	if o.inFlight <= c.Durable() {
		o.inFlight = 0
	}
	o.followersAreFar = o.newestAtLastTick > c.Committed()
	o.newestAtLastTick = o.newest
}

// unbatchedInFlight is the number of transactions that may be in flight without making new ones wait. If it were 0, two
// clients with one request each would always wait for each other.
const unbatchedInFlight = 1

// mayPropose reports whether new transactions may be ordered now. They must never overtake waiting ones.
func (o *proposalQueue) mayPropose(c *zab.Core) bool {
	if !c.CanPropose() || c.Congested() {
		return false
	}
	if o.inFlight <= c.Committed() {
		return true // the last batch is done
	}
	if o.followersAreFar && o.inFlight <= c.Durable() {
		return true // it is on this server's disk, and the followers are far away
	}
	// The id of the epoch does not count, so that no client waits for it.
	return c.Last()-max(c.Committed(), o.identified) <= unbatchedInFlight || len(o.waiting) >= waitingBytesMax
}

// proposeOrQueue orders a transaction now or later. If the server can no longer order it, the transaction is dropped,
// and the server that sent it notices the loss of its leader (see outbox).
func (r *Replica) proposeOrQueue(txn []byte) {
	if len(txn) > record.BodyMax {
		txn = tree.Refuse(txn, tree.RefusedTooLong)
	}
	if len(txn) < tree.TransactionBytesMin {
		return
	}
	r.holdExpiryDuringAttach(txn)
	order := &r.order
	if len(order.waiting) == 0 && order.mayPropose(r.core) {
		done := r.tryPropose(txn)
		if done {
			return
		}
	}
	// A leader that is renewing its epoch cannot propose, but it still serves, so it queues the transaction. A server
	// that can do neither has closed all its links, so the sender will notice the loss.
	if r.core.CanPropose() || r.core.Serving() {
		order.waiting = tree.Frame(order.waiting, txn)
	}
}

// superUserTxn returns a transaction of the leader itself, to which no ACL applies.
func superUserTxn(op tree.Op, body []byte) []byte {
	super := tree.NewIdentities([]tree.Identity{tree.Super})
	return tree.AppendTransaction(nil, &tree.Transaction{Op: op, Identities: super, Body: body})
}

// tryPropose proposes a transaction, or returns false if it must wait.
func (r *Replica) tryPropose(txn []byte) (done bool) {
	if !r.ensureEpochIDProposed() {
		return false
	}
	if tree.TransactionOp(txn) == tree.OpReconfig {
		if r.reconfigMustWaitForApply(txn) {
			return false
		}
		txn = r.handleReconfigRequest(txn)
		if txn == nil || !r.core.CanPropose() {
			return true
		}
	}
	txn, wait := r.screenTransaction(txn)
	if !wait {
		r.stampAndPropose(txn)
	}
	return !wait
}

// stampAndPropose proposes a transaction with the leader's time and settings.
func (r *Replica) stampAndPropose(txn []byte) {
	r.core.Propose(func(dst []byte) []byte {
		start := len(dst)
		dst = append(dst, txn...)
		tree.StampTransaction(dst[start:], r.opt.Settings, r.wallMs)
		return dst
	})
}

// proposeWaiting orders the waiting transactions if they need not wait any longer.
func (r *Replica) proposeWaiting() {
	order := &r.order
	if len(order.waiting) == 0 || !order.mayPropose(r.core) {
		return
	}
	rest := order.waiting
	// Check CanPropose for each transaction, because the epoch's counter may run out on the way.
	for len(rest) > 0 && r.core.CanPropose() && !r.core.Congested() {
		txn, later, _ := tree.CutFramed(rest)
		done := r.tryPropose(txn)
		if !done {
			break
		}
		rest = later
	}
	order.taken += int64(len(order.waiting) - len(rest))
	order.waiting = order.waiting[:copy(order.waiting, rest)]
	if len(rest) == 0 && cap(order.waiting) > 2*waitingBytesMax {
		order.waiting = nil // do not keep the memory of one huge burst
	}
}

// endBatch treats everything ordered since the last call as one batch.
func (r *Replica) endBatch() {
	last := r.core.Last()
	if r.core.IsLeader() && last > r.order.newest {
		r.order.newest = last
		r.order.inFlight = last
	}
}
