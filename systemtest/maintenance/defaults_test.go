package maintenance_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestDefaultDirectories adds or drops a settings file, which changes the default of the data directory. The server has its own /var/lib.
func TestDefaultDirectories(t *testing.T) {
	processes.Need(t, "root", os.Getuid() == 0)
	for _, test := range []struct {
		first, second string
		data          string // where the first start keeps its data
		outcome       string
	}{
		{"", "--config server.toml", "/var/lib/home/.zabkeeper", "continues"},
		{"--nodes nodes.txt", "--nodes nodes.txt --config server.toml", "/var/lib/zabkeeper/1", "continues"},
		{"--nodes nodes.txt --config server.toml", "--nodes nodes.txt", "/var/lib/zabkeeper", "refuses"},
		{"--config server.toml", "", "/var/lib/zabkeeper", "warns"},
		{"", "--nodes nodes.txt", "/var/lib/home/.zabkeeper", "warns"},
		{"", "--config sample.toml", "/var/lib/home/.zabkeeper", "warns"},
	} {
		t.Run(test.first+" then "+test.second, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, 1, processes.Loopback(t, 1), 0)
			m.WorkDir = m.etc
			m.Env = []string{"HOME=/var/lib/home"}
			m.write(m.etc, "nodes.txt", fmt.Sprintln(1, m.Host, m.Ports[0], m.Ports[1], m.Ports[2]))
			m.write(m.etc, "server.toml", "max_client_connections = 200\n")
			m.write(m.etc, "sample.toml", "data = '/var/lib/zabkeeper'\n")
			private := []string{"unshare", "-m", "sh", "-c", `mount --bind "$0" /var/lib && exec "$1" $2`, m.Dir, processes.Binary}
			starts := func(flags string) bool {
				require.NoError(t, os.RemoveAll(m.Log))
				m.Args = slices.Concat(private, []string{"serve --id 1 --client-address " + m.Client + " " + flags})
				require.NoError(t, m.Launch())
				processes.Eventually(t, "the server serves or ends", func() bool { return m.Ended() || m.Mode() != "" })
				return m.Running()
			}
			require.True(t, starts(test.first), m.ReadLog())
			m.readAndWrite([]string{"zookeeper"}, "kept")
			m.stop(false)

			cause := test.data + " has the data"
			if test.second != "" {
				out, err := m.Cmd(slices.Concat(private, []string{"config check --id 1 " + test.second})...).CombinedOutput()
				require.Equal(t, test.outcome == "refuses", err != nil, string(out))
				require.Contains(t, string(out), cause)
			}
			require.Equal(t, test.outcome == "refuses", !starts(test.second), m.ReadLog())
			require.Contains(t, m.ReadLog(), cause)
			m.stop(false)

			if test.outcome != "continues" {
				test.second += " --data " + test.data
			}
			require.True(t, starts(test.second), m.ReadLog())
			m.readAndWrite([]string{"zookeeper", "kept"}, "more")

			again := slices.Concat(private, []string{"serve --id 1 --client-address " + m.Client + " " + test.second})
			_, err := m.Cmd(again...).Output()
			refusal, ok := errors.AsType[*exec.ExitError](err)
			require.True(t, ok, err)
			require.Contains(t, string(refusal.Stderr), test.data+"/lock", "a second start must not take another directory")
		})
	}
}
