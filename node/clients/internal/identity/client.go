package identity

import (
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/audittrail"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Client is the party at the other end of a connection.
type Client struct {
	authorizer *Authorizer
	from       auth.Connection
	remote     string // the client's address, with the port

	list     []tree.Identity
	reader   tree.Reader
	sasl     auth.Login
	admitted bool // authentication is not enforced, or has succeeded
	backsUp  bool // it has logged in as one of the users for backups
	hasToken bool // see SetHasBackupToken
	promoted bool // it is the super user only by wire.SchemeOperator
	access   accessState

	command  bool // it claims to be one of zabkeeper's commands for operators
	hidden   bool // it has connected while only operators were served
	readOnly bool // it has connected while there was no leader
}

// Init prepares a new client, whose only identity is its address. The given tree.Reader supplies the server's settings.
func (c *Client) Init(a *Authorizer, from auth.Connection, remote string, reader tree.Reader) error {
	*c = Client{authorizer: a, from: from, remote: remote, reader: reader}
	return c.addIdentities([]tree.Identity{{Scheme: "ip", ID: from.Address}})
}

// Remote returns the client's address with its port.
func (c *Client) Remote() string { return c.remote }

// Address returns the client's address without its port.
func (c *Client) Address() string { return c.from.Address }

// Connection describes the connection.
func (c *Client) Connection() *auth.Connection { return &c.from }

// TreeReader returns the client's identities, session and limits in the form that the tree's reads take.
func (c *Client) TreeReader() *tree.Reader { return &c.reader }

// Session returns its session; 0 before it has one.
func (c *Client) Session() uint64 { return c.reader.Session }

// Identities returns its identities.
func (c *Client) Identities() []tree.Identity { return c.list }

// IsAdminCLI reports whether the client claims to be one of zabkeeper's commands for operators.
func (c *Client) IsAdminCLI() bool { return c.command }

// SetConnectInfo records whether the connect request claims to come from a command for operators, and in which mode the
// server has accepted it.
func (c *Client) SetConnectInfo(command bool, mode state.Mode) {
	c.command = command
	c.hidden = mode == state.Hidden
	c.readOnly = mode == state.ReadOnly
}

// ReadOnly reports whether its session may only read.
func (c *Client) ReadOnly() bool { return c.readOnly }

// LogRefusal counts and logs a refusal of the client.
func (c *Client) LogRefusal(r *clientlog.Refusal, d clientlog.Details) {
	c.authorizer.log.LogRefusal(r, c.remote, d)
}

// May reports whether the client's address and logins let it do what the given auth.Action describes.
func (c *Client) May(need auth.Action) bool { return c.authorizer.admit(need, &c.from, c.list) == nil }

// Require is May, but logs and returns the refusal.
func (c *Client) Require(need auth.Action) *auth.RefusalError {
	return c.authorizer.logRefusal(c.authorizer.admit(need, &c.from, c.list), c.remote)
}

// HasRequiredLogins reports whether the client has all logins that the server demands.
func (c *Client) HasRequiredLogins() bool { return c.admitted || c.May(auth.UseTree) }

// AuthorizeRequest returns the error with which a request is refused before its body is checked, or wire.OK.
func (c *Client) AuthorizeRequest(op wire.OpCode, body []byte) wire.ErrorCode {
	if c.admitted && !c.hidden && !c.readOnly && !c.backsUp {
		return wire.OK
	}
	return c.checkRestricted(op, body)
}

func (c *Client) checkRestricted(op wire.OpCode, body []byte) wire.ErrorCode {
	if op == wire.OpAuth || op == wire.OpSASL {
		return wire.OK
	}
	if !c.admitted && !c.isPermittedBackupRequest(op, body) && c.Require(auth.UseTree) != nil {
		return wire.ErrSessionClosedRequireSASLAuth
	}
	alwaysAllowed := op == wire.OpPing || op == wire.OpCloseSession
	if c.hidden && !alwaysAllowed && !c.isPermittedBackupRequest(op, body) && c.Require(auth.Manage) != nil {
		return wire.ErrNoAuth
	}
	if c.readOnly && isRefusedInReadOnlyMode(op) {
		return wire.ErrNotReadOnly
	}
	if class := op.Class(); c.backsUp && !alwaysAllowed && (class == wire.ClassWrite || class == wire.ClassReconfig) {
		_ = c.authorizer.logRefusal(auth.ErrBackupUser, c.remote)
		return wire.ErrNoAuth
	}
	return wire.OK
}

// isRefusedInReadOnlyMode reports whether a server without a leader refuses this operation.
func isRefusedInReadOnlyMode(op wire.OpCode) bool {
	switch op.Class() {
	case wire.ClassWrite:
		return op != wire.OpCloseSession
	case wire.ClassReconfig, wire.ClassSync:
		return true
	case wire.ClassUnknown:
		return op == wire.OpCheck
	}
	return false
}

// AdminRefusal returns why the client may not manage the cluster, or "" if it may.
func (c *Client) AdminRefusal() string { return refusalText(c.Require(auth.Manage), &c.from) }

// refusalText returns the cause of a refusal for the client; "" for nil.
func refusalText(refusal *auth.RefusalError, from *auth.Connection) string {
	switch refusal {
	case nil:
		return ""
	case auth.ErrAddress:
		return from.Address + wording.NotInOperators
	default:
		return refusal.Cause
	}
}

// RedactedIdentities returns the client's identities without hashes of passwords.
func (c *Client) RedactedIdentities() (users []wire.ID) {
	for _, id := range c.list {
		if id.Scheme == tree.SchemeAnyUser {
			continue
		}
		user := id.ID
		if id.Scheme == "digest" {
			user, _, _ = strings.Cut(user, ":")
		}
		users = append(users, wire.ID{Scheme: id.Scheme, ID: user})
	}
	return users
}

// AuditActor returns the client as the audit log names it.
func (c *Client) AuditActor() audittrail.Actor {
	return audittrail.Actor{Session: c.reader.Session, Users: c.RedactedIdentities(), Address: c.from.Address}
}
