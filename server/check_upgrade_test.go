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

func TestCheckNamesTheKeysThatAnUpgradeTurnsOn(t *testing.T) {
	key := config.Problem{Value: "ssl.server.trustStore.location=clients.pem", What: "only these authorities count"}
	p := &Plan{Config: &config.Config{Data: t.TempDir(), RoleKeys: config.Problems{key}}, Table: config.Standalone(1)}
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
	key.What = "zabkeeper 0.17.0 ignores this key; after the upgrade, only these authorities count"
	assert.Equal(t, config.Problems{key}, lastUsedBy("0.17.0"))
	assert.Empty(t, lastUsedBy("0.18.0"))

	p.Table.Rows = append(p.Table.Rows, config.Row{ID: 2})
	assert.ErrorContains(t, lastUsedBy("0.17.0"), "advertise_client_addresses")
	assert.NotContains(t, lastUsedBy("0.17.0").Error(), "one cluster")
	assert.ErrorContains(t, lastUsedBy("0.16.0"), "upgrade to 0.17.0 first")
}

func TestCheckNamesSettingsWhoseMeaningChanges(t *testing.T) {
	tls := config.TLS{Address: ":2281"}
	const others = "server.2=b:2888:3888;2181\n"
	for name, test := range map[string]struct {
		config config.Config
		zooCfg bool
		want   string
	}{
		"the default of addresses": {config.Config{}, false, "advertise_client_addresses"},
		"a choice of addresses":    {config.Config{AdvertiseSet: true}, false, ""},
		"no logins, as the sample": {config.Config{AdvertiseSet: true, EnforceAuthSet: true}, false, "enforce_auth = []"},
		"no rules, as the sample":  {config.Config{AdvertiseSet: true, AccessFileSet: true}, false, "access_file"},
		"logins and rules": {config.Config{AdvertiseSet: true, EnforceAuthSet: true, EnforceAuth: []string{"sasl"},
			AccessFileSet: true, AccessFile: "access.toml"}, false, ""},
		"a line that may be opened": {config.Config{ID: 1, TLS: tls, DynamicText: others + "server.1=a:2888:3888;2281\n"}, true, "server.1="},
		"a line for TLS only":       {config.Config{ID: 1, TLS: tls, DynamicText: others + "server.1=a:2888:3888;;2281\n"}, true, ""},
		"a line with both ports":    {config.Config{ID: 1, TLS: tls, DynamicText: others + "server.1=a:2888:3888;2181;2281\n"}, true, ""},
		"no TLS":                    {config.Config{ID: 2, DynamicText: others}, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := &Plan{Config: &test.config, Table: &config.Table{Rows: []config.Row{{ID: 1}, {ID: 2}}}}
			if test.zooCfg {
				p.flags.ZooCfg = "zoo.cfg"
			}
			changes := p.settingsChangedByUpgrade("0.17.0")
			if test.want == "" {
				assert.Empty(t, changes)
				return
			}
			require.Len(t, changes, 1)
			assert.ErrorContains(t, changes, test.want)
		})
	}
}
