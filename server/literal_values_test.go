package server

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLiteralValuesGetAWarning(t *testing.T) {
	settings := filepath.Join(t.TempDir(), "server.toml")
	require.NoError(t, os.WriteFile(settings, []byte(`
log.file = "-"
tls.password = "${HIDDEN}"
super_digest = "root:${HIDDEN}"
sasl.super_password = "${HIDDEN:-default}"
sasl.users = {app = "${HIDDEN}", bob = "pa${ss}word", carl = "$ecret"}
sasl.old_passwords.bob = "${HIDDEN}"
`), 0o600))
	p, err := Resolve(Flags{Settings: settings, Data: t.TempDir()})
	require.NoError(t, err)
	require.NoError(t, p.checkAccessRules())
	var keys []string
	for _, w := range p.Warnings {
		keys = append(keys, w.Value)
	}
	require.Equal(t, []string{"tls.password", "log.file", "app", "bob", "super", "root"}, keys)
	require.NotContains(t, p.Warnings.Error(), "HIDDEN")
	require.Equal(t, "${HIDDEN}", p.Config.SASL.Users["app"])
}
