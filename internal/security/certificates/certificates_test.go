package certificates

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
	"software.sslmate.com/src/go-pkcs12"
)

// newCertificates returns a directory with an authority and a certificate for loopback.
func newCertificates(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, Make(dir, time.Hour, []Request{{File: "own.pem", Name: "own", Hosts: []string{"127.0.0.1", "localhost"}}}))
	return dir
}

// testHandshake connects client to server and returns whose certificate the client got.
func testHandshake(t *testing.T, server, client *Manager, allowPlain bool) (*x509.Certificate, error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	l = server.Listener(l, allowPlain)
	served := make(chan error, 1)
	go func() {
		nc, err := l.Accept()
		if err == nil {
			b := make([]byte, 4)
			if _, err = nc.Read(b); err == nil {
				_, err = nc.Write(b)
			}
			_ = nc.Close()
		}
		served <- err
	}()
	defer func() { _ = l.Close() }()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	nc, err := client.Dial(ctx, "tcp", l.Addr().String())
	if err != nil {
		return nil, errors.Join(err, <-served)
	}
	defer func() { _ = nc.Close() }()
	_, err = nc.Write([]byte("ping"))
	if err == nil {
		_, err = nc.Read(make([]byte, 4))
	}
	err = errors.Join(err, <-served)
	return nc.(*tls.Conn).ConnectionState().PeerCertificates[0], err
}

// writeJavaStores converts the files in dir to Java's two formats, and returns the names of own and trusted
// certificates in each format.
func writeJavaStores(t *testing.T, dir, password string) map[string][2]string {
	t.Helper()
	own, err := readStore(filepath.Join(dir, "own.pem"), "")
	require.NoError(t, err)
	ca, err := readStore(filepath.Join(dir, AuthorityFile), "")
	require.NoError(t, err)
	files := map[string][]byte{}
	files["own.p12"], err = pkcs12.Modern.Encode(own.own.PrivateKey, own.certificates[0], ca.certificates, password)
	require.NoError(t, err)
	files["ca.p12"], err = pkcs12.Modern.EncodeTrustStore(ca.certificates, password)
	require.NoError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(own.own.PrivateKey)
	require.NoError(t, err)
	keys, trusted := keystore.New(), keystore.New()
	require.NoError(t, keys.SetPrivateKeyEntry("own", keystore.PrivateKeyEntry{CreationTime: time.Now(), PrivateKey: key,
		CertificateChain: []keystore.Certificate{{Type: "X509", Content: own.certificates[0].Raw}}}, []byte(password)))
	require.NoError(t, trusted.SetTrustedCertificateEntry("ca", keystore.TrustedCertificateEntry{CreationTime: time.Now(),
		Certificate: keystore.Certificate{Type: "X509", Content: ca.certificates[0].Raw}}))
	for name, ks := range map[string]keystore.KeyStore{"own.jks": keys, "ca.jks": trusted} {
		var b bytes.Buffer
		require.NoError(t, ks.Store(&b, []byte(password)))
		files[name] = b.Bytes()
	}
	for name, b := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
	}
	return map[string][2]string{"PEM": {"own.pem", AuthorityFile}, "PKCS12": {"own.p12", "ca.p12"}, "JKS": {"own.jks", "ca.jks"}}
}

func TestFormats(t *testing.T) {
	dir := newCertificates(t)
	for name, files := range writeJavaStores(t, dir, "changeit") {
		o := Options{Certificate: filepath.Join(dir, files[0]), Password: "changeit", Trusted: filepath.Join(dir, files[1]), TrustedPassword: "changeit",
			ClientAuth: tls.RequireAndVerifyClientCert}
		m, err := New(o)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, allowPlain := range []bool{false, true} {
			if seen, err := testHandshake(t, m, m, allowPlain); err != nil || seen.Subject.CommonName != "own" {
				t.Errorf("%s: %v", name, err)
			}
		}
		if name == "PEM" {
			continue
		}
		o.Password = "wrong"
		if _, err := New(o); err == nil || !strings.Contains(err.Error(), "wrong password") {
			t.Errorf("%s with a wrong password: %v", name, err)
		}
	}
}

// TestIssuerOfAKeyIsNotTrusted: one JKS file is often both stores. The authority of its key may have signed a whole company's certificates.
func TestIssuerOfAKeyIsNotTrusted(t *testing.T) {
	company := newCertificates(t)
	friends := newCertificates(t)
	entry := func(dir, file string) (*store, keystore.Certificate) {
		s, err := readStore(filepath.Join(dir, file), "")
		require.NoError(t, err)
		return s, keystore.Certificate{Type: "X509", Content: s.certificates[0].Raw}
	}
	own, leaf := entry(company, "own.pem")
	_, issuer := entry(company, AuthorityFile)
	_, friend := entry(friends, AuthorityFile)
	key, err := x509.MarshalPKCS8PrivateKey(own.own.PrivateKey)
	require.NoError(t, err)
	const password = "changeit"
	both := keystore.New()
	require.NoError(t, both.SetPrivateKeyEntry("own", keystore.PrivateKeyEntry{CreationTime: time.Now(), PrivateKey: key,
		CertificateChain: []keystore.Certificate{leaf, issuer}}, []byte(password)))
	require.NoError(t, both.SetTrustedCertificateEntry("friend", keystore.TrustedCertificateEntry{CreationTime: time.Now(), Certificate: friend}))
	var b bytes.Buffer
	require.NoError(t, both.Store(&b, []byte(password)))
	file := filepath.Join(company, "both.jks")
	require.NoError(t, os.WriteFile(file, b.Bytes(), 0o600))

	var skipped error
	server, err := New(Options{Certificate: file, Password: password, Trusted: file, TrustedPassword: password,
		ClientAuth: tls.RequireAndVerifyClientCert, Skipped: func(err error) { skipped = err }})
	require.NoError(t, err)
	if skipped == nil || !strings.Contains(skipped.Error(), "only in the chain of a key") {
		t.Errorf("got the warning %v, want one about the company's authority", skipped)
	}
	_, err = New(Options{Trusted: filepath.Join(company, AuthorityFile), Skipped: func(err error) { t.Errorf("a usual trust store: %v", err) }})
	require.NoError(t, err)
	require.NoError(t, Make(company, time.Hour, []Request{{File: "colleague.pem", Name: "colleague"}}))
	for certificate, admitted := range map[string]bool{
		filepath.Join(friends, "own.pem"):       true,
		filepath.Join(company, "own.pem"):       true, // a server with the same file
		filepath.Join(company, "colleague.pem"): false,
	} {
		client, err := New(Options{Certificate: certificate, Trusted: filepath.Join(company, AuthorityFile)})
		require.NoError(t, err)
		if _, err := testHandshake(t, server, client, false); (err == nil) != admitted {
			t.Errorf("%s: want admitted = %t, got %v", certificate, admitted, err)
		}
	}
}

// TestTrustedEntriesOfPKCS12 reads a file from keytool. It has a key that the authority "company" has signed, and trusts "friend".
func TestTrustedEntriesOfPKCS12(t *testing.T) {
	s, err := readStore(filepath.Join("testdata", "both.p12"), "secret")
	require.NoError(t, err)
	for _, c := range s.certificates {
		want := c.Subject.CommonName != "company"
		if slices.ContainsFunc(s.trusted(), c.Equal) != want {
			t.Errorf("%s: want trusted = %t", c.Subject, want)
		}
	}
	if len(s.certificates) != 3 {
		t.Errorf("got %d certificates", len(s.certificates))
	}
}

// TestJavasOwnTrustStore: cacerts is a JKS file that is named without its password, or a PKCS12 file that has none.
func TestJavasOwnTrustStore(t *testing.T) {
	dir := newCertificates(t)
	writeJavaStores(t, dir, "changeit")
	s, err := readStore(filepath.Join(dir, "ca.jks"), "")
	require.NoError(t, err)
	b, err := pkcs12.Passwordless.EncodeTrustStore(s.certificates, "")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cacerts"), b, 0o600))
	_, err = readStore(filepath.Join(dir, "cacerts"), "changeit")
	require.NoError(t, err)
	for _, wrong := range [][2]string{{"own.jks", ""}, {"ca.jks", "wrong"}, {"ca.p12", "wrong"}} {
		if _, err := readStore(filepath.Join(dir, wrong[0]), wrong[1]); err == nil || !strings.Contains(err.Error(), "wrong password") {
			t.Errorf("%q: got %v", wrong, err)
		}
	}
}

// TestChangedFilesAreUsed: the next connection uses changed files, but not damaged ones.
func TestChangedFilesAreUsed(t *testing.T) {
	dir := newCertificates(t)
	own := filepath.Join(dir, "own.pem")
	var changes []error
	m, err := New(Options{Certificate: own, Trusted: filepath.Join(dir, AuthorityFile), Changed: func(err error) { changes = append(changes, err) }})
	require.NoError(t, err)
	before, err := testHandshake(t, m, m, false)
	require.NoError(t, err)
	replace := func(change func()) *x509.Certificate {
		t.Helper()
		change()
		m.lastCheck = time.Time{}
		seen, err := testHandshake(t, m, m, false)
		require.NoError(t, err)
		return seen
	}
	renewed := replace(func() {
		require.NoError(t, Make(dir, time.Hour, []Request{{File: "own.pem", Name: "own", Hosts: []string{"127.0.0.1"}}}))
	})
	if renewed.Equal(before) || len(changes) != 1 || changes[0] != nil {
		t.Errorf("the new certificate is not in use: %v", changes)
	}
	m.options.Changed = func(err error) { changes = append(changes, err) }
	kept := replace(func() { require.NoError(t, os.WriteFile(own, []byte("-----BEGIN nonsense"), 0o600)) })
	if !kept.Equal(renewed) || len(changes) != 2 || changes[1] == nil {
		t.Errorf("a damaged file replaced a good one: %v", changes)
	}
}

func TestRefusedCertificates(t *testing.T) {
	dir, other := newCertificates(t), newCertificates(t)
	open := func(dir string, change func(*Options)) *Manager {
		o := Options{Certificate: filepath.Join(dir, "own.pem"), Trusted: filepath.Join(dir, AuthorityFile), ClientAuth: tls.RequireAndVerifyClientCert}
		if change != nil {
			change(&o)
		}
		m, err := New(o)
		require.NoError(t, err)
		return m
	}
	m := open(dir, nil)
	for name, pair := range map[string][2]*Manager{
		"another authority":          {m, open(other, nil)},
		"no certificate":             {m, open(dir, func(o *Options) { o.Certificate = "" })},
		"a client that is no server": {open(dir, func(o *Options) { o.CheckClient = func(*x509.Certificate, string) error { return errNoCertificate } }), m},
	} {
		if _, err := testHandshake(t, pair[0], pair[1], false); err == nil {
			t.Errorf("%s: connected", name)
		}
	}
	noneNeeded := open(dir, func(o *Options) {
		o.ClientAuth, o.CheckClient = tls.VerifyClientCertIfGiven, func(*x509.Certificate, string) error { return errNoCertificate }
	})
	if _, err := testHandshake(t, noneNeeded, open(dir, func(o *Options) { o.Certificate = "" }), false); err != nil {
		t.Errorf("no certificate although none is required: %v", err)
	}
	require.NoError(t, Make(dir, -time.Minute, []Request{{File: "old.pem", Name: "old"}}))
	if _, err := New(Options{Certificate: filepath.Join(dir, "old.pem")}); err == nil || !strings.Contains(err.Error(), "expired") {
		t.Errorf("an expired certificate: %v", err)
	}
	if _, err := New(Options{Certificate: filepath.Join(dir, AuthorityFile)}); !errors.Is(err, errNoKey) {
		t.Errorf("a certificate without a key: %v", err)
	}
	if _, err := New(Options{Certificate: filepath.Join(dir, "own.pem"), Key: filepath.Join(other, "own.pem")}); !errors.Is(err, errOtherKey) {
		t.Errorf("the key of another certificate: %v", err)
	}
	b := make([]byte, 1000)
	_, _ = rand.Read(b)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "noise"), b, 0o600))
	if _, err := New(Options{Certificate: filepath.Join(dir, "noise")}); err == nil {
		t.Error("random data was accepted as a certificate")
	}
}

// TestSecret: only programs with the same secret can connect.
func TestSecret(t *testing.T) {
	withSecret := func(secret string) *Manager {
		t.Helper()
		path := filepath.Join(t.TempDir(), "secret")
		require.NoError(t, os.WriteFile(path, []byte(secret+"\n"), 0o600))
		m, err := FromSecret(path, nil)
		require.NoError(t, err)
		return m
	}
	const secret = "3b9ac1e9a4f0d2c87715e6f0a9b8c7d6e5f40312233445566778899aabbccddee"
	server := withSecret(secret)
	if _, err := testHandshake(t, server, withSecret(secret), false); err != nil {
		t.Errorf("the same secret: %v", err)
	}
	if _, err := testHandshake(t, server, withSecret(secret+"0"), false); err == nil {
		t.Error("a program with another secret could connect")
	}
	// While the secret is being replaced, both are accepted.
	both := withSecret(secret + "\n" + secret + "0")
	for name, other := range map[string]*Manager{"the old one": server, "the new one": withSecret(secret + "0\n" + secret), "the same": both} {
		if _, err := testHandshake(t, both, other, false); err != nil {
			t.Errorf("two secrets, and %s: %v", name, err)
		}
	}
	require.NoError(t, os.WriteFile(both.options.Trusted, []byte(secret+"1"), 0o600))
	both.lastCheck = time.Time{}
	if _, err := testHandshake(t, both, withSecret(secret+"1"), false); err != nil {
		t.Errorf("a changed file: %v", err)
	}
	path := filepath.Join(t.TempDir(), "short")
	require.NoError(t, os.WriteFile(path, []byte("password"), 0o600))
	if _, err := FromSecret(path, nil); err == nil {
		t.Error("a secret that can be guessed was accepted")
	}
}

// TestHosts: as in ZooKeeper, the common name counts only if there are no alternative names.
func TestHosts(t *testing.T) {
	for _, test := range []struct {
		name  string
		hosts []string
		host  string
		valid bool
	}{
		{"zk1", nil, "zk1", true},
		{"ZK1.example.com", nil, "zk1.example.com", true},
		{"*.example.com", nil, "zk1.example.com", true},
		{"zk1", nil, "zk2", false},
		{"10.0.0.1", nil, "10.0.0.1", true},
		{"", nil, "zk1", false},
		{"zk1", []string{"zk2"}, "zk1", false},
		{"zk1", []string{"zk2"}, "zk2", true},
	} {
		c := &x509.Certificate{Subject: pkix.Name{CommonName: test.name}, DNSNames: test.hosts}
		if err := ValidFor(c, test.host); (err == nil) != test.valid {
			t.Errorf("a certificate for %q and %q at %s: %v, want valid: %t", test.name, test.hosts, test.host, err, test.valid)
		}
	}
}

// TestExpiry: a certificate is due for renewal in the last quarter of its lifetime, or of its authority's if that ends first.
func TestExpiry(t *testing.T) {
	dir := newCertificates(t) // valid for an hour, and dated back by another one
	open := func(file string) *Manager {
		m, err := New(Options{Certificate: filepath.Join(dir, file), Trusted: filepath.Join(dir, AuthorityFile)})
		require.NoError(t, err)
		return m
	}
	if expiry, ok := open("own.pem").Expiry(); !ok || expiry.Due || time.Until(expiry.At) > time.Hour {
		t.Errorf("a new certificate: %+v, %t", expiry, ok)
	}
	require.NoError(t, Make(dir, 10*time.Minute, []Request{{File: "late.pem", Name: "late"}}))
	if expiry, ok := open("late.pem").Expiry(); !ok || !expiry.Due || !strings.Contains(expiry.String(), "late.pem expires on ") {
		t.Errorf("ten minutes before the end: %+v, %t", expiry, ok)
	}
	if _, ok := (&Manager{}).Expiry(); ok {
		t.Error("no certificate expires")
	}
}

// TestSavedPEM: certificates are often copied through editors on Windows.
func TestSavedPEM(t *testing.T) {
	dir := newCertificates(t)
	text, err := os.ReadFile(filepath.Join(dir, "own.pem"))
	require.NoError(t, err)
	windows := strings.ReplaceAll("\ufeff"+string(text), "\n", "\r\n")
	utf16Text, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(string(text))
	require.NoError(t, err)
	for name, text := range map[string]string{"Notepad": windows, "PowerShell": utf16Text} {
		file := filepath.Join(dir, name+".pem")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		if _, err := New(Options{Certificate: file, Key: file}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestJKSWithANonASCIIPassword reads a file that Java's KeyStore has written.
func TestJKSWithANonASCIIPassword(t *testing.T) {
	const file = "testdata/non-ascii.jks"
	s, err := readStore(file, "grüße-€-пароль")
	require.NoError(t, err)
	require.True(t, s.hasKeyOf(s.certificates[0]))
	for _, wrong := range []string{"", "grüße", "gr\xfc"} {
		_, err = readStore(file, wrong)
		require.ErrorContains(t, err, "wrong password")
	}
}

func TestAListOfChecksumsIsNoSecret(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(path, []byte(strings.Repeat(strings.Repeat("ab", 32)+"\n", 1000)), 0o600))
	_, err := FromSecret(path, nil)
	require.ErrorContains(t, err, "has 1000 words")
}
