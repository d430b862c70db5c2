// Package sasl implements SASL mechanisms, the client's and the server's side. It only
// computes tokens; packages client, node and peerlogin transport them.
//
// A Mechanism starts one Conversation for every connection that logs in. The conversation
// answers the client's tokens until it knows the client's identity or refuses the login.
// After that it refuses all tokens.
package sasl

import (
	"errors"
	"net/netip"
)

// ErrRefused means that the server refused a client's token.
var ErrRefused = errors.New("login refused")

// ErrServer means that the server sent a wrong token, so the client must not trust it.
var ErrServer = errors.New("the server did not prove itself")

// Mechanism is the server's side of a way to log in.
type Mechanism interface {
	// Takes reports whether a conversation that begins with this token belongs to the
	// mechanism.
	Takes(first []byte) bool
	Begin() Conversation
}

// Conversation is the server's side of one login.
type Conversation interface {
	// Respond answers a token. It does not keep the slice.
	Respond(token []byte) ([]byte, error)
	// Name returns the user, or false if the login is not complete.
	Name() (string, bool)
}

// AddressChecker is a Conversation whose credentials can be restricted to certain client addresses. It refuses such
// credentials unless SetAddress was called.
type AddressChecker interface {
	SetAddress(client netip.Addr)
}

// Aliased is a Conversation whose user can also have the rights of a second name.
type Aliased interface {
	// Alias returns the second name after a complete login, or "" if there is none.
	Alias() string
}

// ClientConversation is the client's side of one login.
type ClientConversation interface {
	// First returns the first token.
	First() ([]byte, error)
	// Respond answers the server's token. If the result 'done' is true, the login is complete and the server has proved
	// its identity.
	Respond(token []byte) (answer []byte, done bool, err error)
}
