package clients

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/output"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// write validates a write and encodes it for the event loop, now or later.
func (c *Conn) write(r *request, body []byte) {
	if c.local && r.op == wire.OpCloseSession {
		c.stage = leaving
		c.answerOrEnqueue(r)
		return
	}
	switch r.op {
	case wire.OpReconfig:
		if c.callsServerZero() {
			body = numberServerZero(body)
		}
		r.code = c.checkReconfig(body)
	case wire.OpMirror:
		r.code = c.checkMirror(body)
	case wire.OpMulti:
		r.multi, r.code = tree.CheckMulti(body)
	default:
		r.code = tree.CheckForm(r.op, body, c.reader.Identities, c.s.opt.Settings)
	}
	if r.code == wire.OK {
		c.checkAccess(r, body)
	}
	if r.code != wire.OK {
		c.answerOrEnqueue(r)
		return
	}
	c.noteLongWrite(r.op, body)
	r.kind = waitCommit
	r.size = len(body)
	c.moveLarge(r)
	if c.queue.submittedUpTo == len(c.queue.items) && c.maySubmit() {
		c.encode(r, body) // the usual case: no copy of the body
		c.queue.push(*r)
		c.queue.countNext()
		return
	}
	r.body = slices.Clone(body)
	c.enqueue(r)
}

// encodeNext encodes the queued writes that may be submitted now. mu is held.
func (c *Conn) encodeNext() {
	q := &c.queue
	for q.submittedUpTo < len(q.items) {
		if r := &q.items[q.submittedUpTo]; r.kind == waitCommit && !r.submitted {
			if !c.maySubmit() {
				return
			}
			c.encode(r, r.body)
			q.bytes -= len(r.body)
			r.body = nil
		}
		q.countNext()
	}
}

// encode assigns a number to a write and adds its transaction to those that submit passes on. mu is held.
func (c *Conn) encode(r *request, body []byte) {
	if c.local && c.s.opt.LocalSessions.Upgrade && tree.CreatesEphemeral(r.op, body) {
		c.upgrade()
	}
	c.queue.sequence++
	r.submitted = true
	r.sequence = tree.RequestSequence(c.queue.sequence)
	c.enterWindow(r, len(body))
	op, _ := tree.OpFor(r.op)
	ids := c.reader.Identities
	if r.op == wire.OpMirror || (isInvitation(op, body) && c.isAdmitted(auth.Manage)) {
		ids = superIdentities
	}
	txn := tree.Transaction{Op: op, Origin: c.s.opt.Server, Request: tree.RequestNumber(c.id, r.sequence),
		Session: c.reader.Session, Identities: ids, Body: body}
	if r.op == wire.OpReconfig && c.isAdmitted(auth.Manage) {
		txn.Settings = tree.SettingOperator
	}
	if c.local {
		txn.Settings |= tree.SettingLocalSession
		if op != tree.OpReconfig { // the reply to a reconfig does not name the session
			c.s.locals.addWritesInFlight(txn.Session, 1)
		}
	}
	if c.queue.writes == 0 && r.size <= shortInputBytes {
		r.size = 0 // the admission holds back no such write, so many of them could keep long writes out forever
	}
	c.pending.add(&txn)
	c.pending.writes++
	c.pending.bytes += r.size
}

// enterWindow counts a write that is submitted. mu is held.
func (c *Conn) enterWindow(r *request, bodyBytes int) {
	r.bodyBytes = int32(bodyBytes)
	timed := c.window.Add(bodyBytes)
	if timed {
		c.window.Time(c.s.host.Now())
	}
}

// submission holds the transactions of a step for the event loop, which gets them together when the step ends.
type submission struct {
	framed   []byte // transactions
	writes   int
	bytes    int
	counted  int    // bytes that the admission has counted in advance
	upgraded uint64 // a session that becomes global with them
}

func (s *submission) add(txn *tree.Transaction) {
	if s.framed == nil {
		s.framed = output.TakeBuffer()
	}
	s.framed = tree.AppendFramed(s.framed, txn)
}

// submit passes the new transactions to the event loop. If it returns true, the caller must wake the loop. mu
// is held.
func (c *Conn) submit() bool {
	p := &c.pending
	if p.writes == 0 {
		if p.counted > 0 {
			c.s.admission.leave(0, p.counted)
			p.counted = 0
		}
		return false
	}
	c.s.admission.enter(p.writes, p.bytes-p.counted)
	c.s.loop.Submit(p.framed)
	if p.upgraded != 0 {
		c.s.locals.remove(p.upgraded) // later requests for the session are ordered after its upgrade
	}
	output.Recycle(p.framed)
	*p = submission{}
	return true
}

// checkReconfig validates the form of a reconfig and checks that reconfigs are enabled. That setting is about ZooKeeper's
// operation; operators' commands always work. The leader checks the rest.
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
	if !c.command {
		return wire.ErrReconfigDisabled
	}
	if err := c.requireAdmission(auth.Manage); err != nil {
		return wire.ErrReconfigDisabled
	}
	return wire.OK
}

// superIdentities are the identities of transactions that the server makes for operators.
var superIdentities = tree.NewIdentities([]tree.Identity{tree.Super})

// mirrorFrameBytesMax limits requests that copy another cluster. That cluster may have accepted longer requests than
// this one does, and its transactions can be longer than the requests that caused them.
const mirrorFrameBytesMax = 15<<20 + 64<<10

// checkMirror allows operators to copy another cluster into this one.
func (c *Conn) checkMirror(body []byte) wire.ErrorCode {
	if err := c.requireAdmission(auth.Manage); err != nil {
		return wire.ErrNoAuth
	}
	c.frameBytesMax = mirrorFrameBytesMax
	return tree.CheckForm(wire.OpMirror, body, c.reader.Identities, c.s.opt.Settings)
}
