package cluster

import (
	"crypto/tls"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

// serveWithCertificates answers every four-letter word like a leader, but only to clients with a certificate.
func serveWithCertificates(t *testing.T, o certificates.Options) net.Listener {
	o.ClientAuth = tls.RequireAndVerifyClientCert
	certs, err := certificates.New(o)
	require.NoError(t, err)
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	l := certs.Listener(plain, false)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
			if _, err := io.ReadFull(nc, make([]byte, 4)); err == nil {
				_, _ = io.WriteString(nc, "Mode: leader\n")
			}
			_ = nc.Close()
		}
	}()
	return l
}

func TestHealthCheckAfterABadRenewal(t *testing.T) {
	own, foreign := t.TempDir(), t.TempDir()
	for _, dir := range []string{own, foreign} {
		require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "own", Hosts: []string{"127.0.0.1"}}}))
	}
	damaged := filepath.Join(own, "damaged.pem")
	require.NoError(t, os.WriteFile(damaged, []byte("half a file"), 0o600))
	inUse := certificates.Options{Certificate: filepath.Join(own, "own.pem"), Trusted: filepath.Join(own, certificates.AuthorityFile)}
	l := serveWithCertificates(t, inUse)
	find := func(file string) (*Cluster, string) {
		f := Flags{Defaults: Defaults{TLS: &certificates.Options{Certificate: file, Trusted: inUse.Trusted}}}
		c, _, warning, err := f.FindForHealthCheck(t.Context(), []string{l.Addr().String()})
		require.NoError(t, err)
		return c, warning
	}

	c, warning := find(inUse.Certificate)
	require.Empty(t, warning)
	require.NoError(t, c.Probe(t.Context(), io.Discard))
	for _, file := range []string{filepath.Join(foreign, "own.pem"), damaged, filepath.Join(own, "missing.pem")} {
		c, warning = find(file)
		require.Nil(t, c, file)
		require.Contains(t, warning, file)
	}

	require.NoError(t, l.Close())
	c, _ = find(damaged)
	require.ErrorContains(t, c.Probe(t.Context(), io.Discard), RoleDown)
}

func TestHealthCheckOfAServerThatItCannotVerify(t *testing.T) {
	own, foreign := t.TempDir(), t.TempDir()
	for _, dir := range []string{own, foreign} {
		require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "own", Hosts: []string{"127.0.0.1"}}}))
	}
	files := certificates.Options{Certificate: filepath.Join(foreign, "own.pem"), Trusted: filepath.Join(own, certificates.AuthorityFile)}
	address := []string{serveWithCertificates(t, files).Addr().String()}

	borrowing := Flags{Defaults: Defaults{TLS: &files}}
	c, _, warning, err := borrowing.FindForHealthCheck(t.Context(), address)
	require.NoError(t, err)
	require.Nil(t, c, "the server runs, and nothing more can be asked")
	require.Contains(t, warning, "unknown authority")

	named := Flags{Defaults: Defaults{TLS: &files}, ca: files.Trusted}
	c, _, _, err = named.FindForHealthCheck(t.Context(), address)
	require.NoError(t, err)
	require.ErrorContains(t, c.Probe(t.Context(), io.Discard), "unknown authority")
}

func TestHealthCheckWithSettingsThatNameAMissingCertificate(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "own", Hosts: []string{"127.0.0.1"}}}))
	own, settings := filepath.Join(dir, "own.pem"), filepath.Join(dir, "server.toml")
	l := serveWithCertificates(t, certificates.Options{Certificate: own, Trusted: filepath.Join(dir, certificates.AuthorityFile)})
	c := &Cluster{Servers: []string{l.Addr().String()}}
	require.Zero(t, c.encryptDespiteMistake(t.Context(), settings), "no server is installed")

	require.NoError(t, os.WriteFile(settings, []byte("[tls]\nrequired = true\ncertificate = 'own.pem'\ntrusted = 'ca.pem'\n"), 0o600))
	require.NoError(t, os.Remove(own))
	require.ErrorContains(t, c.encryptDespiteMistake(t.Context(), settings).unusable, own)
	require.Error(t, c.refusalOfCertificate(t.Context()), "the server wants a certificate")
	require.NotNil(t, c.Dialer)
}
