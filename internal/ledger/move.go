package ledger

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/carry"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A move has three steps. Lose decides whether to try. The caller then sends Hello to one server after another, until Greet accepts the
// answer. After that it relays bytes as usual; the move is complete when Moving is false again.

// move is the state of the present move, and the history of earlier ones.
type move struct {
	searching bool   // no server has the session yet
	unsent    []byte // the ledger's own requests
	awaited   int    // replies to those

	count    int
	latestMs [2]int64 // when the last two began, the older first
}

const (
	// patienceShare is the part of the session timeout for which the loss of a server is hidden. A server disconnects its client while at
	// least 1/5 - 1/32 of the timeout is left (rule leave-before-expiry), and this must be less.
	patienceShare = 8
	// Servers that are all short of memory may pass a client around. It must not arrive more often than if it reconnected by itself.
	unstableMs = 1000
)

// Moving reports whether a move is under way.
func (l *Ledger) Moving() bool { return l.move.searching || l.move.awaited > 0 }

// Lose notes that the connection to the server has ended. It returns until when another server may take the session, or else why the client
// must be disconnected.
func (l *Ledger) Lose(nowMs int64) (untilMs int64, end Reason) {
	timeoutMs := int64(l.session.TimeoutMs)
	m := &l.move
	switch {
	case l.stays != None:
		return 0, l.stays
	case l.renewing, l.input.streaming > 0:
		return 0, Interrupted
	case nowMs-l.heardMs > timeoutMs: // each move restarts the session's timeout, which must not keep a dead client alive
		return 0, Silent
	case m.count >= len(m.latestMs) && nowMs-m.latestMs[0] < unstableMs:
		return 0, Unstable
	}
	*m = move{searching: true, count: m.count + 1, latestMs: [2]int64{m.latestMs[1], nowMs}}
	l.input = input{}
	l.progress.rewind()
	l.watches.rewind()
	l.requests.sendAgain()
	return nowMs + timeoutMs/patienceShare, None
}

// Hello returns the connect request that continues the connection.
func (l *Ledger) Hello() []byte {
	request := l.session
	request.LastZxidSeen = max(l.progress.position, l.attached)
	return hello(request, carry.Place{Position: l.progress.position, Attached: l.attached})
}

// Greet takes a server's answer to Hello, and reports whether that server has the session now. If not, it is useless to ask it again.
func (l *Ledger) Greet(frame []byte) (accepted bool) {
	answer, place, accepted := decodeAnswer(frame)
	if !accepted || answer.SessionID != l.session.SessionID || answer.TimeoutMs != l.session.TimeoutMs {
		return false
	}
	l.attached = place.Attached
	b := slices.Concat(l.setup.requests...)
	start := len(b)
	b = wire.RequestHeader{Xid: wire.XidSetWatches, Op: wire.OpSetWatches2}.Append(wire.BeginFrame(b))
	renewal := l.watches.renewal(l.progress.position)
	l.move.unsent = wire.EndFrame(renewal.AppendPersistent(b), start)
	l.move.awaited = len(l.setup.requests) + 1
	l.move.searching = false
	return true
}

// ownReply handles the reply to one of the requests that Greet has prepared. The last one follows all that the client had missed.
func (l *Ledger) ownReply(h wire.ReplyHeader) (end Reason) {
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
