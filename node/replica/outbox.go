package replica

import "github.com/zabkeeper/zabkeeper/tree"

// outbox keeps the transactions of this server's clients until they are applied, so that they
// outlive the leader, or the link to it (rule resend-behind-a-barrier,
// design note "Clients wait through a change of leader").
//
// An interruption is any time in which this server does not serve. After it, a transaction that was sent may be in some
// log, in the leader's queue, or nowhere. So the server first sends a barrier, a transaction that changes nothing. A
// transaction that was not applied before the barrier never will be, for these reasons:
//
//   - If the leader has not changed, it orders what came on the old link before what comes on the new one.
//   - An earlier leader's records precede the barrier, or are lost for good when it is committed.
//   - An earlier leader that learns of a later one drops its queue (rule renewal-adopts-nothing).
type outbox struct {
	// framed has the transactions in order of arrival, in three parts: framed[:head] are applied, framed[head:sent]
	// were given to a leader, and the remaining ones wait for the end of an interruption.
	framed []byte
	head   int
	sent   int
	// sentIndex[next:] describes framed[head:sent]. It lets removeAppliedFromOutbox find a transaction without reading the
	// transactions themselves, which have left the CPU caches by then.
	sentIndex []sentTransaction
	next      int

	// interrupted is set from the start of an interruption until the fate of framed[head:sent] is known. Only the
	// barrier is sent in that time.
	interrupted bool
	// barrier is the request number of the barrier that was sent since the last interruption; 0 for none.
	barrier uint64
	// checkArrivals is set after a transaction of some connection was dropped. Later transactions of that connection
	// may still be on their way to the outbox, and must not be sent. So the next SubmitWithRetry filters its input.
	checkArrivals bool
	// paused is set after this server's process was paused. During the pause, a client may have moved its session to
	// another server.
	paused bool
}

// sentTransaction identifies a transaction that was sent.
type sentTransaction struct {
	request uint64
	bytes   int
}

// outboxKeptBytesMax is the largest buffer that an empty outbox keeps.
const outboxKeptBytesMax = 4 << 20

// Waiters are the clients whose transactions a Replica keeps until they are applied.
type Waiters interface {
	// IsAwaited reports whether a client still waits for txn. The replica asks only about transactions that it has not
	// sent yet, or that are known to be lost, so no leader can have them. It drops txn if the result is false. IsAwaited
	// must then also return false for all later transactions of that connection.
	IsAwaited(txn *tree.Transaction) bool
	// AbandonWrite closes the connection of a transaction whose fate cannot be known.
	AbandonWrite(txn *tree.Transaction)
}

// SetWaiters must be called before SubmitWithRetry.
func (r *Replica) SetWaiters(w Waiters) { r.waiters = w }

// SubmitWithRetry is Submit for the framed transactions of connections. Each is applied once and in order, whatever happens to the
// leader, unless its connection closes. The caller passes all transactions that have arrived since its last call, even if there
// are none.
func (r *Replica) SubmitWithRetry(framed []byte) {
	outbox := &r.outbox
	r.pauseOutboxIfNotServing()
	if outbox.paused {
		outbox.paused = false
		framed = r.dropAbandonedAttaches(framed)
	}
	if outbox.checkArrivals {
		outbox.checkArrivals = false
		framed = r.dropTxnsWithoutWaitingClient(framed)
	}
	outbox.add(framed)
	if !outbox.interrupted {
		r.sendUnsent()
	}
}

// add appends transactions. It reuses the space of applied ones before it enlarges the buffer.
func (o *outbox) add(framed []byte) {
	if len(o.framed)+len(framed) > cap(o.framed) {
		unapplied, space := o.framed[o.head:], o.framed[:0]
		if need := 2*len(unapplied) + len(framed); need > cap(space) {
			// Grow the buffer explicitly. append would enlarge it by only a quarter, and so copy large values many
			// times.
			space = make([]byte, 0, need)
		}
		o.framed = append(space, unapplied...)
		o.sentIndex = o.sentIndex[:copy(o.sentIndex, o.sentIndex[o.next:])]
		o.sent -= o.head
		o.head = 0
		o.next = 0
	}
	o.framed = append(o.framed, framed...)
}

// sendUnsent sends the transactions that no leader has got yet.
func (r *Replica) sendUnsent() {
	outbox := &r.outbox
	tree.EachFramed(outbox.framed[outbox.sent:], func(txn []byte) {
		outbox.sentIndex = append(outbox.sentIndex, sentTransaction{tree.TransactionRequest(txn), tree.FramedBytes(txn)})
		r.Submit(txn)
	})
	outbox.sent = len(outbox.framed)
}

// dropTxnsWithoutWaitingClient removes in place the transactions that no client awaits.
func (r *Replica) dropTxnsWithoutWaitingClient(framed []byte) []byte {
	kept := framed[:0]
	var txn tree.Transaction
	tree.EachFramed(framed, func(encoded []byte) {
		if tree.DecodeTransaction(encoded, &txn) == nil && r.waiters.IsAwaited(&txn) {
			kept = tree.Frame(kept, encoded)
		} else {
			r.outbox.checkArrivals = true
		}
	})
	return kept
}

// dropAbandonedAttaches removes, in place, the transactions that would attach a session for a client that no longer
// waits (rule no-attach-for-a-client-that-left). The connection of such a client has no later transactions. All other
// transactions stay even if no client waits, because a client may close its session and disconnect at once.
func (r *Replica) dropAbandonedAttaches(framed []byte) []byte {
	kept := framed[:0]
	var txn tree.Transaction
	tree.EachFramed(framed, func(encoded []byte) {
		attaches := tree.DecodeTransaction(encoded, &txn) == nil && txn.Op == tree.OpAttachSession
		if !attaches || r.waiters.IsAwaited(&txn) {
			kept = tree.Frame(kept, encoded)
		}
	})
	return kept
}

// pauseOutboxIfNotServing stops sending while this server does not serve. A barrier that is under way may be lost.
func (r *Replica) pauseOutboxIfNotServing() {
	if !r.core.Serving() {
		r.outbox.interrupted = true
		r.outbox.barrier = 0
	}
}

// resumeOutbox takes the next step after an interruption: it sends the barrier, or the transactions that have waited for it.
func (r *Replica) resumeOutbox() {
	outbox := &r.outbox
	if !outbox.interrupted || !r.core.Serving() {
		return
	}
	switch {
	case outbox.head == outbox.sent:
		awaited := r.dropTxnsWithoutWaitingClient(outbox.framed[outbox.sent:])
		outbox.framed = outbox.framed[:outbox.sent+len(awaited)]
		outbox.interrupted = false
		outbox.barrier = 0
		tree.EachFramed(outbox.framed[outbox.sent:], func([]byte) { r.out.Resent++ })
		r.sendUnsent()
	case outbox.barrier == 0:
		// The barrier gets a random number, because barriers from earlier runs of this server may still be applied, and
		// must not be mistaken for this one.
		barrier := tree.Barrier(r.opt.Zab.Self, r.opt.Random.Uint64())
		outbox.barrier = barrier.Request
		r.Submit(tree.AppendTransaction(nil, &barrier))
	}
}

// removeAppliedFromOutbox notes that a transaction of this server was applied.
func (r *Replica) removeAppliedFromOutbox(txn *tree.Transaction) {
	outbox := &r.outbox
	if txn.IsBarrier() {
		if txn.Request == outbox.barrier {
			r.markSentTransactionsLost()
		}
		return
	}
	// txn is usually the oldest transaction in the outbox. Older transactions remain only if a snapshot contained them.
	start := outbox.head
	for i := outbox.next; i < len(outbox.sentIndex); i++ {
		t := outbox.sentIndex[i]
		if t.request == txn.Request {
			r.abandonUnapplied(start)
			outbox.head = start + t.bytes
			outbox.next = i + 1
			break
		}
		start += t.bytes
	}
	if outbox.head == len(outbox.framed) {
		outbox.reset()
	}
}

// reset empties the outbox when everything in it is applied.
func (o *outbox) reset() {
	o.framed = o.framed[:0]
	o.head = 0
	o.sent = 0
	o.sentIndex = o.sentIndex[:0]
	o.next = 0
	if cap(o.framed) > outboxKeptBytesMax {
		o.framed = nil
		o.sentIndex = nil
	}
}

// markSentTransactionsLost handles the transactions that were sent, but not applied before the barrier. The barrier proves that
// they are lost, so they count as never sent.
func (r *Replica) markSentTransactionsLost() {
	outbox := &r.outbox
	outbox.sent = outbox.head
	outbox.sentIndex = outbox.sentIndex[:0]
	outbox.next = 0
}

// abandonUnapplied drops the unapplied transactions that lie before the given offset in outbox.framed, and closes their
// connections.
func (r *Replica) abandonUnapplied(end int) {
	outbox := &r.outbox
	if outbox.head == end {
		return
	}
	var txn tree.Transaction
	tree.EachFramed(outbox.framed[outbox.head:end], func(encoded []byte) {
		if tree.DecodeTransaction(encoded, &txn) == nil {
			r.waiters.AbandonWrite(&txn)
		}
	})
	outbox.head = end
	outbox.checkArrivals = true
}
