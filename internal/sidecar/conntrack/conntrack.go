// Package conntrack tracks the frames of a client's connection in a Ledger, which holds all that another server needs
// to resume the connection (package resume). It makes all of a balancer's decisions about one connection, and uses
// neither a clock nor sockets.
//
// Contract.
//
//   - The client gets only frames that an unbroken connection could have given it. If the ledger cannot ensure
//     that, the connection must end. The ledger never guesses a reply.
//   - An operation that the ledger does not know prevents a move to another server. So does a server's notice that it
//     holds state for the connection which no other server has.
//   - The ledger relays pings, but never answers or creates one itself, so the timers of both sides stay accurate. It
//     hides the loss of a server only briefly: if the move fails, the client is still disconnected before its session
//     can expire.
//   - The caller guards a Ledger with a lock. Each direction may have its own goroutine.
package conntrack

import (
	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Options are what a balancer gives a ledger.
type Options struct {
	Memory      Memory
	Buffers     Buffers     // nil to allocate each
	Credentials Credentials // nil if a SASL login prevents a move
	// PipelineWrites sends a write even while earlier reads await their replies. If the server applies the write and is
	// then lost, the connection ends, because no other server can answer those reads from the state before the write.
	PipelineWrites bool
	// AsLogged changes the body of a write as servers do. It must be tree.AsLogged, which is in a higher layer.
	AsLogged func(op wire.OpCode, body []byte) []byte
}

// Ledger is the state of one client connection that a balancer needs in order to move it to another server.
type Ledger struct {
	session wire.ConnectRequest // the request that resumes the session
	terms   resume.Terms        // what the latest server has offered
	options Options
	memory  account

	progress progress
	requests requests
	input    input
	watches  watches
	setup    setup
	login    login
	renewing bool // the oldest request is a setWatches, and the client has got some of its events

	stalled bool  // see NoteStall
	heardMs int64 // when the client last sent something
	move    move

	stays   Reason // why the connection can no longer move; None if it can
	passing bool   // the connection cannot move, so the ledger has dropped its state and only relays bytes
}

// Offer returns the connect request for a client that has just connected.
func Offer(request wire.ConnectRequest) []byte { return hello(request, resume.Checkpoint{}) }

func hello(request wire.ConnectRequest, from resume.Checkpoint) []byte {
	request.HasReadOnly = true
	return wire.EndFrame(from.Append(request.Append(wire.BeginFrame(nil))), 0)
}

// Open processes the server's reply to Offer, and returns the reply for the client. The ledger is nil if the server
// does not offer to resume connections; the connection then needs no ledger.
func Open(request wire.ConnectRequest, frame []byte, o Options, nowMs int64) (_ *Ledger, forClient []byte) {
	reply, terms, accepted := decodeConnectReply(frame)
	reply.HasReadOnly = request.HasReadOnly
	forClient = wire.EndFrame(reply.Append(wire.BeginFrame(nil)), 0)
	if !accepted {
		return nil, forClient
	}
	if o.Buffers == nil {
		o.Buffers = heap{}
	}
	l := &Ledger{terms: terms, options: o, memory: account{shared: o.Memory}, heardMs: nowMs}
	l.session = wire.ConnectRequest{TimeoutMs: reply.TimeoutMs, SessionID: reply.SessionID, Password: reply.Password[:]}
	l.progress.position = terms.Position
	return l, forClient
}

func decodeConnectReply(frame []byte) (reply wire.ConnectResponse, terms resume.Terms, accepted bool) {
	r := wire.NewReader(frame[wire.FrameHeaderBytes:])
	reply.Decode(&r)
	terms, accepted = resume.DecodeTerms(r.Rest())
	return reply, terms, accepted && r.OK()
}

// Close gives back the ledger's memory.
func (l *Ledger) Close() { l.memory.close() }

// Stays returns why the connection can never move again; None if it can.
func (l *Ledger) Stays() Reason { return l.stays }

// GetsHeartbeats reports whether the present server has promised to send something regularly, even to an idle client.
func (l *Ledger) GetsHeartbeats() bool { return l.terms.Heartbeats }

// stay prevents further moves.
func (l *Ledger) stay(why Reason) {
	if l.stays == None {
		l.stays = why
	}
	l.forgetIfStaying()
}

// forgetIfStaying drops the state that only a move needs, once the connection can no longer move. It does nothing while
// a move is under way.
func (l *Ledger) forgetIfStaying() {
	if l.stays == None || l.passing || l.Moving() {
		return
	}
	l.passing = true
	l.watches = watches{}
	l.setup = setup{}
	l.requests.dropSent()
	l.count()
}

// count reports the ledger's current size to the shared Memory, and returns false if it has grown beyond the limit.
func (l *Ledger) count() (fits bool) {
	return l.memory.set(l.requests.memory() + l.input.memory() + l.watches.memory() + l.setup.bytes)
}
