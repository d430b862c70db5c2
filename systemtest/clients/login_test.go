package clients

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// users are the settings of servers with two users.
const users = "[sasl.users]\nbob = \"pw\"\nal = \"x\"\n"

// TestKazooLogsIn uses kazoo and pure-sasl.
func TestKazooLogsIn(t *testing.T) {
	python := processes.NeedPython(t, "kazoo, puresasl")
	c := processes.NewWith(t, 3, users)
	mustFinish(t, command(t, python, "kazoo_login.py", strings.Join(c.Addresses(), ",")))
}

// digestModule logs ZooKeeper's client in with DIGEST-MD5.
func digestModule(user, password string) string {
	return fmt.Sprintf("org.apache.zookeeper.server.auth.DigestLoginModule required username=%q password=%q",
		user, password)
}

// TestZkCliLogsIn uses ZooKeeper's own client, which also checks the server's proof.
func TestZkCliLogsIn(t *testing.T) {
	processes.NeedProgram(t, zkCli)
	c := processes.NewWith(t, 3, "enforce_auth = [\"sasl\"]\n"+users)
	out := zkCliAs(t, c, digestModule("bob", "pw"), "", "create /java secret sasl:bob:cdrwa", "whoami", "getAcl /java",
		"get /java")
	wantAll(t, out, "sasl: bob", "Created /java", "'sasl,'bob\n: cdrwa", "secret")
	if strings.Contains(out, "AuthFailed") {
		t.Errorf("the right password was refused:\n%s", out)
	}
	out = zkCliAs(t, c, digestModule("bob", "wrong"), "", "whoami")
	wantAll(t, out, "state:AuthFailed")
	if strings.Contains(out, "sasl: bob") {
		t.Errorf("a wrong password was accepted:\n%s", out)
	}
}

// TestOwnClientLogsIn uses zabkeeper's own client and shell: servers refuse clients without
// a login, and a login survives the death of the server that checked it.
func TestOwnClientLogsIn(t *testing.T) {
	cluster := processes.NewWith(t, 3, "enforce_auth = [\"sasl\"]\n"+users)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	bob := processes.Connect(t, client.Options{Servers: cluster.Addresses(), SASL: &client.SASL{User: "bob", Password: "pw"}})
	_, err := bob.Create(ctx, "/go", []byte("x"), client.CreateOptions{ACL: client.CreatorACL()})
	require.NoError(t, err)
	cluster.ServerAt(bob.Server()).Kill()
	processes.Eventually(t, "bob reads his node through another server", func() bool {
		data, _, err := bob.Get(ctx, "/go")
		return err == nil && string(data) == "x"
	})
	wrong := client.Options{Servers: cluster.Addresses(), SASL: &client.SASL{User: "bob", Password: "wrong"}}
	if _, err := client.Dial(ctx, wrong); !errors.Is(err, client.ErrAuthFailed) {
		t.Errorf("a wrong password: %v", err)
	}

	servers := strings.Join(cluster.Addresses(), ",")
	out, err := processes.Run("cli", "--auth", "sasl:bob:pw", servers, "get", "/go")
	if err != nil || strings.TrimSpace(out) != "x" {
		t.Errorf("cli --auth: %v\n%s", err, out)
	}
	cmd := command(t, processes.Binary, "cli", servers)
	cmd.Stdin = strings.NewReader("addauth sasl al:x\nwhoami\nget /go\n")
	typed, _ := cmd.CombinedOutput()
	wantAll(t, string(typed), "sasl: al", "permission denied")
	out, err = processes.Run("cli", "--timeout", "5s", servers, "get", "/go")
	if err == nil || !strings.Contains(out, "only serves authenticated clients") {
		t.Errorf("cli without a login: %v\n%s", err, out)
	}
}

// TestCommandsWithoutLoginEnd: also those whose first request waits for the list of the server's extensions. All say how to log in.
func TestCommandsWithoutLoginEnd(t *testing.T) {
	c := processes.NewWith(t, 1, "enforce_auth = [\"sasl\"]\n"+users)
	server, folder := c.Addresses()[0], t.TempDir()
	processes.Must(t, processes.Binary, "backup", "create", "--auth", "sasl:bob:pw", folder, server)
	for _, args := range [][]string{
		{"get", "--server", server, "/app"},
		{"deleteall", "--server", server, "/app"},
		{"create", "-p", "--server", server, "/a/b"},
		{"lock", "--server", server, "/l", "true"},
		{"backup", "restore", "--replace", folder, server},
		{"cli", "-o", "json", server, "whoami"},
		{"export", "--server", server, "/"},
		{"diff", server, server},
		{"elect", "--server", server, "--list", "/e"},
		{"chat", "--name", "anna", server},
		{"node", "invite", "--server", server},
		{"bench", "--duration", "100ms", server},
		{"bench", "--duration", "100ms", "--workload", "sessions", server},
	} {
		out, err := command(t, processes.Binary, args...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "authenticat") || strings.Count(string(out), "--auth") != 1 {
			t.Errorf("%s: got %v, %s", args, err, out)
		}
	}
}
