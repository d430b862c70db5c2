package nodeoptions

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/auth"
)

func TestDigestLoginsCanBeDisabled(t *testing.T) {
	for _, enabled := range []bool{true, false} {
		c := config.Defaults()
		c.DigestEnabled = enabled
		o, err := AuthOptions(c)
		require.NoError(t, err)
		providers, err := auth.New(o)
		require.NoError(t, err)
		_, err = providers.Identify("digest", []byte("bob:pw"), &auth.Connection{})
		if errors.Is(err, auth.ErrRefused) == enabled {
			t.Errorf("digest_enabled = %v: got %v", enabled, err)
		}
	}
}

// TestDefaultsAgree: a server inside a program behaves like one that is started without settings.
func TestDefaultsAgree(t *testing.T) {
	c := config.Defaults()
	started := reflect.ValueOf(FromConfig(c, config.Standalone(1), zerolog.Nop()).WithDefaults())
	inside := reflect.ValueOf(node.Options{}.WithDefaults())
	for _, f := range reflect.VisibleFields(inside.Type()) {
		if f.Anonymous || !f.IsExported() || !f.Type.Comparable() || inside.FieldByIndex(f.Index).IsZero() {
			continue
		}
		if a, b := started.FieldByIndex(f.Index).Interface(), inside.FieldByIndex(f.Index).Interface(); a != b {
			t.Errorf("%s is %v with config/sample.toml, and %v in package node", f.Name, a, b)
		}
	}
}

func TestHandshakeTimeoutOfAZooCfg(t *testing.T) {
	file := filepath.Join(t.TempDir(), "zoo.cfg")
	text := "dataDir=" + filepath.Dir(file) + "\nclientPort=2181\nnio.sessionlessCnxnTimeout=2000\n"
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	c, table, _, err := config.Launch{}.LoadZooCfg(file)
	require.NoError(t, err)
	o := FromConfig(c, table, zerolog.Nop()).WithDefaults()
	require.Equal(t, 2*time.Second, o.HandshakeTimeout)
}

func TestSnapshotLimitThatEqualsItsDefaultIsSet(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.toml")
	require.NoError(t, os.WriteFile(file, []byte("snapshot_bytes = 67108864\n"), 0o600))
	c, err := config.Load(file)
	require.NoError(t, err)
	o := FromConfig(c, config.Standalone(1), zerolog.Nop())
	require.True(t, o.SnapshotBytesSet)
	require.False(t, o.SnapshotRecordsSet)
}

func TestResultHistoryThatIsSizedKeepsItsCapacity(t *testing.T) {
	cheap := func(c *config.Config) bool {
		return FromConfig(c, config.Standalone(1), zerolog.Nop()).CheapResults
	}
	c := config.Defaults()
	require.True(t, cheap(c))
	c.ResultHistoryBytes *= 2
	require.False(t, cheap(c), "set by a program")

	file := filepath.Join(t.TempDir(), "server.toml")
	require.NoError(t, os.WriteFile(file, []byte("result_history_bytes = 8388608\n"), 0o600))
	c, err := config.Load(file)
	require.NoError(t, err)
	require.False(t, cheap(c), "written at its default")
}
