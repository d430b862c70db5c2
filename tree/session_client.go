package tree

import (
	"bytes"
	"slices"
	"strings"
)

// Client is the description of a client that operators see. It contains no password hashes.
type Client struct {
	Address    string   // without a port; "" if it is unknown
	Identities []string // see Identity.Name
}

// nameBytesMax limits the name of an identity, which a client may choose.
const nameBytesMax = 200

// Name returns an identity as operators see it, such as "digest:alice". It is empty for an identity that names no user,
// such as an IP address.
func (id Identity) Name() string {
	user := id.ID
	switch id.Scheme {
	case schemeIP, SchemeAnyUser:
		return ""
	case schemeSuper:
		return schemeSuper
	case schemeDigest:
		user, _, _ = strings.Cut(user, ":")
	}
	name := id.Scheme + ":" + user
	return strings.ToValidUTF8(name[:min(len(name), nameBytesMax)], "\uFFFD")
}

// ClientOf returns the client that has these identities.
func ClientOf(list []Identity) (c Client) {
	for _, id := range list {
		if name := id.Name(); name != "" {
			c.Identities = append(c.Identities, name)
		} else if id.Scheme == schemeIP && c.Address == "" {
			c.Address = id.ID
		}
	}
	return c
}

// Client returns the client that has these identities.
func (ids Identities) Client() Client { return ClientOf(ids.List()) }

// Empty reports whether the list has no identities.
func (ids Identities) Empty() bool { return len(ids.raw) <= 1 }

// rememberedBytesMax limits the identities that servers remember of a session.
const rememberedBytesMax = 512

// Remember merges ids, the identities of a session's current connection, with the identities that were stored for the
// session before. The result has at most rememberedBytesMax bytes, and does not alias ids.
//
// A client that has just reconnected has not logged in yet, so ids has only its address. The result then keeps the
// users that were stored earlier. If ids has more than one identity, it replaces the stored ones.
func (ids Identities) Remember(before Identities) Identities {
	switch {
	case ids.Empty() || bytes.Equal(ids.raw, before.raw):
		return before
	case len(ids.raw) <= rememberedBytesMax && (before.Empty() || ids.raw[0] > 1):
		return Identities{raw: bytes.Clone(ids.raw)}
	}
	list := ids.List()
	if len(list) == 1 {
		list = append(list, slices.DeleteFunc(before.List(), func(id Identity) bool { return id.Scheme == schemeIP })...)
	}
	raw := []byte{0}
	for _, id := range list {
		id.ID = id.ID[:min(len(id.ID), nameBytesMax)]
		if more := appendIdentity(raw, id); len(more) <= rememberedBytesMax {
			raw = more
			raw[0]++
		}
	}
	return Identities{raw: bytes.Clone(raw)}
}

// Expiry describes a session that has expired.
type Expiry struct {
	Session    Session
	Client     Client
	SilenceMs  int64    // for how long its client was silent; 0 if another server decided
	Ephemerals int      // how many znodes ended with it
	Examples   []string // the paths of the first few
	// LoginRefused is set if the session was never used, because a server refused its login. Only the leader knows that.
	LoginRefused bool
}

// LoginRefusedMark says, in a server's report of active sessions, that it has refused the login of the next one. No session has
// this number, so a leader that does not know the mark skips it.
const LoginRefusedMark uint64 = 0

// Ending says why a session ended: its client closed it, it expired, or an operator ended it.
type Ending string

// The reasons why a session ends.
const (
	Closed  Ending = "closed"  // by its client
	Expired Ending = "expired" // by the leader, because its client was silent
	Ended   Ending = "ended"   // by an operator's command
)

// Ending returns why an OpCloseSession transaction ends its session. The transaction's identities are those of the
// client, or of the operator who ended the session.
func (txn *Transaction) Ending() Ending {
	switch {
	case txn.Origin == 0:
		return Expired
	case txn.Request == 0:
		return Ended
	}
	return Closed
}
