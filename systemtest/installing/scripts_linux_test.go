package installing

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// The test stands in for a ZooKeeper without a PID file: it has the port, and an open log.
func TestStartFailsBesideARunningZooKeeper(t *testing.T) {
	dir := t.TempDir()
	port := processes.FreePorts(t, 1)[0]
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	require.NoError(t, err)
	defer listener.Close()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "version-2"), 0o700))
	log, err := os.Create(filepath.Join(dir, "version-2", "log.1"))
	require.NoError(t, err)
	defer log.Close()
	settings := fmt.Sprintf("dataDir=%s\nclientPortAddress=127.0.0.1\nclientPort=%d\n", dir, port)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "zoo.cfg"), []byte(settings), 0o600))
	script := filepath.Join(dir, "zkServer.sh")
	require.NoError(t, os.Symlink(processes.Binary, script))
	defer processes.Command("", script, "--config", dir, "stop") // in case it has started

	out, err := processes.Command("", script, "--config", dir, "start")
	require.Error(t, err, out)
	require.Contains(t, out, "FAILED TO START")
}
