package certificates

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

// storeBytesMax is the maximum size of a file.
const storeBytesMax = 16 << 20

// store is the content of a file.
type store struct {
	own          *tls.Certificate   // the default key; nil for none
	keys         []*tls.Certificate // those among which keyFor chooses, in the order of the file
	certificates []*x509.Certificate
	unreadable   []error // why other certificates in the file were skipped

	hasRevocationList bool

	// hasTrustEntries is set for a JKS or PKCS12 file that says which certificates are trusted, and trustEntries has the readable ones.
	hasTrustEntries bool
	trustEntries    []*x509.Certificate
}

// trusted returns the certificates that are trusted if the file is used as a trust store. As in ZooKeeper, a CA is not
// trusted merely because it appears in the chain of a private key in the file. The key's own certificate is trusted, so
// servers that share the file accept each other.
func (s *store) trusted() []*x509.Certificate {
	if !s.hasTrustEntries {
		return s.certificates
	}
	return slices.DeleteFunc(slices.Clone(s.certificates), func(c *x509.Certificate) bool {
		return !slices.Contains(s.trustEntries, c) && !s.hasKeyOf(c)
	})
}

// checkIssuers returns an error if the store has an authority that is neither trusted nor signed by a trusted
// authority. An operator may expect the server to trust it.
func (s *store) checkIssuers(roots *x509.CertPool) error {
	for _, c := range s.certificates {
		_, err := c.Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown && c.IsCA {
			return fmt.Errorf("the authority %q is only in the chain of a key, so other certificates that it has signed are refused; "+
				"to trust it, add it with 'keytool -importcert'", c.Subject)
		}
	}
	return nil
}

func (s *store) hasKeyOf(c *x509.Certificate) bool {
	usable := []*tls.Certificate{s.own, s.keyFor(x509.ExtKeyUsageServerAuth), s.keyFor(x509.ExtKeyUsageClientAuth)}
	return slices.ContainsFunc(usable, func(key *tls.Certificate) bool {
		return key != nil && isPair(&tls.Certificate{PrivateKey: key.PrivateKey, Leaf: c})
	})
}

// ErrRevocationList is what Options.Skipped gets for a trust store with a revocation list.
var ErrRevocationList = errors.New("revoked certificates are still accepted; if a key has leaked, replace the CA; " +
	"see docs/operate/certificates.md")

// errNoCertificate is returned for a file without certificates.
var errNoCertificate = errors.New("it contains no certificate")

func readFile(path string) ([]byte, error) { return textfile.ReadBytes(path, storeBytesMax) }

// readStore reads a file. It recognizes the format by the content.
func readStore(path, password string) (*store, error) {
	b, err := readFile(path)
	if err != nil {
		return nil, err
	}
	var s *store
	switch text := textfile.Decode(b); {
	case bytes.Contains(text, []byte("-----BEGIN ")):
		s, err = decodePEM(text, password)
	case bytes.HasPrefix(b, []byte{0xCE, 0xCE, 0xCE, 0xCE}):
		err = errors.New("JCEKS files are not supported: convert it with 'keytool -importkeystore -deststoretype PKCS12'")
	case bytes.HasPrefix(b, []byte{0xFE, 0xED, 0xFE, 0xED}):
		s, err = decodeJKS(b, password)
	default:
		s, err = decodePKCS12(b, password)
	}
	if err == nil && len(s.certificates) == 0 {
		err = errors.Join(append(s.unreadable, errNoCertificate)...)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

// decodePEM reads certificates, and a key if there is one.
func decodePEM(b []byte, password string) (*store, error) {
	s := &store{}
	var key crypto.PrivateKey
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		var err error
		switch {
		case block.Type == "CERTIFICATE":
			s.addIfReadable(block.Bytes)
		case block.Type == "X509 CRL":
			s.hasRevocationList = true
		case block.Type == "ENCRYPTED PRIVATE KEY":
			key, err = decryptKey(block.Bytes, password)
		case block.Headers["DEK-Info"] != "":
			err = errKeyCipher
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			key, err = parseKey(block.Bytes)
		}
		if err != nil {
			return nil, err
		}
	}
	if key != nil {
		s.own = chainOf(key, s.certificates)
	}
	return s, nil
}

func parseKey(der []byte) (crypto.PrivateKey, error) {
	if k, err := x509.ParsePKCS8PrivateKey(der); err == nil {
		return k, nil
	}
	if k, err := x509.ParseECPrivateKey(der); err == nil {
		return k, nil
	}
	k, err := x509.ParsePKCS1PrivateKey(der)
	if err != nil {
		return nil, errors.New("unknown kind of private key")
	}
	return k, nil
}

func decodePKCS12(b []byte, password string) (*store, error) {
	key, leaf, authorities, err := pkcs12.DecodeChain(b, password)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return nil, errors.New("wrong password")
	}
	if err == nil {
		all := append([]*x509.Certificate{leaf}, authorities...)
		s := &store{own: chainOf(key, all), certificates: all, trustEntries: markedAsTrusted(b, password, all)}
		s.hasTrustEntries = len(s.trustEntries) > 0
		if !isPair(&tls.Certificate{PrivateKey: key, Leaf: leaf}) { // the format prescribes no order
			s.own = cmp.Or(defaultKey(withChains([]crypto.PrivateKey{key}, all)), s.own)
		}
		return s, nil
	}
	trusted, trustStoreErr := pkcs12.DecodeTrustStore(b, password)
	if trustStoreErr != nil { // since Java 18, cacerts has no password, and opens with any
		trusted, trustStoreErr = pkcs12.DecodeTrustStore(b, "")
	}
	if trustStoreErr == nil {
		return &store{certificates: trusted}, nil
	}
	// The file may come from openssl, whose certificates lack the attribute with which Java marks trusted entries.
	blocks, pemErr := pkcs12.ToPEM(b, password) //nolint:staticcheck // only its keys are invalid
	if pemErr != nil {
		return nil, fmt.Errorf("not a readable PEM, JKS or PKCS12 file: %w", err)
	}
	s := &store{}
	var keys []crypto.PrivateKey
	for _, block := range blocks {
		if block.Type == "CERTIFICATE" {
			s.addIfReadable(block.Bytes)
		} else if key, err := parseKey(block.Bytes); err == nil {
			keys = append(keys, key)
		}
	}
	s.keys = withChains(keys, s.certificates)
	s.own = defaultKey(s.keys)
	return s, nil
}

// withChains returns each key with each of its certificates, and their chains.
func withChains(keys []crypto.PrivateKey, all []*x509.Certificate) (chains []*tls.Certificate) {
	for _, key := range keys {
		for _, c := range all {
			if isPair(&tls.Certificate{PrivateKey: key, Leaf: c}) {
				chains = append(chains, chainOf(key, withIssuers(c, all)))
			}
		}
	}
	return chains
}

// defaultKey returns the first key whose certificate has not expired. If all have expired, it returns the last one, and nil if
// there is none.
func defaultKey(keys []*tls.Certificate) (key *tls.Certificate) {
	for _, key = range keys {
		if time.Now().Before(key.Leaf.NotAfter) {
			break
		}
	}
	return key
}

// withIssuers returns a certificate, followed by the chain of its issuers, as far as the given list contains them.
func withIssuers(c *x509.Certificate, all []*x509.Certificate) []*x509.Certificate {
	chain := []*x509.Certificate{c}
	for {
		last := chain[len(chain)-1]
		next := slices.IndexFunc(all, func(o *x509.Certificate) bool {
			return !slices.ContainsFunc(chain, o.Equal) && bytes.Equal(o.RawSubject, last.RawIssuer) && last.CheckSignatureFrom(o) == nil
		})
		if next < 0 {
			return chain
		}
		chain = append(chain, all[next])
	}
}

func chainOf(key crypto.PrivateKey, all []*x509.Certificate) *tls.Certificate {
	c := &tls.Certificate{PrivateKey: key}
	if len(all) > 0 {
		c.Leaf = all[0]
	}
	for _, o := range all {
		c.Certificate = append(c.Certificate, o.Raw)
	}
	return c
}

func decodeJKS(b []byte, password string) (*store, error) {
	ks := keystore.New(keystore.WithOrderedAliases())
	err := ks.Load(bytes.NewReader(b), []byte(password))
	if err != nil && loadUnprotected(ks, b, password) {
		err, password = nil, ""
	}
	if err != nil {
		return nil, fmt.Errorf("wrong password, or a damaged JKS file: %w", err)
	}
	s := &store{}
	for _, alias := range ks.Aliases() {
		if !ks.IsPrivateKeyEntry(alias) {
			e, err := ks.GetTrustedCertificateEntry(alias)
			if err != nil {
				return nil, fmt.Errorf("entry %s: %w", alias, err)
			}
			before := len(s.certificates)
			s.addIfReadable(e.Certificate.Content)
			s.hasTrustEntries = true
			s.trustEntries = append(s.trustEntries, s.certificates[before:]...)
			continue
		}
		e, err := ks.GetPrivateKeyEntry(alias, []byte(password))
		if err != nil {
			return nil, fmt.Errorf("the password of key %s differs from that of the file: %w", alias, err)
		}
		first := len(s.certificates)
		for _, c := range e.CertificateChain {
			if err := s.add(c.Content); err != nil {
				return nil, fmt.Errorf("entry %s: %w", alias, err)
			}
		}
		key, err := parseKey(e.PrivateKey)
		if err != nil {
			return nil, fmt.Errorf("entry %s: %w", alias, err)
		}
		if len(e.CertificateChain) > 0 {
			s.keys = append(s.keys, chainOf(key, s.certificates[first:]))
		}
	}
	s.own = defaultKey(s.keys)
	return s, nil
}

// addIfReadable adds a certificate, or records why Go cannot parse it. That is not fatal, because CA bundles contain
// old certificates that Java reads and Go rejects.
func (s *store) addIfReadable(der []byte) {
	if err := s.add(der); err != nil {
		s.unreadable = append(s.unreadable, fmt.Errorf("certificate %d: %w", len(s.certificates)+len(s.unreadable)+1, err))
	}
}

func (s *store) add(der []byte) error {
	c, err := x509.ParseCertificate(der)
	if err == nil {
		s.certificates = append(s.certificates, c)
	}
	return err
}
