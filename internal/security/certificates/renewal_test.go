package certificates

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// renewals has the files of a server for the name "host". It needs the clock of synctest.
type renewals struct {
	*Manager
	hosts   []string
	changes int
}

func install(t *testing.T, o *Options, own issued, trusted ...issued) {
	require.NoError(t, os.Rename(writeAll(t, own), o.Certificate))
	require.NoError(t, os.Rename(writeAll(t, trusted...), o.Trusted))
	require.NoError(t, os.RemoveAll(o.Key))
	require.NoError(t, write(o.Key, 0o600, nil, own.key))
	time.Sleep(checkEvery)
}

func newRenewals(t *testing.T, own, root issued) *renewals {
	r, dir := &renewals{hosts: []string{"host"}}, t.TempDir()
	o := Options{
		Certificate:      filepath.Join(dir, "own"),
		Key:              filepath.Join(dir, "key"),
		Trusted:          filepath.Join(dir, "trusted"),
		ClientAuth:       tls.RequireAndVerifyClientCert,
		RehearseRenewals: true,
		DialledAs:        func() []string { return r.hosts },
		Changed:          func(error) { r.changes++ },
	}
	install(t, &o, own, root)
	var err error
	r.Manager, err = New(o)
	require.NoError(t, err)
	return r
}

func (r *renewals) requireInUse(t *testing.T, want issued, rejected string) {
	t.Helper()
	expiry, _ := r.Expiry()
	require.Contains(t, expiry.Rejected, rejected)
	require.Equal(t, rejected == "", expiry.Rejected == "", expiry.Rejected)
	require.True(t, currentConfig(r.Server()).Certificates[0].Leaf.Equal(want.Certificate))
}

func TestBadRenewalDoesNotReplaceAWorkingCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := issue(t, "root", day, issued{})
		first := issue(t, "host", day, root)
		r := newRenewals(t, first, root)
		for why, renewed := range map[string]issued{
			"intermediate": issue(t, "host", day, issue(t, "issuing", day, root)),
			"clientAuth":   issueWith(t, "host", root, onlyForServers),
			"not for host": issue(t, "elsewhere", day, root),
			"expired":      issue(t, "host", -day, root),
		} {
			r.changes = 0
			added := issue(t, "added", day, issued{})
			install(t, &r.options, renewed, root, added)
			for range 3 {
				r.requireInUse(t, first, why)
				time.Sleep(time.Minute)
			}
			require.Equal(t, 1, r.changes, "one report for each change")
			require.NoError(t, verifyChain(r.trusted[1:], r.server.ClientCAs))
			require.True(t, r.trusted[1].Equal(added.Certificate), "new authorities take effect")
		}

		early := issueWith(t, "host", root, validInAnHour)
		install(t, &r.options, early, root)
		r.requireInUse(t, first, "not yet valid")
		time.Sleep(time.Hour)
		r.requireInUse(t, early, "")

		// Without their authority, both fail.
		last := issue(t, "host", day, root)
		install(t, &r.options, last, issue(t, "next", day, issued{}))
		r.requireInUse(t, last, "")
		require.Error(t, verifyChain(parseChain(r.own), r.server.ClientCAs))
	})
}

func TestRenewalFollowsAChangeOfTheHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := issue(t, "root", day, issued{})
		first, renamed := issue(t, "host", day, root), issue(t, "renamed", day, root)
		r := newRenewals(t, first, root)
		install(t, &r.options, renamed, root)
		r.requireInUse(t, first, "not for host")

		r.hosts = []string{"host", "renamed"}
		time.Sleep(namesEvery + checkEvery)
		r.requireInUse(t, renamed, "")
		require.Equal(t, 2, r.changes)

		install(t, &r.options, issue(t, "elsewhere", day, root), root)
		r.requireInUse(t, renamed, "not for renamed")
	})
}
