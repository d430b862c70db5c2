package certificates

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/zabkeeper/zabkeeper/internal/textfile"
)

// storeBytesMax is the maximum size of a file.
const storeBytesMax = 16 << 20

// store is the content of a file.
type store struct {
	own          *tls.Certificate // nil for none
	certificates []*x509.Certificate
}

// errNoCertificate is returned for a file without certificates.
var errNoCertificate = errors.New("it contains no certificate")

func readFile(path string) ([]byte, error) { return textfile.ReadBytes(path, storeBytesMax) }

// readStore reads a file. It recognizes the format by the content.
func readStore(path, password string) (*store, error) {
	b, err := readFile(path)
	if err != nil {
		return nil, err
	}
	var s *store
	switch text := textfile.Decode(b); {
	case bytes.Contains(text, []byte("-----BEGIN ")):
		s, err = decodePEM(text)
	case bytes.HasPrefix(b, []byte{0xFE, 0xED, 0xFE, 0xED}):
		s, err = decodeJKS(b, password)
	default:
		s, err = decodePKCS12(b, password)
	}
	if err == nil && len(s.certificates) == 0 {
		err = errNoCertificate
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

// decodePEM reads certificates, and a key if there is one.
func decodePEM(b []byte) (*store, error) {
	s := &store{}
	var key crypto.PrivateKey
	var chain [][]byte
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		var err error
		switch {
		case block.Type == "CERTIFICATE":
			var c *x509.Certificate
			if c, err = x509.ParseCertificate(block.Bytes); err == nil {
				s.certificates, chain = append(s.certificates, c), append(chain, block.Bytes)
			}
		case block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "":
			err = errors.New("the key is encrypted: decrypt it with 'openssl pkey', or use a PKCS12 file")
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			key, err = parseKey(block.Bytes)
		}
		if err != nil {
			return nil, err
		}
	}
	if key != nil {
		s.own = &tls.Certificate{Certificate: chain, PrivateKey: key}
	}
	return s, nil
}

func parseKey(der []byte) (crypto.PrivateKey, error) {
	if k, err := x509.ParsePKCS8PrivateKey(der); err == nil {
		return k, nil
	}
	if k, err := x509.ParseECPrivateKey(der); err == nil {
		return k, nil
	}
	k, err := x509.ParsePKCS1PrivateKey(der)
	if err != nil {
		return nil, errors.New("unknown kind of private key")
	}
	return k, nil
}

func decodePKCS12(b []byte, password string) (*store, error) {
	key, leaf, more, err := pkcs12.DecodeChain(b, password)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return nil, errors.New("wrong password")
	}
	if err == nil {
		all := append([]*x509.Certificate{leaf}, more...)
		return &store{own: chainOf(key, all), certificates: all}, nil
	}
	trusted, notTrust := pkcs12.DecodeTrustStore(b, password)
	if notTrust == nil {
		return &store{certificates: trusted}, nil
	}
	// The file may come from openssl, whose certificates lack the mark that Java sets for trusted ones.
	blocks, notPEM := pkcs12.ToPEM(b, password) //nolint:staticcheck // only its keys are invalid
	if notPEM != nil {
		return nil, fmt.Errorf("not a readable PEM, JKS or PKCS12 file: %w", err)
	}
	s := &store{}
	for _, block := range blocks {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			s.certificates = append(s.certificates, c)
		}
	}
	return s, nil
}

func chainOf(key crypto.PrivateKey, all []*x509.Certificate) *tls.Certificate {
	c := &tls.Certificate{PrivateKey: key}
	for _, o := range all {
		c.Certificate = append(c.Certificate, o.Raw)
	}
	return c
}

func decodeJKS(b []byte, password string) (*store, error) {
	ks := keystore.New(keystore.WithOrderedAliases())
	if err := ks.Load(bytes.NewReader(b), []byte(password)); err != nil {
		return nil, fmt.Errorf("wrong password, or a damaged JKS file: %w", err)
	}
	s := &store{}
	for _, alias := range ks.Aliases() {
		if !ks.IsPrivateKeyEntry(alias) {
			e, err := ks.GetTrustedCertificateEntry(alias)
			if err == nil {
				err = s.add(e.Certificate.Content)
			}
			if err != nil {
				return nil, fmt.Errorf("entry %s: %w", alias, err)
			}
			continue
		}
		e, err := ks.GetPrivateKeyEntry(alias, []byte(password))
		if err != nil {
			return nil, fmt.Errorf("the password of key %s differs from that of the file: %w", alias, err)
		}
		first := len(s.certificates)
		for _, c := range e.CertificateChain {
			if err := s.add(c.Content); err != nil {
				return nil, fmt.Errorf("entry %s: %w", alias, err)
			}
		}
		key, err := parseKey(e.PrivateKey)
		if err != nil {
			return nil, fmt.Errorf("entry %s: %w", alias, err)
		}
		if s.own == nil {
			s.own = chainOf(key, s.certificates[first:])
		}
	}
	return s, nil
}

func (s *store) add(der []byte) error {
	c, err := x509.ParseCertificate(der)
	if err == nil {
		s.certificates = append(s.certificates, c)
	}
	return err
}
