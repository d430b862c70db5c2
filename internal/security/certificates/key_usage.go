package certificates

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// keyPair has the keys with which a program accepts connections and dials. They differ only if one store has a key for each role.
// Both are nil for a program without a certificate.
type keyPair struct{ own, dialing *tls.Certificate }

func (p keyPair) equal(other keyPair) bool {
	return sameChain(p.own, other.own) && sameChain(p.dialing, other.dialing)
}

// keyFor returns the first unexpired key whose usage allows a role, as Java does. If none fits, it returns the store's default key,
// which may be nil.
func (s *store) keyFor(role x509.ExtKeyUsage) *tls.Certificate {
	for _, key := range s.keys {
		if time.Now().Before(key.Leaf.NotAfter) && allows(key.Leaf, role) {
			return key
		}
	}
	return s.own
}

// allows reports whether a certificate may be used for a role. A usage that it does not state allows all.
func allows(c *x509.Certificate, role x509.ExtKeyUsage) bool {
	usable := x509.KeyUsageDigitalSignature
	if role == x509.ExtKeyUsageServerAuth {
		usable |= x509.KeyUsageKeyEncipherment | x509.KeyUsageKeyAgreement
	}
	if c.KeyUsage != 0 && c.KeyUsage&usable == 0 {
		return false
	}
	return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 ||
		slices.Contains(c.ExtKeyUsage, role) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}
