package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/embedded"
)

const srvr = `Zookeeper version: 3.9
Latency min/avg/max: 0/2.6667/14
Received: 19
Sent: 18
Connections: 3
Outstanding: 0
Zxid: 0x%E00000013
Mode: %M
Node count: 9
`

func answerSrvr(epoch, mode string) string {
	return strings.NewReplacer("%E", epoch, "%M", mode).Replace(srvr)
}

func TestStatus(t *testing.T) {
	one, a := newServer(t)
	two, b := newServer(t)
	one.Word("srvr", answerSrvr("2", "follower"))
	two.Word("srvr", answerSrvr("3", "leader"))
	status, stdout, stderr := run("", "status", a+","+b, "127.0.0.1:1")
	if status != 0 || stderr != "" {
		t.Errorf("got %d, %s", status, stderr)
	}
	for _, want := range []string{
		"follower  2      0x200000013  3", "leader    3      0x300000013  3", "down", b + " leads epoch 3\n",
	} {
		if !strings.Contains(stdout, want) {
			t.Errorf("got\n%s\nwant %q in it", stdout, want)
		}
	}

	two.Word("srvr", "This ZooKeeper instance is not currently serving requests\n")
	status, stdout, stderr = run("", "status", a, b)
	if status != 1 || !strings.HasPrefix(stderr, "zabkeeper: no server leads; ") || !strings.Contains(stdout, "not serving") {
		t.Errorf("without a leader: got %d, %s%s", status, stdout, stderr)
	}
	two.Word("self", `{"why":"waiting for server 3"}`)
	if _, stdout, _ = run("", "status", b); !strings.Contains(stdout, "waiting for server 3") {
		t.Errorf("a server that says why it does not serve: got %s", stdout)
	}
	status, stdout, _ = run("", "status", "-o", "json", a)
	const follower = `"role":"follower","epoch":2,"counter":19,"zxid":"0x200000013","connections":3`
	if status != 1 || !strings.Contains(stdout, follower) || !strings.Contains(stdout, `"leader":null`) {
		t.Errorf("json: got %d, %s", status, stdout)
	}
}

// TestStatusShowsEachServerOnce: that also holds if the user names a server by its address, and the cluster knows it by its name.
func TestStatusShowsEachServerOnce(t *testing.T) {
	s, a := newServer(t)
	s.Word("srvr", answerSrvr("1", "leader"))
	s.Word("self", `{"number":1,"members":["server.1=`+a+`:2:participant;`+a+`","server.2=localhost:1:2:participant;localhost:1"]}`)
	if _, stdout, _ := run("", "status", a, "127.0.0.1:1"); strings.Count(stdout, " down ") != 1 || !strings.Contains(stdout, "2 127.0.0.1:1") {
		t.Errorf("got\n%s", stdout)
	}
}

func TestStatusOfANodeTable(t *testing.T) {
	s, addr := newServer(t)
	s.Word("srvr", answerSrvr("1", "standalone"))
	_, port, _ := strings.Cut(addr, ":")
	table := filepath.Join(t.TempDir(), "nodes.txt")
	require.NoError(t, os.WriteFile(table, []byte("7 127.0.0.1 1001 1002 "+port+"\n"), 0o600))
	status, stdout, stderr := run("", "status", "--nodes", table)
	if status != 0 || !strings.Contains(stdout, "7 "+addr+"  standalone  1") {
		t.Errorf("got %d, %s%s", status, stdout, stderr)
	}
	for _, args := range [][]string{{"--nodes", table, addr}, {"--nodes", "/missing"}, {"a:b:c"}} {
		if status, _, _ = run("", append([]string{"status"}, args...)...); status != 2 {
			t.Errorf("%q: got exit status %d, want 2", args, status)
		}
	}
}

// TestServersAreFoundWithoutAnAddress: they come from $ZABKEEPER_SERVERS.
func TestServersAreFoundWithoutAnAddress(t *testing.T) {
	_, addr := newServer(t)
	t.Setenv("ZABKEEPER_SERVERS", addr)
	if status, stdout, stderr := run("", "cli", "create", "/x"); status != 0 || stdout != "Created /x\n" {
		t.Errorf("got %d, %s%s", status, stdout, stderr)
	}
	if status, stdout, stderr := run("ls /x\n", "cli"); status != 0 || stdout != "[]\n" {
		t.Errorf("got %d, %s%s", status, stdout, stderr)
	}
}

// TestTextFromServersIsEscaped: status and word print text that a server has received from its clients.
func TestTextFromServersIsEscaped(t *testing.T) {
	const escape = "\x1b[2J"
	s, address := newServer(t)
	s.Word("srvr", "Zookeeper version: 3"+escape+"\nWarning: "+escape+"\nMode: leader\n")
	s.Word("wchp", "/a"+escape+"\n")
	for _, args := range [][]string{{"status", address}, {"status", "-o", "json", address}, {"word", "wchp", address}, {"status", "--nodes", escape}} {
		if _, stdout, stderr := run("", args...); strings.Contains(stdout+stderr, "\x1b") || !strings.Contains(stdout+stderr, "[2J") {
			t.Errorf("%q: got %q", args, stdout+stderr)
		}
	}
}

func TestLocalNamesTheServerThatItChose(t *testing.T) {
	s, addr := newServer(t)
	s.Word("srvr", "Mode: follower\n")
	t.Setenv("ZABKEEPER_SERVERS", "192.0.2.1:2181,"+addr)
	status, stdout, stderr := run("", "status", "--local")
	require.Zero(t, status, stderr)
	require.Equal(t, "Mode: follower\nServer: "+addr+"\n", stdout)

	s.Refuse(true)
	status, _, stderr = run("", "status", "--local")
	require.Equal(t, 1, status)
	require.Contains(t, stderr, "this machine's server at "+addr)
}

func TestStatusSaysHowFastAndHowFull(t *testing.T) {
	at := embedded.Start(t)
	run("create -p /teams/search\nsetquota -N 1 /teams/search\ncreate /teams/search/one\n", "cli", at)
	status, stdout, stderr := run("", "status", at, "--timeout", "1m")
	require.Zero(t, status, stderr)
	require.Contains(t, stdout, "quota_exceeded (notice)")
	require.Contains(t, stdout, ": 1 quota refused writes in the last 5 minutes: /teams/search\n")
	require.Regexp(t, `\nA write takes \S+ms\.\nA disk's sync takes \S+ms\.\nThe tree has \S+ k?B, .*\n\S+ leads epoch \d+\n$`, stdout)
	_, stdout, _ = run("", "status", at, "--timeout", "1m", "-o", "json")
	require.Regexp(t, `"write_ms":.*"sync_ms":.*"tree_bytes":`, stdout)
}
