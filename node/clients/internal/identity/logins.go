package identity

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// errManyIdentities is returned if a connection would have too many identities.
var errManyIdentities = fmt.Errorf("%w: a connection may have at most %d identities, and at most %d bytes of them",
	auth.ErrRefused, tree.IdentitiesMax, tree.IdentitiesBytesMax)

// addIdentities adds the identities that the connection does not have yet, either all or none.
func (c *Client) addIdentities(ids []tree.Identity) error {
	all := slices.Clip(c.list)
	for _, id := range ids {
		if !slices.Contains(all, id) {
			all = append(all, id)
		}
	}
	encoded, whole := tree.EncodeIdentities(all)
	if !whole {
		return errManyIdentities
	}
	c.list = all
	c.reader.Identities = encoded
	c.resetGuard()
	c.admitted = c.authorizer.providers.SatisfiesRequiredAuth(all)
	c.backsUp = auth.IsBackupOnlyUser(c.authorizer.providers.Policy(), all)
	return nil
}

// Authenticate handles an auth request. The result 'answered' is false if the client should try another server.
func (c *Client) Authenticate(body []byte) (code wire.ErrorCode, answered bool) {
	var p wire.AuthPacket
	r := wire.NewReader(body)
	p.Decode(&r)
	if !r.OK() {
		return wire.ErrMarshalling, true
	}
	ids, err := c.identify(string(p.Scheme), p.Auth)
	if string(p.Scheme) == "ensemble" {
		c.authorizer.countEnsembleAuth(p.Auth, err)
	}
	if err == nil {
		err = c.addIdentities(ids)
	}
	if err != nil {
		c.logFailedLogin(string(p.Scheme), err)
		return wire.ErrAuthFailed, !errors.Is(err, auth.ErrElsewhere)
	}
	return wire.OK, true
}

// identify returns the identities that credentials prove. One of zabkeeper's commands becomes the superuser without
// credentials, if its client is already an operator.
func (c *Client) identify(scheme string, credentials []byte) ([]tree.Identity, error) {
	if scheme == wire.SchemeOperator && c.command && c.May(auth.Manage) {
		c.promoted = c.promoted || !auth.IsSuperUser(c.list)
		return []tree.Identity{tree.Super}, nil
	}
	if scheme == wire.SchemeBackup && c.hasToken {
		return nil, nil
	}
	return c.authorizer.providers.Identify(scheme, credentials, &c.from)
}

// HandleSASL handles a sasl request. Like ZooKeeper, it does not answer a request without a token.
func (c *Client) HandleSASL(body []byte) (token []byte, code wire.ErrorCode, answered bool) {
	var p wire.SASLToken
	r := wire.NewReader(body)
	p.Decode(&r)
	if !r.OK() || p.Token == nil {
		return nil, wire.ErrMarshalling, false
	}
	token, ids, err := c.authorizer.providers.RespondSASLFrom(&c.sasl, p.Token, &c.from)
	if err == nil {
		err = c.addIdentities(ids)
	}
	switch {
	case err == nil:
		if len(ids) > 0 {
			c.LogOutdatedPassword()
		}
		return token, wire.OK, true
	case c.authorizer.providers.RequiresScheme("sasl"):
		code = wire.ErrSessionClosedRequireSASLAuth
	default:
		code = wire.ErrAuthFailed
	}
	c.logFailedLogin("sasl", err)
	return token, code, true
}

// countEnsembleAuth counts an auth request with the scheme "ensemble", by whether the client has named this cluster.
func (a *Authorizer) countEnsembleAuth(name []byte, err error) {
	switch n := &a.log.Counters().Ensemble; {
	case errors.Is(err, auth.ErrElsewhere):
		n.Wrong.Add(1)
	case err != nil: // the scheme is off
	case len(name) == 0 || a.providers.AcceptsAnyEnsembleName():
		n.Any.Add(1)
	default:
		n.Right.Add(1)
	}
}

func (c *Client) logFailedLogin(scheme string, err error) {
	c.LogRefusal(clientlog.LoginFailed, clientlog.Details{Cause: fmt.Errorf("%.20s: %w", scheme, err)})
}

// CertificateIdentities checks the client certificate in Connection().TLS, and returns its identities. The check may take long, so the
// caller need not hold the lock. Pass the results to AddCertificateIdentities.
func (c *Client) CertificateIdentities() ([]tree.Identity, error) {
	return c.authorizer.providers.CertificateIdentities(&c.from)
}

// AddCertificateIdentities adds the identities from a certificate, and reports whether the client may stay.
func (c *Client) AddCertificateIdentities(ids []tree.Identity, err error) bool {
	if err == nil {
		err = c.addIdentities(ids)
	}
	if err != nil {
		c.logFailedLogin("x509", err)
	}
	return err == nil
}

// LogInAsAdmin logs in a client without a session, unless scheme is empty, and returns an error unless it may manage the
// cluster. It logs a refusal, unless the argument 'probing' is true.
func (c *Client) LogInAsAdmin(scheme string, credentials []byte, probing bool) error {
	if scheme != "" {
		ids, err := c.authorizer.providers.Identify(scheme, credentials, &c.from)
		if err == nil {
			err = c.addIdentities(ids)
		}
		if err != nil {
			c.logFailedLogin(scheme, err)
			return fmt.Errorf("the login with the scheme %.20q failed", scheme)
		}
	}
	refusal := c.authorizer.admit(auth.Manage, &c.from, c.list)
	if refusal == nil {
		return nil
	}
	if !probing {
		_ = c.authorizer.logRefusal(refusal, c.remote)
	}
	return refusal
}

// IsLoginRevoked reports whether a change of the policy has taken the client's login away; see auth.IsLoginRevokedOrRoleChanged.
func (c *Client) IsLoginRevoked(before, now *policy.Policy) bool {
	return auth.IsLoginRevokedOrRoleChanged(before, now, &c.sasl, c.list)
}

// LogOutdatedPassword logs a client that has logged in with another password than its user's current one.
func (c *Client) LogOutdatedPassword() {
	outdated, accepted := c.authorizer.providers.Policy().Passwords.Outdated(c.sasl.Conversation())
	if !outdated {
		return
	}
	message := "a client still uses an old password"
	if !accepted {
		message = "a client is connected with a password that is no longer valid, so it cannot log in again"
	}
	c.authorizer.log.LogNotice(clientlog.Notice{Message: message, Who: c.IdentityNames()}, clientlog.Request{Client: c.remote})
}
