package certificates

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
)

// verifyChain verifies that a trusted authority has signed a server's certificate. A nil pool means the system's
// authorities.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	if len(chain) == 0 {
		return errors.New("the server sent no certificate")
	}
	o := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, c := range chain[1:] {
		o.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(o)
	return err
}

// reverseLookupTimeout bounds the search for the names of an address.
const reverseLookupTimeout = 2 * time.Second

// ValidAt reports whether a certificate is for an IP address, or for a name of that address that also resolves back to it.
func ValidAt(ctx context.Context, c *x509.Certificate, address string) bool {
	if ValidFor(c, address) == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, reverseLookupTimeout)
	defer cancel()
	return resolver.HasName(ctx, address, func(name string) bool { return ValidFor(c, name) == nil })
}

// FileIsValidFor reports whether a file has a readable certificate of the server itself that is valid for the given
// host.
func FileIsValidFor(file, password, host string) bool {
	s, err := readStore(file, password)
	if err != nil || len(s.certificates) == 0 {
		return false
	}
	if s.own == nil { // its key is in another file
		return ValidFor(s.certificates[0], host) == nil
	}
	return ValidFor(s.keyFor(x509.ExtKeyUsageServerAuth).Leaf, host) == nil
}

// ValidFor checks whether a certificate names a host. As in ZooKeeper, the common name counts if the
// certificate has no alternative names.
func ValidFor(c *x509.Certificate, host string) error {
	if len(c.DNSNames) > 0 || len(c.IPAddresses) > 0 {
		return c.VerifyHostname(host)
	}
	name := c.Subject.CommonName
	if name == host || (&x509.Certificate{DNSNames: []string{name}}).VerifyHostname(host) == nil {
		return nil
	}
	return fmt.Errorf("the certificate is for %q, not for %s", name, host)
}
