package cli

import (
	"bufio"
	"encoding/json"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestTopShowsWhatClientsWroteAsText(t *testing.T) {
	server := embedded.Start(t)
	zk, err := client.Dial(t.Context(), client.Options{Servers: []string{server}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = zk.Close(t.Context()) })
	const name, path = "eve\x1b[2J\n\t\u009b\u202e", "/lock\u202e\u200f"
	require.NoError(t, zk.AddAuth(t.Context(), "digest", []byte(name+":secret")))
	_, err = zk.Create(t.Context(), path, nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	ask := func(args ...string) string {
		t.Helper()
		status, stdout, stderr := run("", append(args, "--server", server, "--timeout", "1m")...)
		if status != 0 || !strings.Contains(stdout, "digest:eve") || strings.ContainsAny(stdout, "\x1b\t\u009b\u202e\u200f") {
			t.Errorf("%q: %d %q %q", args, status, stdout, stderr)
		}
		return stdout
	}
	ask("top", "slow", "digest:"+name, "--rate", "1000")
	ask("top", server)
	ask("top", "-o", "yaml")
	ask("top", "owner", path)
	var r top.Report
	if err := json.Unmarshal([]byte(ask("top", "-o", "json", "--sort", "ephemerals")), &r); err != nil ||
		len(r.Clients) != 1 || r.Clients[0].Identities[0] != "digest:"+name || r.Subtrees[1].Path != path {
		t.Errorf("%+v, %v", r, err)
	}
	processes.Eventually(t, "stat names the owner", func() bool { // it does not wait long
		_, stdout, _ := run("", "stat", path, "--server", server)
		return strings.Contains(stdout, "\nowner = 127.0.0.1:")
	})
	ask("top", "release", "digest:"+name)
}

// A lock's path is the parent of the ephemeral znodes, so it has no owner itself.
func TestTopOwnerOfALockNamesTheList(t *testing.T) {
	server := embedded.Start(t)
	run("", "create", "/lock", "--server", server)
	status, stdout, stderr := run("", "top", "owner", "/lock", "--server", server, "--timeout", "1m")
	require.Equal(t, 1, status)
	require.Empty(t, stdout)
	require.Contains(t, stderr, "'zabkeeper lock --list -l PATH' shows who holds it")
}

func TestTopRefusesMistakesBeforeItConnects(t *testing.T) {
	for line, want := range map[string]string{
		"top /app": "--path /app", "top --sort size": "use one of", "top --depth 9": "between 1 and 5", "top --limit 0": "more than 0",
		"top --timeout 0s": "timeout", "top --path app": "not the path", "top owner lock": "neither", "top end alice": "digest:alice",
		"top end 10.0.0.7:4711": "has a port", "top slow 0x5": "address or identity", "top slow ::1 --rate NaN": "rate",
		"top slow ::1 --for -1s": "slowed for", "top slow digest:alice:secret": "without a password",
	} {
		if status, _, stderr := run("", strings.Fields(line)...); status != 2 || !strings.Contains(stderr, want) || strings.Contains(stderr, "secret") {
			t.Errorf("%s: %d %q", line, status, stderr)
		}
	}
}

func TestTopAdvisesASASLUserAnotherLogin(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			request, _ := bufio.NewReader(conn).ReadString('\n')
			assert.NotContains(t, request, "secret")
			_ = json.NewEncoder(conn).Encode(top.Answer{Error: "refused", Kind: top.ErrNotOperator.Error()})
			_ = conn.Close()
		}
	}()
	for _, command := range []string{"top", "trace"} {
		status, _, stderr := run("", command, "--server", l.Addr().String(), "--auth", "sasl:admin:secret")
		require.Equal(t, 1, status, stderr)
		require.Contains(t, stderr, "use the certificate of x509.super_user")
		require.NotContains(t, stderr, "--auth")
	}
}
