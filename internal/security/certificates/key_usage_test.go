package certificates

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/stretchr/testify/require"
)

func TestEachRoleTakesItsKeyFromAStore(t *testing.T) {
	const password = "changeit"
	ca := issue(t, "ca", day, issued{})
	keys := map[string]issued{"signer": issue(t, "signer", day, ca)}
	for name, change := range map[string]func(*x509.Certificate){
		"server":  onlyForServers,
		"client":  onlyForClients,
		"any":     func(*x509.Certificate) {},
		"expired": func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Hour) },
	} {
		keys[name] = issueWith(t, name, ca, func(c *x509.Certificate) {
			c.IsCA, c.KeyUsage = false, x509.KeyUsageDigitalSignature
			change(c)
		})
	}
	for _, test := range []struct {
		stored             []string
		accepting, dialing string
		works              bool
	}{
		{[]string{"client", "server"}, "server", "client", true},
		{[]string{"expired", "signer", "server", "any"}, "server", "any", true},
		{[]string{"any", "client", "server"}, "any", "any", true},
		{[]string{"expired", "client"}, "client", "client", false},
	} {
		store := keystore.New()
		for i, name := range test.stored {
			key, err := x509.MarshalPKCS8PrivateKey(keys[name].key)
			require.NoError(t, err)
			require.NoError(t, store.SetPrivateKeyEntry(fmt.Sprint(i), keystore.PrivateKeyEntry{PrivateKey: key,
				CertificateChain: []keystore.Certificate{{Type: "X509", Content: keys[name].Raw}}}, []byte(password)))
		}
		var content bytes.Buffer
		require.NoError(t, store.Store(&content, []byte(password)))
		o := Options{Certificate: filepath.Join(t.TempDir(), "keys.jks"), Password: password, Trusted: writeAll(t, ca),
			ClientAuth: tls.RequireAndVerifyClientCert}
		require.NoError(t, os.WriteFile(o.Certificate, content.Bytes(), 0o600))

		both, err := New(o)
		require.NoError(t, err)
		separate, err := NewForRoles(o, o)
		require.NoError(t, err)
		for _, m := range []*Manager{both, separate} {
			require.Equal(t, test.accepting, m.own.Leaf.Subject.CommonName, test.stored)
			require.Equal(t, test.dialing, m.DialingCertificate().Subject.CommonName, test.stored)
			require.Equal(t, test.works, m.Rehearse(t.Context(), "") == nil, test.stored)
		}
	}
}
