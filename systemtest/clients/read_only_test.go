package clients

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// readOnlyServer starts three servers, creates /seen and kills two of them. The third serves read-only
// clients.
func readOnlyServer(t *testing.T) (c *processes.Cluster, survivor *processes.Server) {
	t.Helper()
	c = processes.NewWith(t, 3, "read_only_mode = true\n")
	_, err := c.Connect(t).Create(t.Context(), "/seen", []byte("here"), client.CreateOptions{})
	require.NoError(t, err)
	c.Settle()
	survivor = c.Servers[0]
	processes.KillTogether(c.Servers[1:]...)
	processes.Eventually(t, "the server is read-only", func() bool { return survivor.Word("isro") == "ro" })
	return c, survivor
}

// TestKazooReadsWithoutALeader checks read-only mode, its refusals and its end with kazoo.
func TestKazooReadsWithoutALeader(t *testing.T) {
	python := processes.NeedPython(t, "kazoo")
	c, survivor := readOnlyServer(t)
	serve(t, command(t, python, "kazoo_read_only.py", survivor.Client), map[string]func(string){
		"start": func(string) { c.Start(c.Servers[1]) },
	})
}

// TestShellsReadWithoutALeader checks read-only mode and its refusals with ZooKeeper's shell and zabkeeper's.
func TestShellsReadWithoutALeader(t *testing.T) {
	_, survivor := readOnlyServer(t)
	cmd := command(t, processes.Binary, "cli", "-r", survivor.Client)
	cmd.Stdin = strings.NewReader("get /seen\ncreate /new x\n")
	out, _ := cmd.CombinedOutput()
	wantAll(t, string(out), "here", "read-only")

	processes.NeedProgram(t, zkCli)
	wantAll(t, typeInto(t, command(t, zkCli, "-r", "-server", survivor.Client), "get /seen", "create /new x", "ls /"),
		"here", "Not a read-only call", "[seen, zookeeper]")
}
