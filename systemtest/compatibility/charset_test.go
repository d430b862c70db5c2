package compatibility

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestLoginThatZooKeeperHasGarbled: the check warns before the move, and the manual's repair lets the owner in again.
func TestLoginThatZooKeeperHasGarbled(t *testing.T) {
	const owner = "digest:app:grüße"
	s := New(t, ZooKeeper, Configuration{Java: []string{"-Dfile.encoding=US-ASCII"}})
	as := func(login string, command ...string) error {
		_, err := processes.Run(append([]string{"cli", "--auth", login, s.Address}, command...)...)
		return err
	}
	warnings := func() string {
		out, _ := processes.Run("config", "check", "--zoocfg", filepath.Join(s.server.Dir, "zoo.cfg")) // other findings do not matter
		return out
	}
	require.NoError(t, as(owner, "create", "/open"))
	require.NotContains(t, warnings(), "UTF-8")
	require.NoError(t, as(owner, "create", "/private", "x", "auth::cdrwa"))
	require.Contains(t, warnings(), "ZooKeeper reads logins in US-ASCII")

	s.End(10 * time.Second)
	s.server.Args = s.server.ZabkeeperArgs(processes.Binary)
	require.NoError(t, s.Start())
	require.Error(t, as(owner, "get", "/private"))
	require.NoError(t, as("digest:"+SuperPassword, "setAcl", "-R", "/private", "digest:app:oH2rx+H9SuEWE47GvodAycNtMIQ=:cdrwa"))
	require.NoError(t, as(owner, "get", "/private"))
}
