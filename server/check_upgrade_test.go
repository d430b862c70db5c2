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
	p := &Plan{Config: &config.Config{Data: t.TempDir(), RoleKeys: config.Problems{key}}}
	assert.Empty(t, p.keysThatTakeEffect(), "a new server")

	require.NoError(t, os.WriteFile(filepath.Join(p.Config.Data, datadir.IdentityFile), nil, 0o600))
	lastUsedBy := func(version string) config.Problems {
		require.NoError(t, os.WriteFile(filepath.Join(p.Config.Data, "format"), []byte("format 2\nwritten by zabkeeper "+version+"\n"), 0o600))
		return p.keysThatTakeEffect()
	}
	key.What = "zabkeeper 0.17.0 ignores this key; after the upgrade, only these authorities count"
	assert.Equal(t, config.Problems{key}, lastUsedBy("0.17.0"))
	assert.Empty(t, lastUsedBy("0.18.0"))
}
