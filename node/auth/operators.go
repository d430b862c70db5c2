package auth

import (
	"net/netip"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/socket"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Operators are the addresses of clients that may manage the cluster without a login. Loopback addresses stand for this
// machine. Its clients must also run as root or as the server's user, and vouch for their connection.
type Operators []netip.Prefix

// Include reports whether a client with these identities may manage the cluster. The super user may from anywhere.
func (o Operators) Include(c *Connection, ids []tree.Identity) bool {
	return IsSuper(ids) || o.Refuse(c) == ""
}

// Refuse returns why a client may not manage the cluster without a login, or "" if it may.
func (o Operators) Refuse(c *Connection) string {
	if refusal := (Gate{Operators: o}).Admit(Manage, c, nil); refusal != nil {
		return refusal.Error()
	}
	return ""
}

func (o Operators) refuse(c *Connection) *RefusalError {
	a, err := netip.ParseAddr(c.Address)
	if err != nil || c.Routed {
		return ErrRouted
	}
	a = a.Unmap().WithZone("")
	here := a.IsLoopback() || c.SameAddress != nil && c.SameAddress()
	if !slices.ContainsFunc(o, func(p netip.Prefix) bool { return p.Contains(a) || here && p.Addr().IsLoopback() }) {
		return ErrAddress
	}
	var p socket.Program
	if c.Program != nil {
		p = c.Program() // a local client can use any address of the machine
	}
	switch {
	case !here && !p.Found:
		return nil
	case !p.Trusted:
		return ErrOtherUser
	case !p.Vouches:
		return ErrForwarder
	}
	return nil
}
