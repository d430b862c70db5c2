// Package conntrack follows the frames of a client's connection, and knows what another server needs to continue it (package resume). It
// makes all decisions of a balancer about one connection, and uses neither a clock nor sockets.
//
// Contract.
//
//   - The client gets frames that an unbroken connection could have given it, or else the connection must end. No answer is guessed.
//   - An operation that the ledger does not know prevents a move. So does a server's notice that the connection has state which
//     only it knows.
//   - The ledger neither answers nor sends a ping, so the timers of both sides stay true. It hides the loss of a server so briefly that
//     the client is still disconnected before its session can expire.
//   - The caller guards a Ledger with a lock. Each direction may have its own goroutine.
package conntrack

import (
	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Options are what a balancer gives a ledger.
type Options struct {
	Memory      Memory
	Credentials Credentials // nil if a SASL login prevents a move
	// PipelineWrites sends a write although earlier reads are unanswered. If the server carries it out and is then lost, no other one can
	// answer those reads, and the connection ends.
	PipelineWrites bool
}

// Ledger is the state of one connection.
type Ledger struct {
	session wire.ConnectRequest // continues the session
	terms   resume.Terms        // of the latest server
	options Options
	memory  account

	progress progress
	requests requests
	input    input
	watches  watches
	setup    setup
	login    login
	renewing bool // the client has got some events of the oldest request, a setWatches

	stalled bool  // see NoteStall
	heardMs int64 // when the client last sent something
	move    move

	stays   Reason // why the connection can no longer move; None if it can
	passing bool   // for that reason, the ledger has forgotten its state, and only passes bytes on
}

// Offer returns the connect request for a client that has just connected.
func Offer(request wire.ConnectRequest) []byte { return hello(request, resume.Place{}) }

func hello(request wire.ConnectRequest, from resume.Place) []byte {
	request.HasReadOnly = true
	return wire.EndFrame(from.Append(request.Append(wire.BeginFrame(nil))), 0)
}

// Open takes the server's answer to Offer, and returns the answer for the client. The ledger is nil if the server does not take part; the
// connection then needs none.
func Open(request wire.ConnectRequest, frame []byte, o Options, nowMs int64) (_ *Ledger, forClient []byte) {
	answer, terms, accepted := decodeAnswer(frame)
	answer.HasReadOnly = request.HasReadOnly
	forClient = wire.EndFrame(answer.Append(wire.BeginFrame(nil)), 0)
	if !accepted {
		return nil, forClient
	}
	l := &Ledger{terms: terms, options: o, memory: account{shared: o.Memory}, heardMs: nowMs}
	l.session = wire.ConnectRequest{TimeoutMs: answer.TimeoutMs, SessionID: answer.SessionID, Password: answer.Password[:]}
	l.progress.position = terms.Position
	return l, forClient
}

func decodeAnswer(frame []byte) (answer wire.ConnectResponse, terms resume.Terms, accepted bool) {
	r := wire.NewReader(frame[wire.FrameHeaderBytes:])
	answer.Decode(&r)
	terms, accepted = resume.DecodeTerms(r.Rest())
	return answer, terms, accepted && r.OK()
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

// forgetIfStaying drops what only a move needs, unless one is under way.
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

// count updates the shared memory, and reports whether that is within its limit.
func (l *Ledger) count() (fits bool) {
	return l.memory.set(l.requests.memory() + l.input.memory() + l.watches.memory() + l.setup.bytes)
}
