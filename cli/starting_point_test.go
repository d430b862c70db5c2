package cli

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCheckSaysWhatTheServerBeginsWith(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("zoo.cfg", []byte("dataDir=state\nclientPort=2181\n"), 0o600))
	status, stdout, stderr := run("", "config", "check", "--zoocfg", "zoo.cfg")
	require.Zero(t, status, stderr)
	require.Equal(t, "OK: 1 server\n", stdout)
	require.Regexp(t, "Data directory: /.*/state\n.*no data, so the server starts empty\n.*not required\n", stderr)

	require.NoError(t, os.Mkdir("state", 0o700))
	require.NoError(t, os.WriteFile("state/identity", nil, 0o600))
	t.Setenv("SERVER_JVMFLAGS", "-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.enforce.auth.schemes=digest")
	_, stdout, stderr = run("", "config", "check", "--zoocfg", "zoo.cfg", "--output", "json")
	require.Contains(t, stdout, `"zabkeeper's data"`)
	require.Contains(t, stdout, `"required, with digest"`)
	require.Empty(t, stderr)

	_, _, stderr = run("", "config", "check", "--zoocfg", "zoo.cfg", "--text-only")
	require.NotContains(t, stderr, "Data directory")
}
