package auth

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Gate is the only place that decides whether a client is admitted, on every way into a server: client ports, proxies, the
// web page and admin commands. Access lists apply after it.
type Gate struct {
	Logins    *Providers
	Operators AdminAddresses
	// PeersNeedKeys says that a server needs a certificate or a secret to join. Another machine's address then gives no copy either.
	PeersNeedKeys bool
}

// Action is what a client wants to do.
type Action uint8

// The values of Action. All include Connect, and Copy includes Manage.
const (
	Connect Action = iota // reach the point where it can log in
	UseTree               // read or change znodes, or see their names
	Manage                // what only operators may do
	Copy                  // get a copy of all data, as an operator
)

// RefusalError says why a client is not admitted. The variables below are its only values, so that each cause can be logged
// separately.
type RefusalError struct {
	Cause   string
	Setting string // the setting that causes the refusal
}

func (r *RefusalError) Error() string { return r.Cause }

// The refusals.
var (
	ErrPlain          = &RefusalError{"this server's clients must use TLS, also over HTTP; use the address in admin_tls", "[tls]"}
	ErrPlainRemotely  = &RefusalError{"clients on other machines, or behind a load balancer, must use TLS", "tls.unified"}
	ErrNoCertificate  = &RefusalError{"this server's clients need a certificate that it trusts, also over HTTP", "tls.clients"}
	ErrNoLogin        = &RefusalError{"this server serves only clients that have logged in", "enforce_auth"}
	ErrRouted         = &RefusalError{"clients of a proxy or load balancer may not do that; connect to a server directly", "operators"}
	ErrAddress        = &RefusalError{"the client's address is not in operators", "operators"}
	ErrAddressIsNoKey = &RefusalError{"the servers need a key to join, so an address in operators gives no copy of the data", "backup_users"}
	ErrOtherUser      = &RefusalError{"on the server's machine, only root and the server's own user may do that", "operators"}
	ErrForwarder      = &RefusalError{"the connection may come through a tunnel; connect directly", "operator_proof"}
	ErrBackupUser     = &RefusalError{"a login for backups may change nothing", "backup_users"}
	ErrNotOwner       = &RefusalError{"only the super user and operators may do that, or a login that the root znode's ACL names " +
		"and that no other ACL keeps out", "super_digest"}
)

// Port is what a client port demands of its connections.
type Port struct {
	TLS         bool // it accepts no plain connections
	Certificate bool // clients with TLS must present a certificate
}

// Admit returns why a client with these identities may not do something, or nil if it may.
func (g Gate) Admit(need Action, c *Connection, ids []tree.Identity) *RefusalError {
	if c.Internal {
		return nil
	}
	if c.RemoteNeedsTLS && c.TLS == nil && !c.IsLocal() {
		return ErrPlainRemotely
	}
	if refusal := c.checkTLSForHTTP(); refusal != nil {
		return refusal
	}
	needsOperator := need == Manage || need == Copy
	switch {
	case need == UseTree && !g.Logins.SatisfiesRequiredAuth(ids):
		return ErrNoLogin
	case needsOperator && g.Logins != nil && IsBackupOnlyUser(g.Logins.Policy(), ids):
		return ErrBackupUser
	case needsOperator && !IsSuperUser(ids):
		return g.Operators.checkAdminOrigin(c, need == Copy && g.PeersNeedKeys)
	}
	return nil
}

// checkTLSForHTTP applies the TLS requirements of the client ports to a connection that came to an HTTP port. It
// returns nil if at least one client port would have accepted the connection.
func (c *Connection) checkTLSForHTTP() *RefusalError {
	if !c.HTTP {
		return nil // a client port has already checked its own requirements
	}
	refusal := ErrPlain
	for _, p := range c.Ports {
		switch {
		case p.TLS && c.TLS == nil:
			refusal = ErrPlain
		case p.TLS && p.Certificate && len(c.TLS.VerifiedChains) == 0:
			refusal = ErrNoCertificate
		default:
			return nil
		}
	}
	return refusal
}

// IsSuperUser reports whether a client has logged in as the super user.
func IsSuperUser(ids []tree.Identity) bool {
	return slices.ContainsFunc(ids, func(id tree.Identity) bool { return id.Scheme == tree.Super.Scheme })
}

// IsBackupOnlyUser reports whether a client has logged in as a user for backups, and not as the super user.
func IsBackupOnlyUser(p *policy.Policy, ids []tree.Identity) bool {
	isListed := func(id tree.Identity) bool { return slices.Contains(p.BackupUsers, id.Scheme+":"+id.ID) }
	return len(p.BackupUsers) > 0 && !IsSuperUser(ids) && slices.ContainsFunc(ids, isListed)
}
