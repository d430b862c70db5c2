package cli

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/wire"
)

// newNode starts a server with all extensions.
func newNode(t *testing.T) (address string) {
	t.Helper()
	n, err := node.Open(node.Options{ID: 1, DataDir: t.TempDir(), Members: []engine.Member{{ID: 1, Voter: true}},
		ClientAddress: "127.0.0.1:0", Version: "test", Log: zerolog.Nop(), SegmentBytes: 1 << 20})
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, n.Close())
	})
	return n.ClientAddr().String()
}

type commandTest struct {
	line           string
	status         int
	stdout, stderr string
}

func runCommands(t *testing.T, addr string, tests []commandTest) {
	t.Helper()
	for _, tt := range tests {
		words := strings.Fields(tt.line)
		args := append([]string{"cli", addr}, words...)
		if words[0] == "-o" {
			args = append([]string{"cli", "-o", words[1], addr}, words[2:]...)
		}
		status, stdout, stderr := run("", args...)
		if status != tt.status || stdout != tt.stdout || stderr != tt.stderr {
			t.Errorf("%s: got %d\n%s%s\nwant %d\n%s%s", tt.line, status, stdout, stderr, tt.status, tt.stdout, tt.stderr)
		}
	}
}

func TestExtensionCommands(t *testing.T) {
	addr := newNode(t)
	runCommands(t, addr, []commandTest{
		{"extensions", 0, "linearizable\nlistPage\ndeleteRecursive\ncreateParents\ncheckNotExists\ncheckCzxid\n" +
			"setReplyLimit\nmirror\ncopy\n", ""},
		{"create -p /a/b/c data", 0, "Created /a/b/c\n", ""},
		{"create -p -e -s /a/e/n- data", 0, "Created /a/e/n-0000000000\n",
			"the node is deleted again now: an ephemeral node ends with its session, and this session was one command\n"},
		{"create -p /a/b", 1, "", "create /a/b: node already exists\n"},
		{"get --linearizable /a/b/c", 0, "data\n", ""},
		{"get --linearizable /none", 1, "", "get /none: node does not exist\n"},
		{"get -w --linearizable /a", 2, "", "get /a: -w cannot be combined with --linearizable\n"},
		{"stat -w --linearizable /a", 2, "", "stat /a: -w cannot be combined with --linearizable\n"},
		{"ls --linearizable /a", 0, "[b, e]\n", ""},
		{"create /a/b2", 0, "Created /a/b2\n", ""},
		{"create /a/b3", 0, "Created /a/b3\n", ""},
		{"ls --prefix b --limit 2 /a", 0, "b\nb2\n", "there are more; continue with --after b2\n"},
		{"ls --prefix b --limit 2 --after b2 --linearizable /a", 0, "b3\n", ""},
		{"ls --page 1 /a", 0, "b\nb2\nb3\ne\n", ""},
		{"ls --page 1 --limit 1 /a", 2, "", "ls /a: give either --limit or --page, above 0\n"},
		{"ls --limit -1 /a", 2, "", "ls /a: give either --limit or --page, above 0\n"},
		{"ls -R --linearizable /a", 2, "", "ls /a: -R and -w cannot be combined with each other, " +
			"or with -l, --after, --limit, --linearizable, --page or --prefix\n"},
		{"-o json ls --prefix b --limit 1 /a", 0,
			`{"command":"ls /a","ok":true,"result":{"children":["b"],"more":true,"path":"/a"}}` + "\n", ""},
		{"deleteall --limit 4 /a", 1, "", "deleteall /a: more nodes than the limit, nothing was done\n"},
		{"deleteall -b 1 --limit 4 /a", 2, "", "deleteall /a: give either -b or --limit, above 0\n"},
		{"deleteall --limit 6 /a", 0, "Deleted 6 nodes in one transaction\n", ""},
		{"create -p /a/b", 0, "Created /a/b\n", ""},
		{"deleteall /a", 0, "Deleted 2 nodes in one transaction\n", ""},
		{"create -p /a/b", 0, "Created /a/b\n", ""},
		{"deleteall -b 10 /a", 0, "Deleted 2 nodes, one after another\n", ""},
		{"deleteall -b 0 /a", 2, "", "deleteall /a: give either -b or --limit, above 0\n"},
	})
	status, stdout, _ := run("create -p /s/t\ndeleteall /s\n", "cli", addr)
	if status != 0 || stdout != "Created /s/t\n" {
		t.Errorf("a script: got %d, %q, want no output of deleteall", status, stdout)
	}
	_, stdout, _ = run("create -p /s/t\nls -l /\n", "cli", addr)
	if !strings.Contains(stdout, "s cZxid=0x") || !strings.Contains(stdout, "dataLength=0 numChildren=1") {
		t.Errorf("a long list: got %q", stdout)
	}
}

func TestExtensionCommandsAgainstAServerWithoutThem(t *testing.T) {
	_, addr := newServer(t)
	const unsupported = ": the server does not have this extension of zabkeeper\n"
	runCommands(t, addr, []commandTest{
		{"extensions", 0, "none\n", ""},
		{"create -p /a/b", 0, "Created /a/b\n", ""},
		{"create /a/c", 0, "Created /a/c\n", ""},
		{"get --linearizable /a", 1, "", "get /a" + unsupported},
		{"stat --linearizable /a", 4, "", "stat /a" + unsupported},
		{"ls --linearizable /a", 1, "", "ls /a" + unsupported},
		{"ls --limit 1 /a", 0, "b\n", "there are more; continue with --after b\n"},
		{"ls --page 1 /a", 0, "b\nc\n", ""},
		{"deleteall --limit 5 /a", 1, "", "deleteall /a" + unsupported},
		{"deleteall /a", 0, "Deleted 3 nodes, one after another\n", ""},
	})
}

// TestPagesContinueAfterALostConnection: ls continues after a connection is lost between two pages, and prints no child twice.
func TestPagesContinueAfterALostConnection(t *testing.T) {
	s, addr := newServer(t)
	run("create p\ncreate p/1\ncreate p/2\ncreate p/3\n", "cli", addr)
	var reads atomic.Int32
	s.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op == wire.OpGetChildren2 && reads.Add(1) == 2 {
			return clienttest.DropAfter
		}
		return clienttest.Answer
	})
	if status, stdout, stderr := run("ls --page 1 p\n", "cli", addr); status != 0 || stdout != "1\n2\n3\n" {
		t.Errorf("got %d, %q, %s", status, stdout, stderr)
	}
}

// TestMoreChildrenThanAReplyHolds: every command that needs them all reads pages.
func TestMoreChildrenThanAReplyHolds(t *testing.T) {
	longtests.Mark(t)
	addr, copied := newNode(t), newNode(t)
	const children, nameBytes = 19, 900_000 // together above 16 MiB
	// With the race detector on a busy machine, such a list takes longer than the default.
	const longTimeout = "--timeout=3m"
	zk, err := client.Dial(t.Context(), client.Options{Servers: []string{addr}})
	require.NoError(t, err)
	defer func() { _ = zk.Close(t.Context()) }()
	for i := range children + 1 {
		path := "/wide/" + strings.Repeat(string(rune('a'+i)), nameBytes)
		if i == children {
			path = "/wide/b/leaf"
		}
		_, err = zk.Create(t.Context(), path, nil, client.CreateOptions{Parents: true})
		require.NoError(t, err)
	}
	if _, err = zk.Children(t.Context(), "/wide"); !errors.Is(err, client.ErrReplyTooLarge) {
		t.Errorf("the whole list in one reply: %v", err)
	}
	for line, want := range map[string]int{"ls /wide": 1, "du /wide": children + 3} { // find, tree and ls -R walk like du
		status, stdout, stderr := run("", append([]string{"cli", longTimeout, addr}, strings.Fields(line)...)...)
		if lines := strings.Count(stdout, "\n"); status != 0 || lines != want || stderr != "" {
			t.Errorf("%s: status %d, %d lines, want %d; %.200s", line, status, lines, want, stderr)
		}
	}
	status, text, stderr := run("", "export", addr+"/wide")
	hint := "The paths are relative to /wide. To put them there again, run: zabkeeper import FILE " + addr + "/wide\n"
	if status != 0 || stderr != hint+"22 nodes\n" {
		t.Fatalf("export: %d, %.200s", status, stderr)
	}
	run("create /wide\n", "cli", copied)
	if status, _, stderr = run(text, "import", copied+"/wide"); status != 0 || stderr != "21 created, 0 changed, 0 different and kept\n" {
		t.Errorf("import: %d, %.200s", status, stderr)
	}
	if status, stdout, stderr := run("", "diff", addr+"/wide", copied+"/wide"); status != 0 {
		t.Errorf("diff: %d, %.200s%.200s", status, stdout, stderr)
	}
	if status, stdout, stderr := run("", "cli", longTimeout, copied, "deleteall", "-b", "1000", "/wide"); status != 0 ||
		stdout != "Deleted 22 nodes, one after another\n" {
		t.Errorf("deleteall: %d, %.200s%.200s", status, stdout, stderr)
	}
}
