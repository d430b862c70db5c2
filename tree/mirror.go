package tree

import (
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// checkOwnTree returns an error if another cluster is in charge of the tree (see Mirror), and the transaction is not
// one of the few that are allowed then.
func (t *Tree) checkOwnTree(txn *Transaction) wire.ErrorCode {
	switch {
	case t.mirror.phase == wire.MirrorNone || t.allowedInMirror(txn):
		return wire.OK
	case t.mirror.phase >= wire.MirrorHandedOver:
		return wire.ErrSessionMoved // makes clients that are still connected go to the other cluster
	}
	return wire.ErrNotReadOnly
}

// allowedInMirror reports whether a transaction is allowed while the tree is a copy of another cluster, the original. A
// session of the original can be ended only by the original's transactions. Servers can still join, because the znodes
// with their invitations are not part of the copy.
func (t *Tree) allowedInMirror(txn *Transaction) bool {
	switch txn.Op {
	case OpMirror, OpCreateSession, OpSetConfig, OpReconfig, OpSetFormat:
		return true
	case OpAttachSession, OpCloseSession:
		return !t.FromOriginal(txn.Session)
	case OpCreateTTL:
		r := wire.NewReader(txn.Body)
		return isClusterSpecific(r.Buffer())
	case OpMulti:
		// A multi without an origin is the transaction in which a joining server uses its invitation.
		return txn.Origin == 0
	default:
		return false
	}
}

// FromOriginal reports whether a session belongs to the cluster that this tree is a copy of.
func (t *Tree) FromOriginal(session uint64) bool {
	s := t.sessions[session]
	return t.mirror.phase != wire.MirrorNone && s != nil && s.Owner == 0
}

// mirrorSteps describes every step of OpMirror. The steps are requests from an operator's command. A command may repeat
// a step, and several commands may run at once, so each step is refused unless the tree is in a phase that allows it.
var mirrorSteps = [...]struct {
	phases       phases
	validEntries func(entries []byte) bool // checks the entries; nil if there must be none
	do           func(*Tree, *change, *wire.MirrorRequest) wire.ErrorCode
}{
	wire.MirrorStatus:       {anyPhase, nil, func(*Tree, *change, *wire.MirrorRequest) wire.ErrorCode { return wire.OK }},
	wire.MirrorBegin:        {anyPhase, nil, (*Tree).beginCopy},
	wire.MirrorClear:        {copying, nil, (*Tree).clearCopy},
	wire.MirrorSessions:     {copying, validSessionList, (*Tree).copySessions},
	wire.MirrorNodes:        {copying, validNodeList, (*Tree).copyNodes},
	wire.MirrorFollow:       {copying, nil, (*Tree).followOriginal},
	wire.MirrorTransactions: {1 << wire.MirrorFollowing, validTransactionList, (*Tree).replayAll},
	wire.MirrorFinish:       {anyPhase, nil, (*Tree).finishCopy},
	wire.MirrorHandOver:     {anyPhase, nil, (*Tree).handOver},
	wire.MirrorForward:      {anyPhase &^ (1 << wire.MirrorNone), fitsForwardLimit, (*Tree).forwardClients},
}

// phases is a set of phases of a mirror: 1 << phase for each.
type phases uint8

const (
	anyPhase phases = 1<<(wire.MirrorGone+1) - 1
	copying  phases = 1 << wire.MirrorCopying
)

// checkMirror checks the form of an OpMirror and all its entries.
func checkMirror(body []byte) wire.ErrorCode {
	var req wire.MirrorRequest
	r := wire.NewReader(body)
	if req.Decode(&r); !r.OK() {
		return wire.ErrMarshalling
	}
	validEntries := mirrorSteps[req.Step].validEntries
	unexpected := validEntries == nil && len(req.Entries) > 0
	invalid := validEntries != nil && !validEntries(req.Entries)
	if unexpected || invalid {
		return wire.ErrMarshalling
	}
	return wire.OK
}

// mirrorStep applies one step of copying another cluster.
func (t *Tree) mirrorStep(c *change, body []byte, res *Result) wire.ErrorCode {
	if !c.ids.isSuper() {
		return wire.ErrNoAuth
	}
	if code := checkMirror(body); code != wire.OK {
		return code
	}
	var req wire.MirrorRequest
	r := wire.NewReader(body)
	req.Decode(&r)
	step, m := &mirrorSteps[req.Step], &t.mirror
	if step.phases&(1<<m.phase) == 0 {
		return wire.ErrBadArguments
	}
	if step.phases == copying {
		if int64(m.zxid) != req.Copy {
			return wire.ErrBadArguments // another copy has begun
		}
		m.untouched = m.untouched && req.Step == wire.MirrorFollow && req.Zxid == 0
	}
	// The step works on a copy of c. Passing c itself to a function from the table would make the compiler allocate it
	// on the heap in every transaction.
	changeCopy := *c
	code := step.do(t, &changeCopy, &req)
	*c = changeCopy
	if req.Step != wire.MirrorStatus {
		t.history.forget(c.zxid) // a copy changes the tree without events
	}
	if code != wire.OK {
		return code
	}
	res.Mirror = wire.MirrorResponse{
		Phase: m.phase,
		Zxid:  int64(m.zxid),
		Nodes: int64(t.nodes.len() - t.nodes.find(pathConfig).childCount()),
	}
	switch {
	case req.Step == wire.MirrorBegin:
		res.Mirror.LeaseMs = t.LongestLease()
	case req.Step == wire.MirrorClear && c.exhausted():
		res.Mirror.More = true
	case req.Step == wire.MirrorClear && req.Replace:
		res.Outdated = t.outdatedSessions(c)
		res.Mirror.More = len(res.Outdated) > 0
	}
	return wire.OK
}

// beginCopy marks the tree as an unfinished copy of another cluster. Clients cannot see the tree while it has that
// mark.
func (t *Tree) beginCopy(c *change, req *wire.MirrorRequest) wire.ErrorCode {
	m := &t.mirror
	if m.phase == wire.MirrorNone && t.lastLeaf() != nil && !req.Replace {
		return wire.ErrNotEmpty
	}
	*m = Mirror{phase: wire.MirrorCopying, zxid: c.zxid, untouched: m.InCharge() || m.untouched}
	return wire.OK
}

// followOriginal declares the copy complete up to a transaction of the original, the cluster that is being copied. From
// then on, the copy applies the original's transactions.
func (t *Tree) followOriginal(_ *change, req *wire.MirrorRequest) wire.ErrorCode {
	t.mirror.phase, t.mirror.zxid, t.mirror.Readable = wire.MirrorFollowing, zxid.Zxid(req.Zxid), req.Readable
	return wire.OK
}

// finishCopy puts this cluster in charge of the tree.
func (t *Tree) finishCopy(c *change, req *wire.MirrorRequest) wire.ErrorCode {
	m := &t.mirror
	ready := m.phase == wire.MirrorHandedOver || m.phase == wire.MirrorFollowing && c.zxid.Epoch() > m.zxid.Epoch()
	if !ready || int64(m.zxid) != req.Zxid {
		return wire.ErrMirrorBehind
	}
	*m = Mirror{}
	return wire.OK
}

// handOver passes the tree to another cluster, so that this one stops serving clients. It takes two requests. The first
// announces the change, and can be undone with MirrorFinish. The second, which names the zxid of the first, is final.
func (t *Tree) handOver(c *change, req *wire.MirrorRequest) wire.ErrorCode {
	m := &t.mirror
	switch {
	case req.Zxid == 0 && (m.phase == wire.MirrorNone || m.phase == wire.MirrorHandedOver):
		*m = Mirror{phase: wire.MirrorHandedOver, zxid: c.zxid}
	case m.phase == wire.MirrorHandedOver && int64(m.zxid) == req.Zxid:
		m.phase = wire.MirrorGone
	// In phase MirrorGone the request succeeds without a change, because it repeats the final step, whose reply was
	// lost. Every other request that gets here is invalid.
	case m.phase != wire.MirrorGone:
		return wire.ErrBadArguments
	}
	return wire.OK
}

// forwardClients stores the servers to which this cluster forwards the clients that it does not serve.
func (t *Tree) forwardClients(_ *change, req *wire.MirrorRequest) wire.ErrorCode {
	t.mirror.Forward = string(req.Entries)
	return wire.OK
}
