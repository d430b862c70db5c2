package certificates

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// In a handshake, the server's refusal of the client can hide that the client would have accepted any server.
func TestClientVerifiesItsServer(t *testing.T) {
	root := issue(t, "root", day, issued{})
	verify := func(server issued, anyHost bool, wrongName error) error {
		m, err := New(Options{Trusted: writeAll(t, root), AnyHost: anyHost})
		require.NoError(t, err)
		client := m.clientFor("host", func(*x509.Certificate) error { return wrongName })
		return client.VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{server.Certificate}})
	}
	known, stranger := issue(t, "known", day, root), issue(t, "stranger", day, issued{})
	wrongName := errors.New("wrong name")
	require.NoError(t, verify(known, false, nil))
	require.NoError(t, verify(known, true, wrongName))
	require.ErrorIs(t, verify(known, false, wrongName), wrongName)
	require.Error(t, verify(stranger, false, nil))
	require.Error(t, verify(stranger, true, nil))
}

func TestExpiredCertificateDoesNotReplaceAValidOne(t *testing.T) {
	valid, expired := issue(t, "valid", day, issued{}), issue(t, "expired", -day, issued{})
	o := Options{Certificate: writeAll(t, valid), Key: filepath.Join(t.TempDir(), "key.pem"), Expired: func(error) {}}
	require.NoError(t, write(o.Key, 0o600, nil, valid.key))
	m, err := New(o)
	require.NoError(t, err)

	require.NoError(t, os.Rename(writeAll(t, expired), o.Certificate))
	require.NoError(t, os.Remove(o.Key))
	require.NoError(t, write(o.Key, 0o600, nil, expired.key))
	m.lastCheck = time.Time{}
	m.refresh()
	require.Contains(t, m.failure, "expired on")
	require.Equal(t, valid.Raw, m.own.Certificate[0])
}

func TestRevocationListGetsAWarning(t *testing.T) {
	file := writeAll(t, issue(t, "root", day, issued{}))
	var warning error
	m, err := New(Options{Trusted: file, Skipped: func(err error) { warning = err }})
	require.NoError(t, err)
	require.NoError(t, warning)

	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(file, append(text, "-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n"...), 0o600))
	m.lastCheck = time.Time{}
	m.refresh()
	require.ErrorIs(t, warning, ErrRevocationList)
	require.Empty(t, m.failure)
}
