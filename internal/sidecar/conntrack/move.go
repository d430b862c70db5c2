package conntrack

import (
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A move has three steps. Lose decides whether to try. The caller then sends Hello to one server after another, until
// Greet accepts the reply. After that it relays bytes as usual; the move is complete when Moving is false again.

// move is the state of the present move, and the history of earlier ones.
type move struct {
	searching bool                    // no new server has taken over the session yet
	unsent    []byte                  // the ledger's own requests
	awaited   int                     // how many replies to those requests are outstanding
	login     sasl.ClientConversation // nil unless the next reply belongs to the ledger's own login

	count    int
	latestMs [2]int64 // when the last two moves began, the older first
}

const (
	// patienceShare limits a move to 1/8 of the session timeout; for that long, the loss of a server is hidden from the
	// client. When a server disconnects its client, at least (1/5 - 1/32) of the timeout is still left
	// (rule leave-before-expiry), and a move must take less than that.
	patienceShare = 8
	// unstableMs is the period within which a connection may move only twice. If all servers are short of memory, each
	// of them may drop the connection in turn. The limit keeps the balancer from then connecting to them more often
	// than the client would if it reconnected by itself.
	unstableMs = 1000
)

// Moving reports whether a move is under way.
func (l *Ledger) Moving() bool { return l.move.searching || l.move.awaited > 0 }

// Waits reports whether a move is under way, or a request awaits its reply. Requests no longer count once the ledger
// only relays bytes.
func (l *Ledger) Waits() bool { return l.Moving() || !l.passing && l.requests.oldest() != nil }

// MayMove reports whether Lose would try a move now.
func (l *Ledger) MayMove(nowMs int64) bool { return l.obstacle(nowMs) == None }

// AtRest reports whether this is a good moment for a voluntary move: the client is alive, and no request is in flight.
func (l *Ledger) AtRest(nowMs int64) bool {
	alive := nowMs-l.heardMs < int64(l.session.TimeoutMs)/2
	return alive && l.MayMove(nowMs) && !l.Waits()
}

func (l *Ledger) obstacle(nowMs int64) Reason {
	m := &l.move
	switch {
	case l.stays != None:
		return l.stays
	case l.renewing, l.input.streaming > 0, l.login == challenged:
		return Interrupted
	case nowMs-l.heardMs > int64(l.session.TimeoutMs): // each move restarts the session's timeout, which must not keep a dead client alive
		return Silent
	case m.count >= len(m.latestMs) && nowMs-m.latestMs[0] < unstableMs:
		return Unstable
	}
	return None
}

// Lose records that the connection to the server has ended. It returns the deadline by which another server must take
// the session, or else the reason why the client must be disconnected.
func (l *Ledger) Lose(nowMs int64) (untilMs int64, end Reason) {
	if why := l.obstacle(nowMs); why != None {
		return 0, why
	}
	m := &l.move
	*m = move{searching: true, count: m.count + 1, latestMs: [2]int64{m.latestMs[1], nowMs}}
	l.input = input{}
	l.progress.rewind()
	l.watches.rewind()
	l.requests.sendAgain()
	return nowMs + int64(l.session.TimeoutMs)/patienceShare, None
}

// Hello returns the connect request that resumes the connection on another server.
func (l *Ledger) Hello() []byte {
	request := l.session
	request.LastZxidSeen = max(l.progress.position, l.terms.Attached)
	return hello(request, resume.Checkpoint{Position: l.progress.position, Attached: l.terms.Attached})
}

// Greet processes a server's reply to Hello, and reports whether that server has taken over the session. If it has not,
// asking the same server again is pointless.
func (l *Ledger) Greet(frame []byte) (accepted bool) {
	reply, terms, accepted := decodeConnectReply(frame)
	if !accepted || reply.SessionID != l.session.SessionID || reply.TimeoutMs != l.session.TimeoutMs {
		return false
	}
	l.terms = terms
	l.move.searching = false
	if l.login == confirmed {
		l.beginLogin() // first, because a server may demand it before anything else
	} else {
		l.sendSetup()
	}
	return true
}

// sendSetup repeats the requests that have changed the connection, and asks for what the client has missed.
func (l *Ledger) sendSetup() {
	for _, request := range l.setup.requests {
		l.move.send(xidOf(request), opOf(request), request[requestHeadBytes:])
	}
	renewal := l.watches.renewal(l.progress.position)
	l.move.send(wire.XidSetWatches, wire.OpSetWatches2, renewal.AppendPersistent(nil))
}

// send adds a request of the ledger's own.
func (m *move) send(xid int32, op wire.OpCode, body []byte) {
	b := wire.RequestHeader{Xid: xid, Op: op}.Append(wire.BeginFrame(m.unsent))
	m.unsent = wire.EndFrame(append(b, body...), len(m.unsent))
	m.awaited++
}

// HasOwnRequests reports whether the ledger has requests of its own for a move. The caller must then send Unsent, even
// if the client has sent nothing.
func (l *Ledger) HasOwnRequests() bool { return len(l.move.unsent) > 0 }

// ownReply handles the reply to one of the ledger's own requests. The last such reply arrives after all the events and
// receipts that the client had missed, and completes the move.
func (l *Ledger) ownReply(h wire.ReplyHeader, frame []byte) (end Reason) {
	if l.move.login != nil {
		return l.continueLogin(h.Err, frame)
	}
	if h.Err != wire.OK {
		return Refused
	}
	l.move.awaited--
	if l.move.awaited > 0 {
		return None
	}
	end = l.advance(h.Zxid)
	l.forgetIfStaying()
	return end
}
