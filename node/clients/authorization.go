package clients

import (
	"crypto/tls"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Package identity decides who may do what. These methods let the rest of the server ask it.

// AccessRules returns the rules in force; nil for none.
func (s *Service) AccessRules() *access.Rules { return s.authorizer.Rules() }

// AuthorizeAnonymous returns nil if a client without a login may do what the given auth.Action describes. Otherwise it logs and
// returns the refusal.
func (s *Service) AuthorizeAnonymous(need auth.Action, from *auth.Connection, remote string) *auth.RefusalError {
	return s.authorizer.AuthorizeAnonymous(need, from, remote)
}

// AuthorizeAdminOrRootOwner returns an error unless a client with these credentials, as in an auth request, may use the admin commands
// that concern the whole server.
//
// Operators with the given right may use them. So may the owner of the root znode, as in ZooKeeper. But anyone can make up a login and take
// over a root whose ACL is open, so the owner must also have the given permissions on all other znodes.
//
// If access rules are enforced, only operators are admitted. For rules in dry-run mode (trial = true), CheckCommandRules
// logs the clients that would be refused.
func (s *Service) AuthorizeAdminOrRootOwner(need auth.Action, scheme string, credentials []byte, from *auth.Connection, remote string,
	everywhere wire.Perms,
) error {
	return s.authorizer.AuthorizeAdminOrRootOwner(need, scheme, credentials, from, remote, everywhere)
}

// CheckCommandRules returns an error if the access rules keep a client with these credentials from an admin command that concerns all
// znodes.
func (s *Service) CheckCommandRules(name, scheme string, credentials []byte, from *auth.Connection, remote string) error {
	return s.authorizer.CheckCommandRules(name, scheme, credentials, from, remote)
}

// CheckFourLetterWordRules is CheckCommandRules for a four-letter word.
func (s *Service) CheckFourLetterWordRules(word string, c *Conn) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.client.CheckFourLetterWordRules(word)
}

// HandshakeFailed reports a client whose TLS handshake failed. A plain port makes handshakes only for the servers' own keys.
func (s *Service) HandshakeFailed(client string, err error, atPlainPort bool) {
	refusal := clientlog.HandshakeFailed
	if atPlainPort {
		refusal = clientlog.TLSAtPlainPort
	}
	s.log.LogRefusal(refusal, client, clientlog.Details{Cause: err})
}

// AuthenticateTLS gives a new connection the identities from its client's certificate, before the first call of Step. It returns
// false if the connection must be closed.
func (c *Conn) AuthenticateTLS(state *tls.ConnectionState) bool {
	c.tls.Set(&c.s.tlsBuffers, usage.TLSIdleBytes)
	c.mu.Lock()
	c.client.Connection().TLS = state
	c.mu.Unlock()
	ids, err := c.client.CertificateIdentities()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.client.AddCertificateIdentities(ids, err)
}

// ConnectRefusal returns why the client could not open a session on this connection, or nil if it could.
func (c *Conn) ConnectRefusal() *auth.RefusalError {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.client.Require(auth.Connect)
}

// AdminRefusal returns why the client may not manage the cluster, or "" if it may.
func (c *Conn) AdminRefusal() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.client.AdminRefusal()
}

// MayUseTreeOrManage reports whether a client without a session may use the tree, or is an operator. It logs no refusal,
// because a client for which it returns false is not refused, and still gets an answer from the caller.
func (c *Conn) MayUseTreeOrManage() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.client.May(auth.UseTree) || c.client.May(auth.Manage)
}

// LogInAsAdmin logs in a client without a session, unless scheme is empty, and returns an error unless the client may
// manage the cluster. It logs a refusal, unless the argument 'probing' is true, which means that the client only wants
// to know whether it is an operator.
func (c *Conn) LogInAsAdmin(scheme string, credentials []byte, probing bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.client.LogInAsAdmin(scheme, credentials, probing)
	if err == nil {
		c.deadline.Store(0) // the command has its own limits
	}
	return err
}

// RedactedPathOf returns the path of a long message for a client that has sent a four-letter word. Names that this client may
// not see are left out. The caller holds no lock.
func (c *Conn) RedactedPathOf(m *LongMessage) string {
	c.mu.Lock()
	viewer := c.client.PathRedactor()
	c.mu.Unlock()
	return viewer.RedactPath(clientlog.PathOf(m))
}
