package operating

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestInterruptedRestoreSaysHowToGoOn(t *testing.T) {
	t.Parallel()
	servers, folder := processes.New(t, 1).Addresses(), t.TempDir()
	holder := processes.Connect(t, client.Options{Servers: servers, SessionTimeout: 35 * time.Second})
	_, err := holder.Create(t.Context(), "/lock", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	processes.Must(t, processes.Binary, "backup", "create", folder, servers[0])
	restore := []string{"backup", "restore", "--replace", folder, servers[0]}
	plan, err := processes.Run(append(restore, "--dry-run")...)
	require.NoError(t, err)
	require.Contains(t, plan, "clients would wait 35s")

	cmd := exec.CommandContext(t.Context(), processes.Binary, restore...)
	stderr, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	said := bufio.NewReader(stderr)
	for line := ""; !strings.Contains(line, "clients stay out"); {
		line, err = said.ReadString('\n')
		require.NoError(t, err)
	}
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	rest, err := io.ReadAll(said)
	require.NoError(t, err)
	require.Error(t, cmd.Wait())
	require.Contains(t, string(rest), "the cluster is closed to clients")

	_, err = processes.Run(append(restore, "--wait", "0s")...)
	require.NoError(t, err)
	processes.Must(t, processes.Binary, "create", "--server", servers[0], "/again")
}
