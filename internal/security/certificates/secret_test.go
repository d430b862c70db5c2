package certificates

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const someSecret = "3b9ac1e9a4f0d2c87715e6f0a9b8c7d6"

// littleEndian and bigEndian encode ASCII text as UTF-16, without a byte order mark.
func littleEndian(text string) string { return strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
func bigEndian(text string) string    { return "\x00" + strings.Join(strings.Split(text, ""), "\x00") }

func fromSecretText(t *testing.T, text string) (*Manager, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return FromSecret(path, nil)
}

// authorityKey returns a hash of the public key that has signed a Manager's own certificate.
func authorityKey(t *testing.T, m *Manager) string {
	t.Helper()
	own, err := x509.ParseCertificate(m.own.Certificate[0])
	require.NoError(t, err)
	chains, err := own.Verify(x509.VerifyOptions{Roots: m.roots})
	require.NoError(t, err)
	sum := sha256.Sum256(chains[0][1].RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:8])
}

// TestSecretsKeepTheirKeys has the keys that 0.16.0 derives. If one changes, an upgraded server cannot connect to the others.
func TestSecretsKeepTheirKeys(t *testing.T) {
	const other = "00112233445566778899aabbccddeeff"
	for _, c := range []struct{ name, text, key string }{
		{"no line end", someSecret, "491dd0c04d5b2ec6"},
		{"newline", someSecret + "\n", "491dd0c04d5b2ec6"},
		{"Windows", someSecret + "\r\n", "491dd0c04d5b2ec6"},
		{"carriage return", someSecret + "\r", "491dd0c04d5b2ec6"},
		{"two carriage returns", someSecret + "\r\r\n", "491dd0c04d5b2ec6"},
		{"blank lines", "\r\n \t" + someSecret + " \n\n", "491dd0c04d5b2ec6"},
		{"two secrets", someSecret + "\r\n" + other + "\r\n", "491dd0c04d5b2ec6"},
		{"two secrets and no newline", someSecret + "\r" + other + "\r", "491dd0c04d5b2ec6"},
		{"two secrets and mixed line ends", someSecret + "\r" + other + "\n", "491dd0c04d5b2ec6"},
		{"UTF-16LE", "\xff\xfe" + littleEndian(someSecret+"\r\n"), "491dd0c04d5b2ec6"},
		{"UTF-16BE", "\xfe\xff" + bigEndian(someSecret+"\r"), "491dd0c04d5b2ec6"},
		{"UTF-16 with two marks", "\xff\xfe\xff\xfe" + littleEndian(someSecret+"\r\n"), "491dd0c04d5b2ec6"},
		{"UTF-16 with an odd length", "\xff\xfe" + littleEndian(someSecret) + "\n", "508e597e8ec82f76"},
		{"UTF-8 with a mark", "\ufeff" + someSecret + "\r\n", "da7c8baab40cb4b6"},
		{"UTF-8 with two marks", "\ufeff\ufeff" + someSecret + "\n", "3369e23798ba5cd3"},
		{"not ASCII", "äöü€" + someSecret + "\n", "d2eaaac4987af638"},
		{"not ASCII in UTF-16", "\xff\xfe\xe4\x00\xf6\x00\xfc\x00\xac\x20" + littleEndian(someSecret+"\n"), "d2eaaac4987af638"},
		{"binary", strings.Repeat("\x01\x80\xff\xc3", 8), "b89db49bc1216259"},
	} {
		m, err := fromSecretText(t, c.text)
		require.NoError(t, err, c.name)
		assert.Equal(t, c.key, authorityKey(t, m), c.name)
	}
}

func TestSecretsWithNULBytesAreRefused(t *testing.T) {
	for _, text := range []string{
		littleEndian(someSecret + "\r\n"),
		bigEndian(someSecret + "\n"),
		someSecret + "\x00" + someSecret,
		"\ufeff" + someSecret + "\x00",
		someSecret + "\n" + littleEndian(someSecret+"\n"),
	} {
		_, err := fromSecretText(t, text)
		require.ErrorContains(t, err, "has NUL bytes")
		assert.ErrorContains(t, err, "UTF-16")
		assert.ErrorContains(t, err, "openssl rand -hex 32")
		assert.NotContains(t, err.Error(), someSecret)
	}
}
