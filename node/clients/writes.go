package clients

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/input"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// How a write is answered:
//
//  1. The connection's own goroutine checks its form and the access rules (handleWrite), which spares the event loop that work.
//     Existence, version, ACL and quota are not checked yet, because writes that are still in flight may change them.
//  2. It takes its place in the connection's queue, since replies leave in the order of the requests. Even a refusal waits there.
//  3. It becomes a transaction: the client's own bytes, with the session, its identities and a request number.
//     The only change to these bytes is that the text after "auth:" in an ACL is erased. The event loop gets all
//     transactions of a step at once (submitWrites), so pipelined writes wake it only once.
//  4. A follower forwards it. The leader adds its clock and settings (node/replica/ordering.go), because nothing local may influence
//     the outcome. Writes that arrive before a batch is committed form the next one, so batches grow with the load, without a timer.
//  5. The leader encodes a record once, and the same bytes go to all followers and logs (zab/broadcast.go). A server acknowledges only
//     what it has synced, and one sync covers all waiting records (node/engine/log_writer.go). A majority commits the record.
//  6. Every server applies it with the same code (tree/apply.go), which now checks it against the tree. So the leader needs no
//     speculative state, and a write that fails here has been committed like any other.
//  7. The server that received it finds the connection by the request number, and encodes the reply. A connection whose
//     write has an unknown outcome is closed instead, because any error code would claim that the write had no effect.
//
// Until its reply, a write counts against three limits, which the reply releases: Request.Large against the memory for large requests,
// Request.InFlight against the server's writes in flight, and Request.BodyBytes against the connection's window, which keeps a bulk
// writer from delaying others. backpressure.go lists the waits that these limits cause.

// handleWrite validates a write and encodes it for the event loop, now or later.
func (c *Conn) handleWrite(r *pipeline.Request, body []byte) {
	if c.terms.local && r.Op == wire.OpCloseSession {
		c.stage = leaving
		c.answerOrEnqueue(r)
		return
	}
	switch r.Op {
	case wire.OpReconfig:
		body = c.dialect.RenumberServerZeroInReconfig(body)
		r.Code = c.checkReconfig(body)
	case wire.OpMirror:
		r.Code = c.admitMirrorRequest(body)
	case wire.OpMulti:
		r.Multi, r.Code = c.checkMulti(body)
	default:
		r.Code = tree.CheckForm(r.Op, body, c.client.TreeReader().Identities, c.s.opt.Settings)
		if c.needsNewerDataFormat(r.Op) {
			r.Code = wire.ErrUnimplemented
		}
	}
	if r.Code == wire.OK {
		r.Code = c.client.CheckLease(r.Op, body)
	}
	if r.Code == wire.OK {
		r.Forbidden = c.client.CheckWriteAccessRules(r.Op, body, c.parentExists)
	}
	if r.Forbidden.Enforced() {
		r.Code = wire.ErrNoAuth
		r.Body = body // so that the queue counts the memory of the refused write
	}
	if r.Code != wire.OK {
		c.answerOrEnqueue(r)
		return
	}
	c.dialect.WarnIfWriteNearLimit(r.Op, body)
	body = tree.EraseAuthIDs(r.Op, body)
	r.Kind = pipeline.AfterCommit
	r.InFlight = len(body)
	r.Large, c.large = c.large, 0
	if c.queue.AllSubmitted() && c.maySubmitNextWrite() {
		c.addPendingTransaction(r, body) // the usual case: no copy of the body
		c.queue.PushSubmitted(r)
		return
	}
	r.Body = slices.Clone(body)
	c.enqueue(r)
}

// needsParentCheck reports whether the access rules must know which parents of a write's znodes exist. mu is held.
func (c *Conn) needsParentCheck(payload []byte) bool {
	return c.client.Rules() != nil && len(payload) >= wire.RequestHeaderBytes &&
		tree.CreatesParents(pipeline.OpOf(payload), payload[wire.RequestHeaderBytes:])
}

// parentExists looks for a znode on behalf of the access rules. The state is locked, unless the first rules were loaded
// after needsParentCheck; all parents then count as missing. mu is held.
func (c *Conn) parentExists(path []byte) bool { return c.stateLocked && c.s.znodeExists(path) }

// encodeQueuedWrites encodes the queued writes that may be submitted now. mu is held.
func (c *Conn) encodeQueuedWrites() {
	for r := c.queue.AdvanceToUnsubmittedWrite(); r != nil && c.maySubmitNextWrite(); r = c.queue.AdvanceToUnsubmittedWrite() {
		c.addPendingTransaction(r, r.Body)
		c.queue.DropBody(r)
	}
}

// addPendingTransaction assigns a number to a write, and adds its transaction to c.pending, which submitWrites passes to the event loop. mu
// is held.
func (c *Conn) addPendingTransaction(r *pipeline.Request, body []byte) {
	if c.terms.local && c.s.opt.LocalSessions.Upgrade && tree.CreatesEphemeral(r.Op, body) {
		c.upgradeLocalSession()
	}
	r.Submitted = true
	r.Sequence = tree.RequestSequence(c.queue.NextSequence())
	r.BodyBytes = int32(len(body))
	timed := c.window.Add(len(body))
	if timed {
		c.window.StartTiming(c.s.host.Now(), c.s.state.Applied())
	}
	op, _ := tree.OpFor(r.Op)
	txn := tree.Transaction{Op: op, Origin: c.s.opt.Server, Request: tree.RequestNumber(c.id, r.Sequence), Body: body}
	c.client.SetSessionAndIdentities(&txn)
	if r.Multi.Format3 || r.Op.IsKeeperWrite() {
		txn = c.withFormat3Fields(txn)
	}
	if c.terms.local {
		txn.Settings |= tree.SettingLocalSession
		if op != tree.OpReconfig { // the reply to a reconfig does not name the session
			c.s.locals.AddWritesInFlight(txn.Session, 1)
		}
	}
	if c.queue.WritesInFlight() == 0 && r.InFlight <= input.ShortBytes {
		// A short write that is its connection's only write in flight is never held back. If such writes counted toward
		// the bytes in flight, many of them together could keep long writes waiting forever.
		r.InFlight = 0
	}
	if op == tree.OpReconfig {
		c.reconfig = &pendingReconfig{framed: tree.AppendFramed(nil, &txn)}
	}
	c.pending.add(&txn)
	c.pending.writes++
	c.pending.bytes += r.InFlight
}

// withFormat3Fields completes a transaction that has operations of ClickHouse Keeper, which need data format 3. It takes txn by
// value, because a pointer would make every transaction escape to the heap.
func (c *Conn) withFormat3Fields(txn tree.Transaction) tree.Transaction {
	txn.Format3 = true
	txn.Restrict(c.client.RefreshAccessGuard())
	return txn
}

// upgradeLocalSession turns the local session into a global one. It adds the transaction that does so ahead of the write that needs
// a global session. Later requests of the client belong to the global session. mu is held.
func (c *Conn) upgradeLocalSession() {
	id := c.client.Session()
	c.s.locals.MarkUpgrading(id)
	c.lease.Begin(c.s.host.Now(), c.terms.timeoutMs)
	txn := tree.Transaction{
		Op:         tree.OpCreateSession,
		Origin:     c.s.opt.Server,
		Request:    tree.RequestNumber(c.id, 0),
		Session:    id,
		Identities: c.client.TreeReader().Identities,
		Body:       tree.AppendSessionBody(nil, c.terms.timeoutMs, c.terms.password, c.id),
	}
	c.pending.add(&txn)
	c.pending.upgraded = id
	c.terms.local = false
}

// submission holds the transactions of a step for the event loop, which gets them together when the step ends.
type submission struct {
	framed   []byte // transactions
	writes   int
	bytes    int
	counted  int    // the part of the bytes that overloadPauseReason has already counted as in flight
	upgraded uint64 // the local session that these transactions make global; 0 for none
}

func (s *submission) add(txn *tree.Transaction) {
	if s.framed == nil {
		s.framed = output.TakeBuffer()
	}
	s.framed = tree.AppendFramed(s.framed, txn)
}

// submitWrites passes the new transactions to the event loop. If it returns true, the caller must wake the loop. mu
// is held.
func (c *Conn) submitWrites() bool {
	p := &c.pending
	if p.writes == 0 {
		if p.counted > 0 {
			c.s.writes.Release(0, p.counted)
			p.counted = 0
		}
		return false
	}
	c.s.writes.AddInFlight(p.writes, p.bytes-p.counted)
	c.s.loop.Submit(p.framed)
	if p.upgraded != 0 {
		c.s.locals.Remove(p.upgraded) // later requests for the session are ordered after its upgrade
	}
	output.RecycleBuffer(p.framed)
	*p = submission{}
	return true
}

func (c *Conn) needsNewerDataFormat(op wire.OpCode) bool {
	return op.IsKeeperWrite() && !c.s.state.UsesFormat3()
}

// checkMulti validates the form of a multi. Until data format 3 is on, it refuses the steps that need this format, as
// earlier releases do. The client's own server must check this, because the leader may run an earlier release.
func (c *Conn) checkMulti(body []byte) (tree.MultiShape, wire.ErrorCode) {
	shape, code := tree.CheckMulti(body)
	if shape.Format3 && !c.s.state.UsesFormat3() {
		return tree.MultiShape{}, wire.ErrMarshalling
	}
	return shape, code
}

// checkReconfig validates the form of a reconfig, and checks that reconfigs are enabled. Options.Reconfig restricts
// only ZooKeeper's clients; zabkeeper's own commands always work for an operator. The leader checks the rest.
func (c *Conn) checkReconfig(body []byte) wire.ErrorCode {
	var p wire.ReconfigRequest
	r := wire.NewReader(body)
	p.Decode(&r)
	if !r.OK() {
		return r.Code()
	}
	if c.s.opt.Reconfig {
		return wire.OK
	}
	if !c.client.IsAdminCLI() {
		return wire.ErrReconfigDisabled
	}
	if err := c.client.Require(auth.Manage); err != nil {
		return wire.ErrReconfigDisabled
	}
	return wire.OK
}

// admitMirrorRequest allows operators to copy another cluster into this one.
func (c *Conn) admitMirrorRequest(body []byte) wire.ErrorCode {
	if err := c.client.Require(auth.Manage); err != nil {
		return wire.ErrNoAuth
	}
	c.dialect.RaiseLimitForMirroring()
	return tree.CheckForm(wire.OpMirror, body, c.client.TreeReader().Identities, c.s.opt.Settings)
}

// updateQueueMemory must be called when the queue has changed. mu is held.
func (c *Conn) updateQueueMemory() { c.queued.Set(c.s.queues, c.queue.Memory()) }
