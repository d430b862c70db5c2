package identity

import (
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
	byAddress = !c.hasToken && !c.backsUp && !auth.IsSuperUser(c.list)
	if byAddress && c.Require(auth.Manage) != nil {
		return false, wire.ErrNoAuth
	}
	if peersEncrypt && c.from.TLS == nil && !c.from.IsLocal() {
		c.LogRefusal(clientlog.CopyNeedsTLS, clientlog.Details{})
		return false, wire.ErrNeedsTLS
	}
	return byAddress, wire.OK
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
