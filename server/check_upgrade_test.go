package server

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
)

func TestCheckNamesAReleaseThatIsTooOld(t *testing.T) {
	p := &Plan{Config: &config.Config{Data: t.TempDir()}, Table: config.Standalone(1)}
	changes := func() config.Problems {
		mistakes, warnings := p.checkUpgrade()
		require.Empty(t, mistakes)
		return warnings
	}
	assert.Empty(t, changes(), "a new server")

	require.NoError(t, os.WriteFile(filepath.Join(p.Config.Data, datadir.IdentityFile), nil, 0o600))
	lastUsedBy := func(version string) config.Problems {
		require.NoError(t, os.WriteFile(filepath.Join(p.Config.Data, "format"), []byte("format 2\nwritten by zabkeeper "+version+"\n"), 0o600))
		return changes()
	}
	assert.Empty(t, lastUsedBy("0.17.0"), "a single server")

	p.Table.Rows = append(p.Table.Rows, config.Row{ID: 2})
	assert.Empty(t, lastUsedBy("0.19.0"))
	assert.Empty(t, lastUsedBy("0.18.0"))
	assert.ErrorContains(t, lastUsedBy("0.17.0"), "upgrade to 0.18.0 first")
}

func TestCheckNamesTheStepForBackupJobs(t *testing.T) {
	secret := func(c *config.Config) { c.ServerTLS.Enabled, c.ServerTLS.SecretFile = true, "secret" }
	for name, test := range map[string]struct {
		change func(*config.Config)
		fix    string
	}{
		"defaults":           {func(*config.Config) {}, ""},
		"join_without_token": {func(c *config.Config) { c.JoinWithoutToken = true }, "backup_users"},
		"only a secret":      {secret, "the leader last"},
		"a separate secure port": {func(c *config.Config) {
			secret(c)
			c.TLS.Certificate, c.TLS.Address = "server.pem", ":2281"
		}, "the leader last"},
		"a secret, and TLS for clients": {func(c *config.Config) {
			secret(c)
			c.TLS.Certificate, c.TLS.Unified = "server.pem", true
		}, "--config"},
		"operators, and no keys": {func(c *config.Config) { c.Operators = []string{"10.0.0.7"} }, ""},
		"operators, and only a secret": {func(c *config.Config) {
			secret(c)
			c.Operators = []string{"10.0.0.7"}
		}, "leave the old one as it is"},
		"operators, and certificates for all": {func(c *config.Config) {
			c.Operators = []string{"10.0.0.7"}
			c.ServerTLS.Enabled, c.TLS.Certificate, c.TLS.RequiredRemotely = true, "server.pem", true
		}, "backup_users"},
		"the same certificates for all": {func(c *config.Config) {
			c.Operators = config.Defaults().Operators
			c.ServerTLS.Enabled, c.TLS.Certificate, c.TLS.RequiredRemotely = true, "server.pem", true
		}, ""},
	} {
		p := &Plan{Config: &config.Config{Data: t.TempDir()}, Table: config.Standalone(1)}
		test.change(p.Config)
		require.NoError(t, os.WriteFile(filepath.Join(p.Config.Data, datadir.IdentityFile), nil, 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(p.Config.Data, "format"), []byte("format 2\nwritten by zabkeeper 0.18.0\n"), 0o600))
		mistakes, warnings := p.checkUpgrade()
		assert.Empty(t, mistakes, name)
		if test.fix == "" {
			assert.Empty(t, warnings, name)
		} else {
			assert.ErrorContains(t, warnings, test.fix, name)
		}
	}
}
