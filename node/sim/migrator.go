package sim

import (
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// migrator is the operators' program in runs that begin with a migration. It copies the original ZooKeeper ensemble to
// the cluster, which then takes over. Later it begins to move the clients on to another cluster, but never completes
// that: it undoes the step, or is killed.
type migrator struct {
	*client
	from        *sourceEnsemble
	statusKnown bool // the field 'status' comes from the cluster's reply to the last request
	status      wire.MirrorResponse
	copyID      int64
	filled      int  // how many steps of nextInitialCopyRequest are complete for this copy
	finishing   bool // the cluster may have taken over
	killed      bool // it has begun to put another cluster in charge, and will not undo that
}

// operatorAddress is the address of operators. All other clients have clientAddress.
const operatorAddress, clientAddress = "10.0.0.2", "10.0.0.1"

// startMigration gives all clients sessions of the original, and starts the migrator.
func (w *World) startMigration() {
	m := &migrator{client: w.newConnectingClient(len(w.clients), operatorAddress), from: newSourceEnsemble(w.randomStream(10), len(w.clients))}
	m.user, w.migrator = m, m
	for _, c := range w.clients {
		id := sourceSessionID(c.n)
		c.session, c.password, c.lastZxid = int64(id), zookeeper.SessionPassword(id), zxid.Zxid(m.from.last)
	}
}

// migrated reports whether the cluster has completed its migration, and is in charge of its tree according to s.
func (w *World) migrated(s *server) bool {
	return w.migrator == nil || w.migrator.finishing && s.state.Current().Tree.Mirror().InCharge()
}

func (m *migrator) begin() { m.statusKnown = false }

// next sends the next step when the previous one was answered.
func (m *migrator) next() {
	if len(m.calls) > 0 {
		return
	}
	random := m.w.clientRand
	if random.IntN(50) == 0 { // simulate a new migrator process, which continues the copy
		m.statusKnown = false
	}
	req := wire.MirrorRequest{Step: wire.MirrorStatus}
	switch {
	case !m.statusKnown:
	case !m.finishing && (m.status.Phase == wire.MirrorNone || m.w.faulty && random.IntN(30) == 0):
		req.Step = wire.MirrorBegin // sometimes start over, as if the original lacked transactions that the copy needs
	case m.status.Phase == wire.MirrorNone && m.w.faulty && random.IntN(100) == 0:
		req.Step, m.killed = wire.MirrorHandOver, random.IntN(2) == 0
	case m.status.Phase == wire.MirrorCopying:
		req = m.nextInitialCopyRequest()
	case m.status.Phase == wire.MirrorFollowing && m.status.Zxid == m.from.last:
		req.Step, req.Zxid, m.finishing = wire.MirrorFinish, m.status.Zxid, true
	case m.status.Phase == wire.MirrorFollowing:
		req.Step, req.Entries = wire.MirrorTransactions, m.nextTransactionBatch()
	case m.status.Phase == wire.MirrorHandedOver && !m.killed && random.IntN(10) == 0:
		req.Step, req.Zxid = wire.MirrorFinish, m.status.Zxid
	}
	m.send(&call{kind: "mirror", value: int(req.Step), onReply: m.onStepReply}, wire.OpMirror, req.Append(nil))
}

// nextInitialCopyRequest returns the next step of filling an empty copy.
func (m *migrator) nextInitialCopyRequest() wire.MirrorRequest {
	next := [...]wire.MirrorRequest{
		{Step: wire.MirrorForward, Entries: []byte("10.0.0.3:2181")},
		{Step: wire.MirrorClear},
		{Step: wire.MirrorSessions, Entries: m.from.sessions},
		{Step: wire.MirrorNodes, Entries: m.from.nodes},
		{Step: wire.MirrorFollow, Zxid: m.from.copied},
	}[m.filled]
	next.Copy = m.copyID
	return next
}

// nextTransactionBatch returns the next transactions of the original. Sometimes it repeats some that the copy has.
func (m *migrator) nextTransactionBatch() (batch []byte) {
	next := 0
	for next < len(m.from.log) && m.from.log[next].zxid <= m.status.Zxid {
		next++
	}
	first := max(0, next-m.w.clientRand.IntN(3))
	for _, txn := range m.from.log[first:min(len(m.from.log), next+1+m.w.clientRand.IntN(10))] {
		batch = wire.AppendBuffer(batch, txn.entry)
	}
	return batch
}

func (m *migrator) onStepReply(q *call, h wire.ReplyHeader, r *wire.Reader) {
	step := wire.MirrorStep(q.value)
	m.statusKnown = h.Err == wire.OK
	if !m.statusKnown {
		return // an earlier attempt has had its effect, or the cluster's epoch is still too low
	}
	m.status.Decode(r)
	switch {
	case m.status.Phase == wire.MirrorCopying && m.status.Zxid != m.copyID:
		m.copyID, m.filled = m.status.Zxid, 0
	case m.status.Phase == wire.MirrorCopying && step > wire.MirrorBegin && !m.status.More:
		m.filled++
	}
	if step != wire.MirrorStatus {
		m.w.trace("migration, step %d: phase %d, %s", step, m.status.Phase, zxid.Zxid(m.status.Zxid))
	}
}
