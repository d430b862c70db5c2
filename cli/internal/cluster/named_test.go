package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnreachableHostWithTheNameOfACluster(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", dir)
	require.NoError(t, os.Mkdir(filepath.Join(dir, "zabkeeper"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "zabkeeper", "clusters.toml"), []byte("prod.servers = 'a:1'"), 0o600))
	for argument, isName := range map[string]bool{"prod": true, "prod/app": true, "prod:2181": false, "other": false} {
		c, err := (&Flags{}).Find(argument)
		require.NoError(t, err)
		text := c.unreachable(c.Servers, map[string]string{c.Servers[0]: "no such host"}, nil).Error()
		require.Equal(t, isName, strings.HasSuffix(text, "write -c prod"), text)
	}
}
