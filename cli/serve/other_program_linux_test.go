package serve

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestZooKeeperInThePidFileIsAServer(t *testing.T) {
	for class, other := range map[string]bool{"org.apache.zookeeper.server.quorum.QuorumPeerMain": false, "org.apache.zookeeper.ZooKeeperMain": true} {
		cmd := exec.Command("sh", "-c", "echo; read line; true", class)
		in, err := cmd.StdinPipe()
		require.NoError(t, err)
		out, err := cmd.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		_, err = out.Read(make([]byte, 1)) // now it runs
		require.NoError(t, err)
		require.Equal(t, other, isOtherProgram(cmd.Process.Pid), class)
		require.NoError(t, in.Close())
		require.NoError(t, cmd.Wait())
	}
}
