package certificates

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Tools such as 'cp -p' and Nix give files the same time, and two certificates or secrets often have the same size.
func TestChangeIsNoticedDespiteEqualTimeAndSize(t *testing.T) {
	withSecret := func(path, digit string) string {
		require.NoError(t, os.WriteFile(path, []byte(strings.Repeat(digit, 64)), 0o600))
		require.NoError(t, os.Chtimes(path, time.Time{}, time.Unix(1, 0)))
		return path
	}
	path := withSecret(filepath.Join(t.TempDir(), "secret"), "1")
	server, err := FromSecret(path, nil)
	require.NoError(t, err)
	leaked, err := FromSecret(withSecret(path+".copy", "1"), nil)
	require.NoError(t, err)
	_, err = testHandshake(t, server, leaked, false)
	require.NoError(t, err)

	withSecret(path, "2")
	server.lastCheck = time.Time{}
	_, err = testHandshake(t, server, leaked, false)
	require.Error(t, err, "the old secret is still accepted")
}

func TestUnreadableFileIsNoRenewal(t *testing.T) {
	path := filepath.Join(newCertificates(t), AuthorityFile)
	changes := 0
	m, err := New(Options{Trusted: path, Changed: func(error) { changes++ }})
	require.NoError(t, err)
	require.NoError(t, os.Chmod(path, 0))
	if _, err := readFile(path); err == nil {
		t.Skip("root can read any file; 'make test' in CI runs this as nobody")
	}
	m.lastCheck = time.Time{}
	m.refresh()
	require.Zero(t, changes)
	require.Empty(t, m.failure)
}
