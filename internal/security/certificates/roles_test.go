package certificates

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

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

func TestARenewalIsJudgedByTheOtherRolesCurrentAuthorities(t *testing.T) {
	for name, test := range map[string]struct {
		renewed      int // the index in Roles
		trustIsLater bool
	}{
		"accepting, together": {0, false}, "accepting, first": {0, true},
		"dialing, together": {1, false}, "dialing, first": {1, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				old, next := issue(t, "old", day, issued{}), issue(t, "next", day, issued{})
				var files [2]Options
				for i := range files {
					files[i] = newRenewals(t, issue(t, "host", day, old), old).options
				}
				m, err := NewForRoles(files[0], files[1])
				require.NoError(t, err)
				role, renewed := m.Roles()[test.renewed], issue(t, "host", day, next)
				install(t, &files[test.renewed], renewed, old)
				if test.trustIsLater {
					expiry, _ := role.Expiry()
					require.NotEmpty(t, expiry.Rejected)
					time.Sleep(checkEvery)
				}
				require.NoError(t, os.Rename(writeAll(t, old, next), files[1-test.renewed].Trusted))
				expiry, _ := role.Expiry()
				require.Empty(t, expiry.Rejected)
				require.True(t, role.own.Leaf.Equal(renewed.Certificate))
			})
		})
	}
}
