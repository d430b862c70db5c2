package certificates

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
)

const (
	// secretBytesMin is the minimum length of a secret. A random secret of this length cannot be guessed.
	secretBytesMin = 32
	secretName     = "zabkeeper"
	// secretsMax is far more than a change of the secret needs. Each costs a key, so another long file would take minutes.
	secretsMax = 100
)

// Certificates that are derived from a secret are valid at any time. Dates would protect nothing, because anyone who
// has the secret can issue new certificates.
var (
	secretValidFrom  = time.Date(1960, 1, 1, 0, 0, 0, 0, time.UTC)
	secretValidUntil = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
)

// FromSecret returns a Manager for programs that share a secret in a file. The key of a certificate authority is
// derived from the secret. Each program signs its own certificate with that key, and accepts only certificates signed
// by it. Certificates from the secrets on later lines of the file are accepted too, so the secret can be replaced while
// the programs run. The callback has the same meaning as Options.Changed.
func FromSecret(path string, changed func(error)) (*Manager, error) {
	m := &Manager{options: Options{Trusted: path, Changed: changed}, sharedHost: secretName, lastCheck: time.Now()}
	m.fileVersions = m.options.fileVersions(fileVersions{})
	return m, m.load()
}

// readSecrets returns the secrets in a file. All versions must find the same ones, or their servers could not connect.
func readSecrets(path string) ([]string, error) {
	text, err := readFile(path)
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(text, []byte(textfile.ByteOrderMark)) { // the mark of UTF-8 is part of the secret
		text = textfile.Decode(text)
	}
	if err := textfile.Check(path, text); err != nil {
		return nil, fmt.Errorf("%w. If it is binary, make a new secret with 'openssl rand -hex 32', and give it to all servers, "+
			"because it changes their key", err)
	}
	secrets := strings.Fields(string(text))
	if len(secrets) > secretsMax {
		return nil, fmt.Errorf("%s has %d words, but a file of secrets may have %d; name the right file", path, len(secrets), secretsMax)
	}
	return secrets, nil
}

// loadSecrets does the work of load() for a Manager from FromSecret, whose file contains secrets.
func (m *Manager) loadSecrets() error {
	secrets, err := readSecrets(m.options.Trusted)
	if err != nil {
		return err
	}
	var own *tls.Certificate
	roots := x509.NewCertPool()
	for i, secret := range secrets {
		if len(secret) < secretBytesMin {
			return fmt.Errorf("%s: a secret of %d characters can be guessed; make one with 'openssl rand -hex 32'",
				m.options.Trusted, len(secret))
		}
		authority, key, err := authorityFrom(secret)
		if err != nil {
			return err
		}
		roots.AddCert(authority)
		if i > 0 {
			continue
		}
		template := &x509.Certificate{Subject: pkix.Name{CommonName: secretName}, DNSNames: []string{secretName},
			NotBefore: secretValidFrom, NotAfter: secretValidUntil,
			KeyUsage:    x509.KeyUsageDigitalSignature,
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
		cert, ownKey, err := signDated(template, authority, key)
		if err != nil {
			return err
		}
		own = &tls.Certificate{Certificate: [][]byte{cert}, PrivateKey: ownKey}
	}
	if own == nil {
		return fmt.Errorf("%s is empty; make a secret with 'openssl rand -hex 32'", m.options.Trusted)
	}
	m.keyPair, m.roots = keyPair{own, own}, roots
	m.server = &tls.Config{MinVersion: tls.VersionTLS13, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: roots,
		Certificates: []tls.Certificate{*own}}
	return nil
}

// authorityFrom derives an authority and its key from a secret.
func authorityFrom(secret string) (*x509.Certificate, *ecdsa.PrivateKey, error) {
	key, err := keyFrom(secret)
	if err != nil {
		return nil, nil, err
	}
	authority := &x509.Certificate{Subject: pkix.Name{CommonName: secretName}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, SerialNumber: big.NewInt(1), NotBefore: secretValidFrom, NotAfter: secretValidUntil}
	der, err := x509.CreateCertificate(rand.Reader, authority, authority, &key.PublicKey, key)
	if err == nil {
		authority, err = x509.ParseCertificate(der)
	}
	return authority, key, err
}

// keyFrom derives a key from a secret. Almost every number is a valid key.
func keyFrom(secret string) (*ecdsa.PrivateKey, error) {
	for try := range 10 {
		number, err := hkdf.Key(sha256.New, []byte(secret), nil, fmt.Sprintf("zabkeeper servers %d", try), 32)
		if err != nil {
			return nil, err
		}
		if key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), number); err == nil {
			return key, nil
		}
	}
	return nil, errors.New("cannot derive a key from this secret; make another one")
}
