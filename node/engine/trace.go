package engine

import (
	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/tracing"
	"github.com/zabkeeper/zabkeeper/internal/protocol/leaderport"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Each message that a server sends to or receives from another server passes through this file, if anyone wants to see
// it. At the log level "trace", the log gets the message's name, both servers, an epoch and a counter. For 'zabkeeper
// trace', the Recorder also gets the message's operations and paths. Neither gets a message's bytes, which hold the
// clients' data.

// isTracing reports whether anyone wants to see messages. Callers ask once for a whole batch, so that a server usually
// pays nothing per message.
func (e *Engine) isTracing() bool { return e.isTraceLogEnabled() || e.Recorder.Watched() }

func (e *Engine) isTraceLogEnabled() bool {
	return e.opt.Log.GetLevel() <= zerolog.TraceLevel && zerolog.GlobalLevel() <= zerolog.TraceLevel
}

// newTraceMessage returns the description of a message, with the fields that all kinds of message have.
func (e *Engine) newTraceMessage(name string, from, to zxid.ServerID) tracing.Message {
	return tracing.Message{
		From:     uint32(from),
		To:       uint32(to),
		Received: from != e.opt.Self.ID,
		Name:     name,
	}
}

// logMessage logs one message. It adds the detail unless its value is 0.
func (e *Engine) logMessage(t *tracing.Message, detail string, value int) {
	z := zxid.Zxid(t.Zxid)
	e.opt.Log.Trace().Uint32("from", t.From).Uint32("to", t.To).
		Uint32("epoch", uint32(z.Epoch())).Uint64("counter", uint64(z.Counter())).
		Func(func(line *zerolog.Event) {
			if value != 0 {
				line.Int(detail, value)
			}
		}).Msg(t.Name)
}

func (e *Engine) traceSent(rd *replica.Ready) {
	for i := range rd.Election {
		e.traceElection(e.opt.Self.ID, rd.Election[i].To, &rd.Election[i].M)
	}
	for i := range rd.Send {
		e.traceMessage(e.opt.Self.ID, e.serverOfLink[rd.Send[i].Link], &rd.Send[i].M)
	}
}

func (e *Engine) traceReceived(link zab.LinkID, messages []*zab.Message) {
	for _, m := range messages {
		e.traceMessage(e.serverOfLink[link], e.opt.Self.ID, m)
	}
}

func (e *Engine) traceElection(from, to zxid.ServerID, m *election.Message) {
	t := e.newTraceMessage(m.Kind.String(), from, to)
	t.Zxid = uint64(m.Last)
	t.Periodic = m.Kind == election.Heartbeat
	e.logMessage(&t, "leader", int(m.Leader))
	// The transport drops messages for a server that is down. So record a sent message only if its receiver is
	// connected. If a message that was left out arrives all the same, its receiver records it.
	if e.Recorder.Watched() && (t.Received || e.peers.IsConnected(to)) {
		e.Recorder.Add(&t)
	}
}

func (e *Engine) traceMessage(from, to zxid.ServerID, m *zab.Message) {
	t := e.newTraceMessage(replica.KindName(m.Kind), from, to)
	t.Periodic = isPeriodic(m.Kind)
	records := e.Recorder.Records(t.Periodic)
	if records || e.isTraceLogEnabled() {
		t.Zxid = uint64(e.zxidOfMessage(m))
		addRecordsToTrace(&t, m.Runs)
		e.logMessage(&t, "records", t.Transactions)
	}
	switch {
	case from == 0 || to == 0 || m.Kind == zab.Arriving: // the link has ended, or the transport has generated this message locally
	case records:
		if m.Kind == replica.TransactionRequest {
			addRequestsToTrace(&t, m.Payload)
		}
		e.Recorder.Add(&t)
	default:
		e.Recorder.Count(&t)
	}
}

func (e *Engine) traceSnapshot(from, to zxid.ServerID, z zxid.Zxid) {
	t := e.newTraceMessage("snapshot", from, to)
	t.Zxid = uint64(z)
	e.logMessage(&t, "", 0)
	if e.Recorder.Watched() && from != 0 {
		e.Recorder.Add(&t)
	}
}

// isPeriodic reports whether servers send this kind of message even while their clients do nothing. That includes read
// indexes, with which servers confirm that idle sessions are still alive.
func isPeriodic(k zab.Kind) bool {
	switch uint8(k) {
	case leaderport.Ping, leaderport.Pong, leaderport.SessionTouch, leaderport.ReadRequest, leaderport.ReadGrant,
		leaderport.DigestRequest, leaderport.DigestReport:
		return true
	}
	return false
}

// zxidOfMessage returns the zxid that a message without records is about. A message about an epoch has counter 0.
func (e *Engine) zxidOfMessage(m *zab.Message) zxid.Zxid {
	subject := max(m.Zxid, m.Commit)
	switch {
	case m.Kind == zab.NackEpoch:
		return zxid.New(m.Accepted, 0)
	case m.Kind == zab.NewEpoch, subject == 0 && m.Epoch != 0:
		return zxid.New(m.Epoch, 0)
	case subject == 0 && m.Kind >= zab.PassThrough:
		return zxid.New(e.replica.Core().Last().Epoch(), 0)
	}
	return subject
}

// addRecordsToTrace adds the records of a proposal to t. It sets t.Zxid to the last record, which is also the zxid of the
// acknowledgement.
func addRecordsToTrace(t *tracing.Message, runs [][]byte) {
	for _, run := range runs {
		for {
			r, err := record.Decode(run)
			if err != nil {
				break // the end of the run
			}
			t.Zxid = uint64(r.Zxid)
			t.Transactions++
			if r.Kind == record.Transaction {
				addTransactionToTrace(t, r.Body(), r.Zxid)
			} else {
				t.AddOperation(tracing.Operation{Op: r.Kind.String(), Zxid: uint64(r.Zxid)}, nil)
			}
			run = run[len(r.Raw):]
		}
	}
}

// addRequestsToTrace adds the transactions that a follower forwards.
func addRequestsToTrace(t *tracing.Message, framed []byte) {
	tree.EachFramed(framed, func(encoded []byte) {
		t.Transactions++
		addTransactionToTrace(t, encoded, 0)
	})
}

// addTransactionToTrace adds the operations of an encoded transaction to t, until t is full.
func addTransactionToTrace(t *tracing.Message, encoded []byte, z zxid.Zxid) {
	if t.Cut {
		return
	}
	var txn tree.Transaction
	if tree.DecodeTransaction(encoded, &txn) != nil {
		t.AddOperation(tracing.Operation{Op: "unreadable", Zxid: uint64(z)}, nil)
		return
	}
	operation := tracing.Operation{Op: operationName(&txn), Zxid: uint64(z)}
	hasSteps := false
	for step := range txn.Steps {
		hasSteps = true
		if txn.Op == tree.OpMulti {
			operation.Op = stepName(step.Op)
			operation.Multi = true
		}
		if !t.AddOperation(operation, step.Path) {
			return
		}
	}
	if !hasSteps {
		t.AddOperation(operation, nil)
	}
}

func operationName(txn *tree.Transaction) string {
	switch {
	case txn.IsBarrier():
		return "barrier"
	case txn.Op == tree.OpCreate2:
		return stepName(wire.OpCreate2)
	}
	return txn.Op.String()
}

// stepName returns the name of an operation. It shows create2 as create, because the two differ only in their replies.
func stepName(op wire.OpCode) string {
	if op == wire.OpCreate2 {
		op = wire.OpCreate
	}
	return op.String()
}
