package conntrack

import (
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/wire"
)

// The frames of a SASL login cannot be replayed, so after a move the ledger logs in again with its own credentials. It
// does so only if a server has confirmed that the client used the same credentials. So no client gains an identity by a
// move.

// Credentials are the application's SASL credentials; see sasl.Credentials. They also supply the randomness that a
// login needs, which keeps this package deterministic.
type Credentials interface {
	Confirmed(token, answer []byte) bool
	Begin() sasl.ClientConversation
}

// login says how far the client's own login has got.
type login uint8

const (
	anonymous  login = iota
	challenged       // only the present server can complete the login
	confirmed
)

// noteLogin notes an answered sasl request of the client.
func (l *Ledger) noteLogin(request []byte, code wire.ErrorCode, reply []byte) {
	token, answer := tokenIn(request[requestHeadBytes:]), tokenIn(reply[replyHeadBytes:])
	switch {
	case code != wire.OK || len(answer) == 0:
		l.stay(SASL)
	case l.login == anonymous:
		l.login = challenged
	case l.login == challenged && l.options.Credentials.Confirmed(token, answer):
		l.login = confirmed
	default:
		l.stay(SASL)
	}
}

func tokenIn(body []byte) []byte {
	r := wire.NewReader(body)
	return r.Buffer()
}

// beginLogin asks the new server for its challenge.
func (l *Ledger) beginLogin() {
	l.move.login = l.options.Credentials.Begin()
	l.sendToken([]byte{})
}

// continueLogin handles a reply to the ledger's own login. A server may reply to a wrong password without an error
// code, so the login succeeds only if the server's proof is valid.
func (l *Ledger) continueLogin(code wire.ErrorCode, reply []byte) (end Reason) {
	token, done, err := l.move.login.Respond(tokenIn(reply[replyHeadBytes:]))
	if code != wire.OK || err != nil {
		return LoginRefused
	}
	l.move.awaited--
	if done {
		l.move.login = nil
		return None
	}
	l.sendToken(token)
	// Send the setup requests now, to save a round trip. The server's proof still arrives before any frame for the
	// client.
	l.sendSetup()
	return None
}

func (l *Ledger) sendToken(token []byte) {
	l.move.send(wire.XidAuth, wire.OpSASL, (&wire.SASLToken{Token: token}).Append(nil))
}
