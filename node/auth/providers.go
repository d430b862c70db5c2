package auth

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/tree"
)

var (
	// ErrRefused is wrapped if credentials are refused. The client gets an error, and the connection is
	// closed.
	ErrRefused = errors.New("credentials refused")
	// ErrElsewhere is wrapped if the client should try another server. The connection is closed without a
	// reply.
	ErrElsewhere = errors.New("the client wants another ensemble")
	// ErrSettings is wrapped by errors of New.
	ErrSettings = errors.New("wrong authentication settings")
)

// Connection is what the server knows about a client's connection.
type Connection struct {
	Address string               // without the port
	Routed  bool                 // the address is that of a load balancer or proxy, not the client's
	TLS     *tls.ConnectionState // nil without TLS
	// Internal is set if the client is a part of this server. It is always admitted.
	Internal bool

	// RemoteNeedsTLS is set if the client's port admits plain connections only from this machine.
	RemoteNeedsTLS bool

	// HTTP is set if the client has connected to an HTTP port. It must meet the demands of one of Ports.
	HTTP  bool
	Ports []Port

	// SameAddress reports whether both ends have the same address, so that the client runs on this machine.
	SameAddress func() bool
	// Program looks for the client's process on this machine, and reports whether it was found, and whether it runs as
	// root or as this server's user. That takes milliseconds. SameAddress and Program are nil if the client comes
	// through a proxy.
	Program func() (found, trusted bool)
	// MayForward reports whether the client's process may be forwarding the connection for someone else, because it has
	// given no proof to the contrary. It is nil if no such proof is demanded.
	MayForward func() bool
}

// IsLocal reports whether the client runs on this machine. A client of a load balancer may be anywhere.
func (c *Connection) IsLocal() bool {
	address, err := netip.ParseAddr(c.Address)
	return err == nil && !c.Routed && (address.IsLoopback() || c.SameAddress != nil && c.SameAddress())
}

// Provider authenticates clients with one scheme.
type Provider interface {
	// Identify returns the identities for these credentials, or an error that wraps ErrRefused or
	// ErrElsewhere.
	Identify(credentials []byte, conn *Connection) ([]tree.Identity, error)
}

// Options are the settings of authentication.
type Options struct {
	NoDigest        bool   // disables the scheme digest
	DigestAlgorithm string // SHA1 when empty
	SuperDigest     string // user:hash of the super user; empty for none

	// Ensemble are the names that clients may use for this ensemble; "*" allows any. If empty, the scheme is
	// disabled.
	Ensemble []string

	// SASL enables the scheme. Mechanisms are the ways to log in.
	SASL           bool
	Mechanisms     []sasl.Mechanism
	SASLSuperUsers []string
	// SASLAnyUser is a user whose permissions all SASL users have; "" for none.
	SASLAnyUser string
	// KeepRefused keeps the connection open after a failed login.
	KeepRefused bool

	// X509 enables the scheme. X509Super has the subjects of the super users' certificates.
	X509      bool
	X509Super []string

	// Enforce lists schemes. Until a client has an identity of one of these schemes, it may do nothing but log in. If
	// the list is empty, every client is allowed.
	Enforce []string

	// Policy holds what can change while the server runs. If it is set, it replaces SuperDigest, SASLSuperUsers and
	// X509Super, and its passwords are tried after Mechanisms.
	Policy *policy.Current
}

// Providers holds the enabled schemes of a server.
type Providers struct {
	opt      Options
	byScheme map[string]Provider
}

// New returns the schemes that o enables.
func New(o Options) (*Providers, error) {
	if o.Policy == nil {
		o.Policy = new(policy.Current)
		o.Policy.Store(&policy.Policy{SuperDigest: o.SuperDigest, SuperSubjects: o.X509Super, SASLSuperUsers: o.SASLSuperUsers})
	}
	d, err := newDigest(o.DigestAlgorithm, o.Policy)
	if err != nil {
		return nil, err
	}
	p := &Providers{opt: o, byScheme: map[string]Provider{"ip": address{}, "digest": d}}
	if o.NoDigest {
		delete(p.byScheme, "digest")
	}
	if o.SASL {
		p.byScheme["sasl"] = saslScheme{}
	}
	if o.X509 {
		p.byScheme["x509"] = certificate{policy: o.Policy}
	}
	for _, scheme := range o.Enforce {
		if p.byScheme[scheme] == nil {
			return nil, fmt.Errorf("%w: enforced scheme %q is not enabled; enabled are %s", ErrSettings, scheme,
				strings.Join(slices.Sorted(maps.Keys(p.byScheme)), ", "))
		}
	}
	// Add this scheme only after the check above. It gives no identity, so it cannot be enforced.
	if len(o.Ensemble) > 0 {
		p.byScheme["ensemble"] = ensemble(o.Ensemble)
	}
	return p, nil
}

// Policy returns the users, passwords and access rules in force.
func (p *Providers) Policy() *policy.Policy { return p.opt.Policy.Load() }

// Identify authenticates the client of an auth request.
func (p *Providers) Identify(scheme string, credentials []byte, conn *Connection) ([]tree.Identity, error) {
	provider := p.byScheme[scheme]
	if provider == nil {
		return nil, fmt.Errorf("%w: no scheme %q", ErrRefused, scheme)
	}
	return provider.Identify(credentials, conn)
}

// CertificateIdentities returns the identities from a client's TLS certificate (mTLS), if it has one.
func (p *Providers) CertificateIdentities(conn *Connection) ([]tree.Identity, error) {
	x509 := p.byScheme["x509"]
	if conn.TLS == nil || x509 == nil || len(conn.TLS.PeerCertificates) == 0 {
		return nil, nil
	}
	return x509.Identify(nil, conn)
}

// SatisfiesRequiredAuth reports whether a client with these identities satisfies Enforce.
func (p *Providers) SatisfiesRequiredAuth(ids []tree.Identity) bool {
	return len(p.opt.Enforce) == 0 ||
		slices.ContainsFunc(ids, func(id tree.Identity) bool { return slices.Contains(p.opt.Enforce, id.Scheme) })
}

// RequiresScheme reports whether this scheme is enforced.
func (p *Providers) RequiresScheme(scheme string) bool { return slices.Contains(p.opt.Enforce, scheme) }
