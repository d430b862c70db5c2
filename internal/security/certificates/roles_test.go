package certificates

import (
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func onlyForClients(c *x509.Certificate) {
	c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
}

func TestEachRoleHasItsCertificateAndItsAuthorities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		servers, clients := issue(t, "servers", day, issued{}), issue(t, "clients", day, issued{})
		files := func(own, trusted issued) Options {
			dir := t.TempDir()
			o := Options{
				Certificate:      filepath.Join(dir, "own"),
				Key:              filepath.Join(dir, "key"),
				Trusted:          filepath.Join(dir, "trusted"),
				ClientAuth:       tls.RequireAndVerifyClientCert,
				RehearseRenewals: true,
				DialledAs:        func() []string { return []string{"host"} },
			}
			install(t, &o, own, trusted)
			return o
		}
		accepting := files(issueWith(t, "host", servers, onlyForServers), clients)
		dialing := files(issueWith(t, "host", clients, onlyForClients), servers)
		m, err := NewForRoles(accepting, dialing)
		require.NoError(t, err)
		require.NoError(t, m.Rehearse(t.Context(), "host"))

		stranger, err := NewForRoles(accepting, files(issueWith(t, "host", servers, onlyForClients), servers))
		require.NoError(t, err)
		assert.ErrorIs(t, stranger.Rehearse(t.Context(), "host"), ErrNotTrusted, "the servers' authority admits no client")

		t.Log("a renewal for the wrong role does not replace the certificate for dialing")
		install(t, &dialing, issueWith(t, "host", clients, onlyForServers), servers)
		expiry, _ := m.Roles()[1].Expiry()
		assert.Equal(t, dialing.Certificate, expiry.File)
		assert.Contains(t, expiry.Rejected, dialing.Certificate+" does not work for connecting")
		require.NoError(t, m.Rehearse(t.Context(), "host"))
	})
}
