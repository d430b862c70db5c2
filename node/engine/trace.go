package engine

import (
	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// At level trace, a server logs each message that it sends to or receives from another server: its name, both
// servers, an epoch and a counter. It never logs a message's bytes, which hold the clients' data.

// tracing is asked once for a batch of messages, so that a server pays nothing for each of them at other levels.
func (e *Engine) tracing() bool {
	return e.opt.Log.GetLevel() <= zerolog.TraceLevel && zerolog.GlobalLevel() <= zerolog.TraceLevel
}

// trace logs one message. It adds the detail unless its value is 0.
func (e *Engine) trace(name string, from, to zxid.ServerID, z zxid.Zxid, detail string, value int) {
	e.opt.Log.Trace().Uint32("from", uint32(from)).Uint32("to", uint32(to)).
		Uint32("epoch", uint32(z.Epoch())).Uint64("counter", uint64(z.Counter())).
		Func(func(line *zerolog.Event) {
			if value != 0 {
				line.Int(detail, value)
			}
		}).Msg(name)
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
	e.trace(m.Kind.String(), from, to, m.Last, "leader", int(m.Leader))
}

// traceMessage logs the zxid that a message is about. A proposal is about its last record, as the acknowledgement
// that answers it. A message about an epoch has counter 0.
func (e *Engine) traceMessage(from, to zxid.ServerID, m *zab.Message) {
	subject := max(m.Zxid, m.Commit)
	switch {
	case m.Kind == zab.NackEpoch:
		subject = zxid.New(m.Accepted, 0)
	case m.Kind == zab.NewEpoch, subject == 0 && m.Epoch != 0:
		subject = zxid.New(m.Epoch, 0)
	case subject == 0 && m.Kind >= zab.PassThrough:
		subject = zxid.New(e.replica.Core().Last().Epoch(), 0)
	}
	records := 0
	for _, run := range m.Runs {
		for {
			r, err := record.Decode(run)
			if err != nil {
				break // the end of the run
			}
			subject = r.Zxid
			records++
			run = run[len(r.Raw):]
		}
	}
	e.trace(replica.KindName(m.Kind), from, to, subject, "records", records)
}

func (e *Engine) traceSnapshot(from, to zxid.ServerID, z zxid.Zxid) {
	e.trace("snapshot", from, to, z, "", 0)
}
