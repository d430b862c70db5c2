package recipes_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestOneNameForAllServers: a holder that knows the servers by one name leaves a frozen server in time to keep its lock.
func TestOneNameForAllServers(t *testing.T) {
	t.Parallel()
	processes.Need(t, "root and unshare", processes.Lacking("unshare") == "")
	specs := processes.Loopback(t, 3)
	port := specs[0].Ports[2]
	var hosts strings.Builder
	for i := range specs {
		specs[i].Host = fmt.Sprint("127.0.0.", i+2)
		specs[i].Ports[2] = port
		specs[i].Settings = fmt.Sprintf("client_address = '%s:%d'\n", specs[i].Host, port)
		fmt.Fprintln(&hosts, specs[i].Host, "zk.test")
	}
	cluster := processes.Prepare(t, specs, "four_letter_words = ['*']\n"+timeouts.Real)
	cluster.StartAll()
	hostsFile := filepath.Join(t.TempDir(), "hosts")
	require.NoError(t, os.WriteFile(hostsFile, []byte(hosts.String()), 0o644))

	holder := startProcess(t, exec.Command("unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, hostsFile,
		processes.Binary, "lock", "--server", fmt.Sprint("zk.test:", port), "--session-timeout", "20s", "/lock", "--",
		"sh", "-c", `trap 'echo error: the lock was lost' TERM; while echo working; do sleep 0.1; done`))
	holder.await("working")
	hasHolder := func(s *processes.Server) bool { return strings.Contains(s.Word("cons"), "sid=") }
	first := cluster.Servers[0]
	require.True(t, hasHolder(first), "a client begins with the first address")

	first.Signal(syscall.SIGSTOP)
	defer first.Signal(syscall.SIGCONT)
	processes.Eventually(t, "the holder has moved", func() bool {
		return holder.hasPrinted("error") || hasHolder(cluster.Servers[1]) || hasHolder(cluster.Servers[2])
	})
	require.False(t, holder.hasPrinted("error"))
}
