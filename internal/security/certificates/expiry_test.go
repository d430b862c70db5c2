package certificates

import (
	"crypto/ecdsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const day = 24 * time.Hour

type issued struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
}

// issue returns a certificate that may sign others. The zero issuer makes a root.
func issue(t *testing.T, name string, left time.Duration, issuer issued) issued {
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotBefore: time.Now().Add(-400 * day), NotAfter: time.Now().Add(left)}
	der, key, err := signDated(template, issuer.Certificate, issuer.key)
	require.NoError(t, err)
	c, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	return issued{c, key}
}

func writeAll(t *testing.T, list ...issued) string {
	var text []byte
	for _, c := range list {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	file := filepath.Join(t.TempDir(), "certificates.pem")
	require.NoError(t, os.WriteFile(file, text, 0o600))
	return file
}

func TestExpiryFollowsTheVerifiedChains(t *testing.T) {
	for _, left := range []time.Duration{2 * day, -2 * day} {
		root := issue(t, "root", left, issued{})
		intermediate := issue(t, "intermediate", 365*day, root)
		leaf := issue(t, "leaf", 90*day, intermediate)
		keyFile := filepath.Join(t.TempDir(), "key.pem")
		require.NoError(t, write(keyFile, 0o600, nil, leaf.key))
		expiry := func(trusted ...issued) Expiry {
			m, err := New(Options{Certificate: writeAll(t, leaf, intermediate), Key: keyFile, Trusted: writeAll(t, trusted...)})
			require.NoError(t, err)
			e, _ := m.Expiry()
			return e
		}
		e := expiry(root)
		require.Equal(t, root.NotAfter, e.At)
		require.True(t, e.Due)
		require.Contains(t, e.String(), "the authority above")
		require.Equal(t, leaf.NotAfter, expiry(root, intermediate).At, "a second chain does without the root")
		require.Equal(t, leaf.NotAfter, expiry(issue(t, "of the clients", day, issued{})).At)
	}
}

func TestSecretDependsOnNoClock(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(file, []byte(strings.Repeat("s", secretBytesMin)), 0o600))
	m, err := FromSecret(file, nil)
	require.NoError(t, err)
	own, err := x509.ParseCertificate(m.own.Certificate[0])
	require.NoError(t, err)
	for _, clock := range []time.Time{time.Unix(0, 0), time.Now().Add(-3 * time.Hour), time.Now().AddDate(100, 0, 0)} {
		_, err = own.Verify(x509.VerifyOptions{Roots: m.roots, CurrentTime: clock})
		require.NoError(t, err)
	}
}

// TestFailedReloadIsTriedAgain: a file becomes usable without a visible change, as when descriptors are free again.
func TestFailedReloadIsTriedAgain(t *testing.T) {
	for _, name := range []string{"own.pem", AuthorityFile} {
		dir := newCertificates(t)
		var changes []error
		m, err := New(Options{Certificate: filepath.Join(dir, "own.pem"), Trusted: filepath.Join(dir, AuthorityFile),
			Changed: func(err error) { changes = append(changes, err) }})
		require.NoError(t, err)
		file := filepath.Join(dir, name)
		good, err := os.ReadFile(file)
		require.NoError(t, err)
		bad := []byte("no certificate")
		for i, content := range [][]byte{bad, bad, good, good} {
			require.NoError(t, os.WriteFile(file, content, 0o600))
			if i > 0 {
				m.fileVersions = m.options.fileVersions(m.fileVersions) // hides the change
			}
			m.lastCheck = time.Time{}
			m.Expiry()
		}
		require.Len(t, changes, 2)
		require.Error(t, changes[0])
		require.NoError(t, changes[1])
	}
}
