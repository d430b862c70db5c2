package operating

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// newAuthority returns a directory with a CA, and a certificate for servers on loopback.
func newAuthority(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	request := certificates.Request{File: "server.pem", Name: "server", Hosts: []string{"127.0.0.1"}}
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{request}))
	return dir
}

// prepareWithTLS prepares a server whose TLS for clients is "unified" or "required". It also returns its node table and its CA.
func prepareWithTLS(t *testing.T, mode string) (c *processes.Cluster, table, ca string) {
	t.Helper()
	dir := newAuthority(t)
	settings := fmt.Sprintf("[tls]\n%s = true\nclients = \"none\"\ncertificate = %q\n", mode, filepath.Join(dir, "server.pem"))
	c = processes.Prepare(t, processes.Loopback(t, 1), settings)
	return c, filepath.Join(filepath.Dir(c.Servers[0].Log), "nodes"), filepath.Join(dir, "ca.pem")
}

// startWith starts the program with one more variable in its environment.
func startWith(t *testing.T, variable string, args ...string) *process.Process {
	t.Helper()
	cmd := exec.Command(processes.Binary, args...)
	cmd.Env = append(cmd.Environ(), variable)
	p, err := process.Start(cmd, filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	t.Cleanup(p.Kill)
	return p
}

// With --nodes, version 0.4.0 ignored the environment, so a user's variables may be meant for another cluster.
func TestNodeTableWithVariablesOfAnotherCluster(t *testing.T) {
	t.Parallel()
	c, table, _ := prepareWithTLS(t, "unified")
	c.StartAll()
	otherCA := "ZABKEEPER_CA=" + filepath.Join(newAuthority(t), "ca.pem")
	for _, variable := range []string{otherCA, "ZABKEEPER_CA=missing.pem", "ZABKEEPER_AUTH=anna"} {
		_, err := processes.Command("", "env", variable, processes.Binary, "status", "--nodes", table)
		assert.NoError(t, err)
	}

	address := fmt.Sprintf("127.0.0.1:%d", processes.FreePorts(t, 1)[0])
	startWith(t, otherCA, "balance", "--nodes", table, "--listen", address)
	processes.Eventually(t, "the balancer serves clients", func() bool { return processes.Status(address, "Mode") != "" })
}

func TestWatchKeepsTLSForServersThatStartLater(t *testing.T) {
	t.Parallel()
	c, table, ca := prepareWithTLS(t, "required")
	watch := startWith(t, "ZABKEEPER_CA="+ca, "status", "--nodes", table, "--watch")
	processes.Eventually(t, "the server is shown as down", func() bool { return strings.Contains(watch.LogTail(), "server 1: down") })
	c.Start(c.Servers[0])
	processes.Eventually(t, "the server is shown as the leader", func() bool { return strings.Contains(watch.LogTail(), "server 1 leads") })
}

func TestMembersOfServersThatRequireTLS(t *testing.T) {
	t.Parallel()
	c, table, ca := prepareWithTLS(t, "required")
	server := c.Servers[0]
	c.Start(server)
	processes.Eventually(t, "the server leads", func() bool {
		_, err := processes.Run("status", "--ca", ca, server.Client)
		return err == nil
	})

	list := startWith(t, "ZABKEEPER_CA=", "node", "list", "--server", server.Client)
	check := []string{"env", "ZABKEEPER_CA=" + ca, processes.Binary, "config", "check", "--text-only", "--nodes", table, "--server", server.Client}
	_, err := processes.Command("", check...)
	assert.NoError(t, err)
	list.Wait()
	if output := list.LogTail(); !strings.Contains(output, "add --ca and --cert") {
		t.Errorf("without TLS, node list said: %s", output)
	}
}
