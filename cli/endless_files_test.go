//go:build unix

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestEndlessFiles: every file has a limit, also one that reports no size.
func TestEndlessFiles(t *testing.T) {
	_, address := newServer(t)
	dir := t.TempDir()
	lines := []string{"config check --nodes /dev/zero", "config check --config /dev/zero", "config check --zoocfg /dev/zero",
		"ls / --server " + address + " --ca /dev/zero", "create /a --server " + address + " --file /dev/zero"}
	for name, text := range map[string]string{
		"jaas.toml":        "[sasl]\njaas_file = '/dev/zero'",
		"keytab.toml":      "[sasl]\nkeytab = '/dev/zero'\nprincipal = 'a@B'",
		"certificate.toml": "[tls]\nunified = true\nclients = 'none'\ncertificate = '/dev/zero'",
		"password.toml":    "[tls]\nunified = true\nclients = 'none'\ncertificate = '/dev/null'\npassword_file = '/dev/zero'",
	} {
		file := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(file, []byte("data = '"+dir+"/data'\nclient_address = '127.0.0.1:0'\n"+text), 0o600))
		lines = append(lines, "config check --config "+file)
	}
	for _, line := range lines {
		if status, _, stderr := run("", strings.Fields(line)...); status == 0 || !strings.Contains(stderr, "the limit is") {
			t.Errorf("%s: got %d, %s", line, status, stderr)
		}
	}
}
