package certificates

import (
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"slices"
	"time"
)

// rsaBitsMin is the length of the shortest key that crypto/rsa accepts.
const rsaBitsMin = 1024

var oidNameConstraints = asn1.ObjectIdentifier{2, 5, 29, 30}

// UnusableAuthorities describes each trusted CA that cannot verify any client. Such a CA may have worked with
// ZooKeeper: Java uses little more than the name and the key of a trusted certificate, while Go checks all of it.
func (m *Manager) UnusableAuthorities() (all []string) {
	if m.options.ClientAuth == tls.NoClientCert {
		return nil
	}
	m.mu.Lock()
	trusted := m.trusted
	m.mu.Unlock()
	for _, c := range trusted {
		if why := whyUnusable(c); why != "" {
			all = append(all, fmt.Sprintf("the trusted authority %q in %s can verify no client, because %s", c.Subject, m.options.Trusted, why))
		}
	}
	return all
}

// whyUnusable returns why a CA certificate cannot verify clients. It returns "" for a usable CA, and for a certificate
// that is not meant to be a CA.
func whyUnusable(c *x509.Certificate) string {
	isAuthority := c.IsCA || c.Version < 3 // X.509 versions before 3 have no CA flag
	maySign := c.KeyUsage&x509.KeyUsageCertSign != 0
	rsaKey, isRSA := c.PublicKey.(*rsa.PublicKey)
	limitsUsage := len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) > 0 && !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
	switch {
	case !isAuthority && !maySign:
		return ""
	case !isAuthority:
		return "its basic constraints lack CA:TRUE"
	case c.KeyUsage != 0 && !maySign:
		return "its key usage lacks keyCertSign"
	case limitsUsage && !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageClientAuth):
		return "its extended key usage lacks clientAuth"
	case time.Now().After(c.NotAfter):
		return "it expired on " + c.NotAfter.Format(time.DateOnly)
	case time.Now().Before(c.NotBefore):
		return "it is not valid before " + c.NotBefore.Format(time.RFC3339)
	case slices.ContainsFunc(c.UnhandledCriticalExtensions, oidNameConstraints.Equal):
		return "it has a critical name constraint of an unsupported kind, such as a directory name"
	case len(c.UnhandledCriticalExtensions) > 0:
		return fmt.Sprintf("its critical extension %s is not supported", c.UnhandledCriticalExtensions[0])
	case c.PublicKeyAlgorithm == x509.DSA || c.PublicKeyAlgorithm == x509.UnknownPublicKeyAlgorithm:
		return "its key is not a plain RSA, ECDSA or Ed25519 key"
	case isRSA && rsaKey.N.BitLen() < rsaBitsMin:
		return fmt.Sprintf("its RSA key has only %d bits", rsaKey.N.BitLen())
	}
	return ""
}
