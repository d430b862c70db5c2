package launch

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// TestWhatCountsAsAServerInThePidFile: 'stop' must not end a program that has reused the ID, not even one of zabkeeper.
func TestWhatCountsAsAServerInThePidFile(t *testing.T) {
	for _, test := range []struct {
		name, word string
		isServer   bool
	}{
		{"java", "org.apache.zookeeper.server.quorum.QuorumPeerMain", true},
		{"java", "org.apache.zookeeper.ZooKeeperMain", false},
		{"zabkeeper", "serve", true},
		{"/opt/zabkeeper-0.16.0", "serve", true},
		{"zabkeeper", "lock", false},
		{"hugo", "serve", false},
	} {
		require.Equal(t, test.isServer, !isStalePID(startNamed(t, test.name, test.word)), "%+v", test)
	}
}

// In a container whose process 1 reaps no orphans, a stopped server stays a zombie.
func TestZombieInThePidFileHasEnded(t *testing.T) {
	cmd := exec.Command("sh", "-c", "read line; true", "org.apache.zookeeper.server.quorum.QuorumPeerMain")
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	file := filepath.Join(t.TempDir(), "pid")
	require.NoError(t, os.WriteFile(file, []byte(strconv.Itoa(cmd.Process.Pid)), 0o600))
	require.NotNil(t, processFromPIDFile(file))

	require.NoError(t, in.Close())
	require.NoError(t, unix.Waitid(unix.P_PID, cmd.Process.Pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil))
	require.Nil(t, processFromPIDFile(file))
	require.NoError(t, cmd.Wait())
}

func TestStopSaysThatItLacksRights(t *testing.T) {
	if os.Geteuid() == 0 {
		const nobody = 65534
		cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
		cmd.Env = []string{"PROCESS_OF_ROOT=" + strconv.Itoa(startNamed(t, "zabkeeper", "serve"))}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		output, err := cmd.CombinedOutput()
		if cmd.Process == nil {
			t.Skip("cannot become another user:", err)
		}
		require.NoError(t, err, string(output))
		return
	}
	file := filepath.Join(t.TempDir(), "pid")
	t.Setenv("ZOOPIDFILE", file)
	stop := func() string {
		var stderr strings.Builder
		_, found, err := (&Script{invocation: &invocation{stderr: &stderr}}).Stop()
		require.NoError(t, err)
		require.False(t, found)
		return stderr.String()
	}
	require.NotContains(t, stop(), "may still run")
	pid := os.Getenv("PROCESS_OF_ROOT")
	require.NoError(t, os.WriteFile(file, []byte(pid), 0o600))
	if pid != "" {
		require.Contains(t, stop(), "may still run: cannot signal process "+pid)
	}
	require.NoError(t, os.Chmod(file, 0))
	require.Contains(t, stop(), "may still run: open "+file)
}
