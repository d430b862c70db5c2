package certificates

import (
	"cmp"
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

// Options name the files and set the rules for handshakes.
type Options struct {
	// Certificate is the file with the program's own certificate, its key and the chain of authorities. Key
	// is a PEM file with the key if it is separate. Password opens PKCS12 and JKS files.
	Certificate, Key, Password string
	// Trusted is the file with the trusted authorities. If it is empty, the system's authorities are trusted.
	Trusted, TrustedPassword string

	// ClientAuth says whether servers require client certificates (mTLS).
	ClientAuth tls.ClientAuthType
	// CheckClient checks a client after its certificate was verified. If it is nil, all such clients are accepted.
	CheckClient func(c *x509.Certificate, address string) error
	// AnyHost trusts every server with a certificate of a trusted authority. If AnyHost is false, the certificate must
	// also be valid for the host that the program connects to.
	AnyHost bool
	// ByAddress also accepts a certificate for the address that Dial has reached, or for a name of that address, as ZooKeeper does.
	ByAddress  bool
	VersionMin uint16   // 0 means TLS 1.2
	Ciphers    []uint16 // the cipher suites for TLS 1.2; nil means Go's defaults

	// RehearseRenewals tests a renewed certificate in a dry run (see Rehearse) before using it. A certificate passes if
	// the dry run succeeds for one of the hosts that DialledAs returns. If the renewed certificate fails and the
	// current one passes, the current one stays in use. DialledAs may block.
	RehearseRenewals bool
	DialledAs        func() []string
	// CheckRenewal can reject a certificate for dialing that has passed the dry run. It may block, and may be nil.
	CheckRenewal func(current, renewed *x509.Certificate) error

	// Expired is called if the program's own certificate has expired when New reads it. If it is nil, New returns an
	// error instead.
	Expired func(err error)
	// Skipped is called for each certificate in the trust store that is not trusted, because it is unreadable or
	// appears only in the chain of a private key. It is also called with ErrRevocationList. It may be nil.
	Skipped func(err error)
	// Changed is called after changed files were read, with an error if they cannot be used. It is not called again for
	// the same error. It may be nil.
	Changed func(err error)

	// otherTrusted is the other role's Trusted, which decides the dry run of a renewed certificate.
	otherTrusted string
	// onlyRole is the role of a Manager from NewForRoles, and otherwise x509.ExtKeyUsageAny.
	onlyRole x509.ExtKeyUsage
}

// Manager holds the certificates in use. It is safe for concurrent use.
type Manager struct {
	options    Options
	sharedHost string // with FromSecret, the host name in the certificates of all servers; otherwise empty
	// After NewForRoles, each of the two Managers points to the other. Both are nil if one Manager has both roles.
	dialer, acceptor *Manager

	mu           sync.Mutex
	lastCheck    time.Time    // when the files were last checked
	fileVersions fileVersions // at the last try
	failure      string       // why the changed files could not be used at the last try; "" if they could
	server       *tls.Config
	keyPair
	roots   *x509.CertPool // nil means the system's authorities
	trusted []*x509.Certificate

	trustedAsOf fileVersions // with which the trust store was read
	// dryRun is not nil while a renewed certificate is being tested in a dry run. Handshakes wait for this context,
	// which ends when the test is over, or after dryRunWait at the latest.
	dryRun    context.Context
	rejection *rejection // nil unless the certificate in the files has failed its dry run
}

// checkEvery is how often the files are checked for changes, at most.
const checkEvery = time.Second

// New reads the files.
func New(o Options) (*Manager, error) {
	m := &Manager{options: o, lastCheck: time.Now(), fileVersions: o.fileVersions(fileVersions{})}
	return m, m.load()
}

// load reads the files and starts using them. For a renewed certificate, it may start a dry run instead. The trusted
// CAs take effect even if the program's own certificate is unusable, because replacing a CA is how operators lock out a
// leaked key.
func (m *Manager) load() error {
	if m.sharedHost != "" {
		return m.loadSecrets()
	}
	keys, err := m.readKeys()
	trustErr := m.loadTrusted()
	if err != nil {
		return fmt.Errorf("certificate: %w", err)
	}
	if trustErr != nil {
		return trustErr
	}
	if m.options.RehearseRenewals && m.own != nil && !keys.equal(m.keyPair) {
		m.startDryRun(keys)
	} else {
		m.use(keys)
	}
	return nil
}

// loadTrusted starts using the trust store, unless it was read since the last change of the files.
func (m *Manager) loadTrusted() error {
	if m.server != nil && m.trustedAsOf == m.fileVersions {
		return nil
	}
	var roots *x509.CertPool
	var trusted []*x509.Certificate
	if m.options.Trusted != "" {
		s, err := readStore(m.options.Trusted, m.options.TrustedPassword)
		if err != nil {
			return fmt.Errorf("trusted certificates: %w", err)
		}
		for _, why := range s.unreadable {
			if m.options.Skipped != nil {
				m.options.Skipped(fmt.Errorf("%s: %w", m.options.Trusted, why))
			}
		}
		if s.hasRevocationList && m.options.Skipped != nil {
			m.options.Skipped(fmt.Errorf("%s: %w", m.options.Trusted, ErrRevocationList))
		}
		roots = x509.NewCertPool()
		trusted = s.trusted()
		for _, c := range trusted {
			roots.AddCert(c)
		}
		if err := s.checkIssuers(roots); err != nil && m.options.Skipped != nil {
			m.options.Skipped(fmt.Errorf("%s: %w", m.options.Trusted, err))
		}
	}
	m.roots, m.trusted = roots, trusted
	m.trustedAsOf = m.fileVersions
	m.use(m.keyPair)
	return nil
}

// use sets the keys for all later handshakes, and applies the current authorities to them.
func (m *Manager) use(keys keyPair) {
	server := &tls.Config{MinVersion: max(m.options.VersionMin, tls.VersionTLS12), CipherSuites: m.options.Ciphers,
		ClientAuth: m.options.ClientAuth, ClientCAs: m.roots}
	if keys.own != nil {
		server.Certificates = []tls.Certificate{*keys.own}
	}
	m.keyPair, m.server = keys, server
}

func (m *Manager) readKeys() (keys keyPair, _ error) {
	o := &m.options
	if o.Certificate == "" {
		return keyPair{}, nil
	}
	s, err := readStore(o.Certificate, o.Password)
	if err != nil {
		return keyPair{}, err
	}
	key := s.keyFor(cmp.Or(o.onlyRole, x509.ExtKeyUsageServerAuth))
	if keys.own, err = m.completeKey(s, key); err != nil {
		return keyPair{}, err
	}
	keys.dialing = keys.own
	if other := s.keyFor(cmp.Or(o.onlyRole, x509.ExtKeyUsageClientAuth)); other != key {
		keys.dialing, err = m.completeKey(s, other)
	}
	return keys, err
}

// completeKey checks a key of a store, which may be nil. Options.Key takes its place.
func (m *Manager) completeKey(s *store, own *tls.Certificate) (*tls.Certificate, error) {
	o := &m.options
	if o.Key != "" {
		b, err := readFile(o.Key)
		if err != nil {
			return nil, err
		}
		text := textfile.Decode(b)
		key, err := decodePEM(text, o.Password)
		if err != nil || key.own == nil {
			return nil, fmt.Errorf("%s: %w", o.Key, errors.Join(err, errNoKey, textfile.Check("it", text)))
		}
		own = chainOf(key.own.PrivateKey, s.certificates)
	}
	if own == nil {
		return nil, fmt.Errorf("%s: %w", o.Certificate, errNoKey)
	}
	if len(own.Certificate) == 0 {
		return nil, fmt.Errorf("%s: %w", o.Certificate, errNoCertificate)
	}
	if !isPair(own) {
		return nil, fmt.Errorf("%s: %w", o.Certificate, errors.Join(append(s.unreadable, errOtherKey)...))
	}
	if time.Now().After(own.Leaf.NotAfter) {
		err := fmt.Errorf("%s: it expired on %s", o.Certificate, own.Leaf.NotAfter.Format(time.DateOnly))
		if o.Expired == nil || m.server != nil { // keep the certificate in use
			return nil, err
		}
		o.Expired(err)
	}
	return own, nil
}

var (
	errNoKey    = errors.New("it contains no private key")
	errOtherKey = errors.New("the private key does not belong to the first certificate in it")
)

// isPair reports whether certificate and key belong together. They may not while both files are being
// replaced.
func isPair(c *tls.Certificate) bool {
	key, ok := c.PrivateKey.(crypto.Signer)
	if !ok {
		return false
	}
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(c.Leaf.PublicKey)
}

// refresh reads changed files. If a dry run of a renewed certificate is in progress, it waits for that for at most
// dryRunWait. The caller must not hold mu.
func (m *Manager) refresh() {
	m.mu.Lock()
	m.reload()
	dryRun := m.dryRun
	m.mu.Unlock()
	if dryRun != nil {
		<-dryRun.Done()
	}
}

// reload reads changed files. If the last attempt failed, it reads them again even if they have not changed, because
// permissions or the clock may have been corrected. mu is held.
func (m *Manager) reload() {
	if time.Since(m.lastCheck) < checkEvery {
		return
	}
	m.lastCheck = time.Now()
	versions := m.options.fileVersions(m.fileVersions)
	unchanged := versions == m.fileVersions
	reconsider := m.dryRun == nil && m.rejection.isOutdated()
	if unchanged && m.failure == "" && !reconsider {
		return
	}
	m.fileVersions = versions
	m.dryRun = nil
	err := m.load()
	// If the same files are being tested again, their rejection stands until the new dry run ends.
	if !unchanged || m.dryRun == nil {
		m.rejection = nil
	}
	isRepeated := err != nil && err.Error() == m.failure && unchanged
	m.failure = ""
	if err != nil {
		m.failure = err.Error()
	}
	if m.options.Changed != nil && !isRepeated && m.dryRun == nil {
		m.options.Changed(err)
	}
}

// Server returns a configuration for accepting connections. It always uses the latest files.
func (m *Manager) Server() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
			m.refresh()
			m.mu.Lock()
			defer m.mu.Unlock()
			if m.options.CheckClient == nil {
				return m.server, nil
			}
			c := m.server.Clone()
			address := h.Conn.RemoteAddr().String()
			c.VerifyConnection = func(s tls.ConnectionState) error {
				if len(s.PeerCertificates) == 0 {
					return nil // ClientAuth allows it
				}
				return m.options.CheckClient(s.PeerCertificates[0], address)
			}
			return c, nil
		}}
}

// Client returns a configuration for connecting to host with the current files.
func (m *Manager) Client(host string) *tls.Config {
	host = cmp.Or(m.sharedHost, host)
	return m.clientFor(host, func(c *x509.Certificate) error { return ValidFor(c, host) })
}

// clientFor is Client with another check of the names in the server's certificate.
func (m *Manager) clientFor(host string, checkNames func(*x509.Certificate) error) *tls.Config {
	if m.dialer != nil {
		return m.dialer.clientFor(host, checkNames)
	}
	m.refresh()
	m.mu.Lock()
	defer m.mu.Unlock()
	roots, anyHost := m.roots, m.options.AnyHost
	c := &tls.Config{MinVersion: m.server.MinVersion, CipherSuites: m.options.Ciphers, ServerName: host,
		InsecureSkipVerify: true, //nolint:gosec // VerifyConnection verifies the certificate
		VerifyConnection: func(s tls.ConnectionState) error {
			err := verifyChain(s.PeerCertificates, roots)
			if err == nil && !anyHost {
				err = checkNames(s.PeerCertificates[0])
			}
			if err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
			}
			return nil
		}}
	if own := m.dialing; own != nil {
		// Send the certificate even if the server does not list its authority.
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own, nil }
	}
	return c
}

// DialingCertificate returns the certificate with which the program dials, or nil.
func (m *Manager) DialingCertificate() *x509.Certificate {
	dialer := cmp.Or(m.dialer, m)
	dialer.mu.Lock()
	defer dialer.mu.Unlock()
	if dialer.dialing == nil {
		return nil
	}
	return dialer.dialing.Leaf
}
