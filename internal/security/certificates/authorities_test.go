package certificates

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// issueWith is issue for a certificate that is valid for a day, unless change says otherwise.
func issueWith(t *testing.T, name string, issuer issued, change func(*x509.Certificate)) issued {
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign,
		NotBefore:             time.Now().Add(-day),
		NotAfter:              time.Now().Add(day),
	}
	change(template)
	der, key, err := signDated(template, issuer.Certificate, issuer.key)
	require.NoError(t, err)
	c, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	return issued{c, key}
}

func onlyForServers(c *x509.Certificate) {
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
}

func validInAnHour(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Hour) }

func TestAuthorityIsUnusableIfGoRefusesItsClients(t *testing.T) {
	permitsDirectory := []byte{0x30, 8, 0xa0, 6, 0x30, 4, 0xa4, 2, 0x30, 0}
	for want, change := range map[string]func(*x509.Certificate){
		"":            func(*x509.Certificate) {},
		"CA:TRUE":     func(c *x509.Certificate) { c.IsCA = false },
		"keyCertSign": func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageDigitalSignature },
		"clientAuth":  onlyForServers,
		"expired":     func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Hour) },
		"not valid":   validInAnHour,
		"name constraint": func(c *x509.Certificate) {
			c.ExtraExtensions = []pkix.Extension{{Id: oidNameConstraints, Critical: true, Value: permitsDirectory}}
		},
		"1.2.3": func(c *x509.Certificate) { c.ExtraExtensions = []pkix.Extension{{Id: []int{1, 2, 3}, Critical: true}} },
	} {
		root := issueWith(t, "root", issued{}, change)
		m, err := New(Options{Trusted: writeAll(t, root), ClientAuth: tls.RequireAndVerifyClientCert})
		require.NoError(t, err)
		_, err = issue(t, "client", day, root).Verify(x509.VerifyOptions{Roots: m.roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
		if want == "" {
			require.NoError(t, err)
			require.Empty(t, m.UnusableAuthorities())
			continue
		}
		require.Error(t, err, want)
		require.Len(t, m.UnusableAuthorities(), 1, want)
		require.Contains(t, m.UnusableAuthorities()[0], want)
	}
}
