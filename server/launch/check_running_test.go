package launch

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/server/internal/jvm"
)

// TestOnlyOptionsWithAnEffectStopAMove: packaging/check-service stops at these words.
func TestOnlyOptionsWithAnEffectStopAMove(t *testing.T) {
	const stops = "the running ZooKeeper"
	zoocfg := filepath.Join(t.TempDir(), "zoo.cfg")
	require.NoError(t, os.WriteFile(zoocfg, []byte("clientPort=2181\n"), 0o600))
	warnings := func(option string) string {
		running := &jvm.Process{User: os.Geteuid(), Options: map[string]string{"SERVER_JVMFLAGS": option}}
		return warnOfLostJVMSettings(Startup{zoocfg: zoocfg}, running).Error()
	}
	require.Contains(t, warnings("-Dzookeeper.enforceQuota=true"), stops)
	require.Contains(t, warnings("-Dzookeeper.forceSync=no"), "has no effect here")
	require.NotContains(t, warnings("-Dzookeeper.forceSync=no"), stops)
	require.Contains(t, warnings("-Dzookeeper.datadir.autocreate=false"), stops)
	require.Empty(t, warnings("-Dzookeeper.forceSync=yes"))
}

func TestUnmetRestrictionsOfTheRunningZooKeeperAreMistakes(t *testing.T) {
	dir := t.TempDir()
	zoocfg := filepath.Join(dir, "zoo.cfg")
	const withTLS = "secureClientPort=2281\nssl.keyStore.location=zoo.cfg\n"
	for _, test := range []struct {
		lines, option string
		mistakes      int
	}{
		{withTLS, "-Dzookeeper.ssl.pinned=SECRET", 1},
		{withTLS, "-Dcom.sun.net.ssl.checkRevocation=true", 1},
		{withTLS, "-Dzookeeper.enforceQuota=true", 0},
		{"", "-Dzookeeper.ssl.pinned=SECRET", 0},
	} {
		require.NoError(t, os.WriteFile(zoocfg, []byte("clientPort=2181\ndataDir="+filepath.ToSlash(dir)+"\n"+test.lines), 0o600))
		mistakes := unsupportedJavaOptions(Startup{zoocfg: zoocfg}, &jvm.Process{Options: map[string]string{"SERVER_JVMFLAGS": test.option}})
		require.Len(t, mistakes, test.mistakes, test)
		require.NotContains(t, mistakes.Error(), "SECRET")
	}
}
