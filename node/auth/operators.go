package auth

import (
	"net/netip"
	"slices"

	"github.com/zabkeeper/zabkeeper/tree"
)

// AdminAddresses are the addresses of clients that may manage the cluster without a login. A loopback address stands for
// this machine. Clients on this machine must also run as root or as the server's user. And they must prove that they
// are not forwarding the connection for someone else, as an SSH tunnel does; see package localauth.
type AdminAddresses []netip.Prefix

// MayManage reports whether a client with these identities may manage the cluster. The super user may from anywhere.
func (o AdminAddresses) MayManage(c *Connection, ids []tree.Identity) bool {
	return IsSuperUser(ids) || o.RefusalReason(c) == ""
}

// RefusalReason returns why a client may not manage the cluster without a login, or "" if it may.
func (o AdminAddresses) RefusalReason(c *Connection) string {
	if refusal := (Gate{Operators: o}).Admit(Manage, c, nil); refusal != nil {
		return refusal.Error()
	}
	return ""
}

func (o AdminAddresses) checkAdminOrigin(c *Connection, onlyThisMachine bool) *RefusalError {
	address, err := netip.ParseAddr(c.Address)
	if err != nil || c.Routed {
		return ErrRouted
	}
	address = address.Unmap().WithZone("")
	local := c.IsLocal()
	coversClient := func(p netip.Prefix) bool { return p.Contains(address) || local && p.Addr().IsLoopback() }
	if !slices.ContainsFunc(o, coversClient) {
		return ErrAddress
	}
	found, trusted := false, false
	if c.Program != nil {
		// Look for the client's process even if its address seems remote, because a local client can use any address of
		// the machine.
		found, trusted = c.Program()
	}
	switch {
	case !local && !found && onlyThisMachine:
		return ErrAddressIsNoKey
	case !local && !found:
		return nil
	case !trusted:
		return ErrOtherUser
	case c.MayForward != nil && c.MayForward():
		return ErrForwarder
	}
	return nil
}
