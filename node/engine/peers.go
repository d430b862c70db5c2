package engine

import (
	"io"
	"slices"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// sendAll passes messages to the transport, all messages of a link together.
func (e *Engine) sendAll(rd *replica.Ready) {
	if e.isTracing() {
		e.traceSent(rd)
	}
	for i := range rd.Election {
		o := &rd.Election[i]
		if o.M.Kind == election.Heartbeat {
			e.addTimingAndDiskStats(o.To, &o.M)
		}
		e.peers.SendElection(o.To, &o.M)
	}
	e.sentTo = e.sentTo[:0]
	for i := range rd.Send {
		if id := rd.Send[i].Link; !slices.Contains(e.sentTo, id) {
			e.sentTo = append(e.sentTo, id)
			e.sendOn(id, rd.Send[i:])
		}
	}
	for _, id := range rd.Close {
		e.peers.CloseLink(id)
	}
	if rd.Dial != 0 {
		e.peers.Dial(rd.Dial)
	}
}

// sendObserverKeepAlives keeps an observer connected to the other observers, which get no heartbeats from it
// (rule observers-ignore-each-other).
func (e *Engine) sendObserverKeepAlives() {
	if e.replica.Core().Voter() {
		return
	}
	for _, p := range e.peers.Peers() {
		if e.replica.Election().Knows(p.ID) {
			e.peers.SendKeepAlive(p.ID)
		}
	}
}

// sendOn picks the messages for the given link from the list, and sends them.
func (e *Engine) sendOn(id zab.LinkID, messages []zab.Outbound) {
	for i := range messages {
		if messages[i].Link == id {
			e.sendBuffer = append(e.sendBuffer, messages[i].M)
		}
	}
	if e.HasDiskBacklog() {
		e.peers.Send(id, e.sendBuffer)
	} else {
		e.peers.SendNow(id, e.sendBuffer)
	}
	e.sendBuffer = reuse.Emptied(e.sendBuffer)
}

// ElectionMessage implements peer.Handler.
func (e *Engine) ElectionMessage(m *election.Message) {
	e.notePeerProgress(m.From, zab.Incarnation{}, m.Last)
	arrived := e.host.Now()
	e.inbox.add(event{do: func() {
		if e.isTracing() {
			e.traceElection(m.From, e.opt.Self.ID, m)
		}
		e.measureRoundTrip(m, arrived)
		e.replica.ElectionMessage(m)
	}})
	e.wake(true)
}

// OnConnectionRefused implements peer.Handler.
func (e *Engine) OnConnectionRefused(id zxid.ServerID) {
	e.Post(func() { e.replica.Election().Refused(id) })
}

// LinkUp implements peer.Handler.
func (e *Engine) LinkUp(id zab.LinkID, server zxid.ServerID, inc zab.Incarnation) {
	e.Post(func() {
		e.serverOfLink[id] = server
		e.replica.Core().LinkUp(id, server, inc)
	})
}

// LinkDown implements peer.Handler.
func (e *Engine) LinkDown(id zab.LinkID, why error) {
	e.Post(func() {
		e.opt.Log.Debug().Uint64("link", uint64(id)).AnErr("why", why).Msg("link down")
		e.logLostLink(id, why)
		e.replica.Core().LinkDown(id)
		delete(e.serverOfLink, id)
	})
}

// DialFailed implements peer.Handler.
func (e *Engine) DialFailed(id zxid.ServerID, refused bool) {
	e.Post(func() { e.replica.Core().DialFailed(id, refused) })
}

// OnMessages implements peer.Handler.
func (e *Engine) OnMessages(id zab.LinkID, m []*zab.Message) {
	e.inbox.add(event{link: id, messages: slices.Clone(m)}) // the transport reuses the slice
	e.wake(true)
}

// noopTransport is the transport of a standalone server.
type noopTransport struct{}

func (noopTransport) SendElection(zxid.ServerID, *election.Message) {}
func (noopTransport) Send(zab.LinkID, []zab.Message)                {}
func (noopTransport) SendNow(zab.LinkID, []zab.Message)             {}
func (noopTransport) Dial(zxid.ServerID)                            {}
func (noopTransport) CloseLink(zab.LinkID)                          {}
func (noopTransport) Peers() []addressing.Contact                   { return nil }
func (noopTransport) SetPeers([]addressing.Contact)                 {}
func (noopTransport) SendKeepAlive(zxid.ServerID)                   {}
func (noopTransport) IsConnected(zxid.ServerID) bool                { return false }

func (noopTransport) SendSnapshot(_ zab.LinkID, _ zxid.Zxid, _ io.ReaderAt, _ int64, done func(error)) {
	done(nil)
}
