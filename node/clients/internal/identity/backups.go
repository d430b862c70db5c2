package identity

import (
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// SetHasBackupToken records whether the client has proved a token that may copy the data.
func (c *Client) SetHasBackupToken(valid bool) { c.hasToken = valid }

// CheckBackupAccess returns the error with which a wire.OpCopy is refused, or wire.OK. The first result is set if the client has its
// right only because of where it runs.
func (c *Client) CheckBackupAccess(peersEncrypt bool) (byAddress bool, code wire.ErrorCode) {
	byAddress = !c.hasToken && !c.backsUp && !auth.IsSuperUser(c.ownLogins())
	if byAddress && c.authorizer.logRefusal(c.copyRefusal(), c.remote) != nil {
		return false, wire.ErrNoAuth
	}
	if peersEncrypt && c.from.TLS == nil && !c.from.IsLocal() {
		c.LogRefusal(clientlog.CopyNeedsTLS, clientlog.Details{})
		return false, wire.ErrNeedsTLS
	}
	return byAddress, wire.OK
}

// ownLogins returns the identities that the client has proved. It leaves out the super user if the client's address has given that.
func (c *Client) ownLogins() []tree.Identity {
	if c.promoted {
		return slices.DeleteFunc(slices.Clone(c.list), func(id tree.Identity) bool { return id == tree.Super })
	}
	return c.list
}

// copyRefusal returns why the client may not copy the data as an operator, or nil if it may.
func (c *Client) copyRefusal() *auth.RefusalError {
	return c.authorizer.admit(auth.Copy, &c.from, c.ownLogins())
}

// CheckLease returns wire.ErrNoAuth if a well-formed write creates an ephemeral invitation, whose token would give the client a copy
// that its address does not give.
func (c *Client) CheckLease(code wire.OpCode, body []byte) wire.ErrorCode {
	if !c.authorizer.gate.PeersNeedKeys {
		return wire.OK
	}
	if tree.CreatesEphemeralInvitation(code, body) && c.copyRefusal() == auth.ErrAddressIsNoKey {
		_ = c.authorizer.logRefusal(auth.ErrAddressIsNoKey, c.remote)
		return wire.ErrNoAuth
	}
	return wire.OK
}

// isPermittedBackupRequest reports whether a command needs this request to copy the data, or to keep its lease. The right to copy suffices
// for that, also where clients must log in.
func (c *Client) isPermittedBackupRequest(op wire.OpCode, body []byte) bool {
	mayCopy := c.hasToken || c.backsUp
	switch op {
	case wire.OpCreate2, wire.OpExists, wire.OpGetData:
		r := wire.NewReader(body)
		path := string(r.Buffer())
		if path != wire.PathExtensions && !strings.HasPrefix(path, tree.PathInvitations) {
			return false
		}
		mayCopy = mayCopy && op == wire.OpGetData && path == wire.PathExtensions
	case wire.OpCopy, wire.OpSync, wire.OpSetReplyLimit, wire.OpSetWatches, wire.OpSetWatches2, wire.OpPing, wire.OpCloseSession:
	default:
		return false
	}
	return c.command && (mayCopy || c.May(auth.Manage))
}
