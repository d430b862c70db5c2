package cli

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestOneCommand(t *testing.T) {
	_, addr := newServer(t)
	tests := []struct {
		args           []string
		status         int
		stdout, stderr string
	}{
		{[]string{"create", "/a", "it's \"data\""}, 0, "Created /a\n", ""},
		{[]string{"get", "a"}, 0, "it's \"data\"\n", ""},
		{[]string{"create", "-s", "a/n-"}, 0, "Created /a/n-0000000000\n", ""},
		{[]string{"ls", "/a"}, 0, "[n-0000000000]\n", ""},
		{[]string{"set", "/a", "-5"}, 0, "", ""},
		{[]string{"append", "/a", "two", "words"}, 0, "", ""},
		{[]string{"read", "/a"}, 0, "-5two words\n", ""},
		{[]string{"delete", "/a"}, 1, "", "delete /a: node has children; deleteall removes them too\n"},
		{[]string{"delete", "--nonsense", "/a"}, 2, "", "delete: unknown flag --nonsense (usage: delete [flags] PATH)\n"},
		{[]string{"create", "-c", "-e", "/c"}, 2, "", "create /c: -c cannot be combined with -e\n"},
		{[]string{"setAcl", "/a", "world:anyone:rx"}, 2, "",
			"setAcl /a: unknown permission 'x'; use letters from cdrwa (create, delete, read, write, administer)\n"},
		{[]string{"setAcl", "/a", "world:anyone:ra,ip:2001:db8::1:cdrwa"}, 0, "", ""},
		{[]string{"getAcl", "/a"}, 0, "'world,'anyone\n: ra\n'ip,'2001:db8::1\n: cdrwa\n", ""},
		{[]string{"create", "/nodata"}, 0, "Created /nodata\n", ""},
		{[]string{"get", "/nodata"}, 0, "null\n", ""},
		{[]string{"whoami"}, 0, "Auth scheme: User\nip: 127.0.0.1\n", ""},
		{[]string{"close"}, 0, "", ""},
	}
	for _, tt := range tests {
		status, stdout, stderr := run("", append([]string{"cli", addr}, tt.args...)...)
		if status != tt.status || stdout != tt.stdout || stderr != tt.stderr {
			t.Errorf("%q: got %d\n%s%s\nwant %d\n%s%s", tt.args, status, stdout, stderr, tt.status, tt.stdout, tt.stderr)
		}
	}
	// The flags of ZooKeeper's shell.
	for _, program := range []string{"cli", "zkCli.sh"} {
		status, stdout, stderr := run("", program, "-waitforconnection", "-timeout", "5000", "-r", "-server", addr, "get", "/nodata")
		if status != 0 || stdout != "null\n" {
			t.Errorf("%s: got %d, %s%s", program, status, stdout, stderr)
		}
	}
}

func TestExitStatus(t *testing.T) {
	s, addr := newServer(t)
	for _, tt := range []struct {
		args []string
		want int
	}{
		{[]string{"nonsense"}, 2},
		{[]string{"cli", "not:an:address"}, 2},
		{[]string{"cli", addr, "nonsense"}, 2},
		{[]string{"cli", "-o", "xml", addr}, 2},
		{[]string{"cli", "--nonsense", addr}, 2},
		{[]string{"version"}, 0},
		{[]string{"cli", addr, "help"}, 0},
		{[]string{"cli", "--timeout", "50ms", "127.0.0.1:1", "ls", "/"}, 3},
		{[]string{"cli", "--timeout", "50ms", "127.0.0.1:1", "help"}, 0},
	} {
		if got, _, errs := run("", tt.args...); got != tt.want {
			t.Errorf("%q: got exit status %d (%s), want %d", tt.args, got, errs, tt.want)
		}
	}
	if n := s.Sessions(); n != 0 {
		t.Errorf("got %d sessions left behind, want 0", n)
	}
}

func TestStrictStopsAtTheFirstFailure(t *testing.T) {
	s, addr := newServer(t)
	const script = "create a\ncreate a\ncreate b\n"
	if status, stdout, _ := run(script, "cli", "--strict", addr); status != 1 || stdout != "Created /a\n" {
		t.Errorf("got %d, %q, want 1 and one node", status, stdout)
	}
	if _, found := s.Data("/b"); found {
		t.Error("the script went on")
	}
}

func TestJSON(t *testing.T) {
	_, addr := newServer(t)
	status, stdout, stderr := run("create a\nget a\nset a x\nget a\nls a\ndelete b\n", "cli", "-o", "json", addr)
	want := `{"command":"create a","ok":true,"result":{"path":"/a"}}
{"command":"get a","ok":true,"result":{"data":null,"path":"/a"}}
{"command":"set a","ok":true,"result":{"path":"/a","version":1}}
{"command":"get a","ok":true,"result":{"data":"x","path":"/a"}}
{"command":"ls a","ok":true,"result":{"children":[],"path":"/a"}}
{"command":"delete b","error":"node does not exist","ok":false}
`
	if status != 1 || stdout != want || stderr != "delete b: node does not exist\n" {
		t.Errorf("got %d, %s%s, want 1, %s", status, stdout, stderr, want)
	}
}

func TestWatchesArePrinted(t *testing.T) {
	_, addr := newServer(t)
	_, stdout, _ := run("create a\nget -w a\nset a x\nstat -w b\naddWatch /\ncreate b\n"+
		"printwatches off\nstat -w b\ndelete b\nremovewatches /\nclose\n", "cli", addr)
	for _, want := range []string{"type:NodeDataChanged path:/a", "type:NodeCreated path:/b", "type:NodeDeleted path:/b"} {
		if strings.Count(stdout, want) == 0 {
			t.Errorf("got\n%s\nwant %s in it", stdout, want)
		}
	}
}

func TestConnectAndClose(t *testing.T) {
	s, addr := newServer(t)
	_, other := newServer(t)
	script := "create -e a\nclose\nls /\nconnect " + other + "\nls /\nconnect " + addr + "\nls /\nhistory\n"
	status, stdout, stderr := run(script, "cli", addr)
	const want = "Created /a\n[zookeeper]\n[zookeeper]\n0 - create -e a\n1 - close\n"
	if status != 1 || !strings.HasPrefix(stdout, want) || stderr != "ls /: not connected, see 'help connect'\n" {
		t.Errorf("got %d\n%s%s", status, stdout, stderr)
	}
	if n := s.Sessions(); n != 0 {
		t.Errorf("got %d sessions left behind, want 0", n)
	}
}

func TestDeleteAllInBatches(t *testing.T) {
	s, addr := newServer(t)
	script := "create d\n" + strings.Repeat("create -s d/x\n", 25) + "create d/deep\ncreate d/deep/er\ndeleteall -b 7 d\n"
	if status, _, stderr := run(script, "cli", addr); status != 0 {
		t.Errorf("got %d, %s", status, stderr)
	}
	if _, found := s.Data("/d"); found {
		t.Error("/d is still there")
	}
}

// TestAppendHappensOnce loses the connection at every set of an append in turn,
// before or after the server did it, with and without another writer in between.
func TestAppendHappensOnce(t *testing.T) {
	for _, action := range []clienttest.Action{clienttest.DropBefore, clienttest.DropAfter} {
		for _, losses := range []int32{1, 2, 3} {
			for _, rival := range []bool{false, true} {
				s, addr := newServer(t)
				if _, _, errs := run("create f\nappend f start\n", "cli", addr); errs != "" {
					t.Fatal(errs)
				}
				var lost atomic.Int32
				s.Decide(func(r clienttest.Request) clienttest.Action {
					theirs := strings.Contains(string(r.Body), "rival") && !strings.Contains(string(r.Body), "mine")
					if r.Op != wire.OpSetData || theirs || lost.Add(1) > losses {
						return clienttest.Answer
					}
					if rival && lost.Load() == 1 && action == clienttest.DropBefore {
						if _, _, errs := run("append f rival", "cli", addr); errs != "" {
							t.Error(errs)
						}
					}
					return action
				})
				status, _, errs := run("append f mine\nappend f rival\n", "cli", addr)
				data, _ := s.Data("/f")
				if n := strings.Count(data, "mine\n"); status != 0 || n != 1 || !strings.HasPrefix(data, "start\n") {
					t.Errorf("action %d, %d losses, rival %v: got %d %s and %q, want mine once",
						action, losses, rival, status, errs, data)
				}
			}
		}
	}
}

func TestAppendReportsAnUnknownOutcome(t *testing.T) {
	s, addr := newServer(t)
	run("create f\nappend f start\n", "cli", addr)
	var once atomic.Bool
	s.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op == wire.OpSetData && strings.Contains(string(r.Body), "mine") && once.CompareAndSwap(false, true) {
			run("delete f\ncreate f", "cli", addr)
			return clienttest.DropBefore
		}
		return clienttest.Answer
	})
	status, _, stderr := run("append f mine\n", "cli", addr)
	if status != 1 || !strings.Contains(stderr, "it is unknown whether") {
		t.Errorf("got %d, %s, want an honest error", status, stderr)
	}
	if data, _ := s.Data("/f"); data != "" {
		t.Errorf("got %q, want the new node untouched", data)
	}
}

func TestCreateWithALostAnswerSaysSo(t *testing.T) {
	s, addr := newServer(t)
	s.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op == wire.OpCreate2 {
			return clienttest.DropAfter
		}
		return clienttest.Answer
	})
	status, _, stderr := run("create a\nread a\n", "cli", addr)
	if status != 1 || stderr != "create a: connection lost, the outcome is unknown\n" {
		t.Errorf("got %d, %s", status, stderr)
	}
}

func TestTimeout(t *testing.T) {
	s, addr := newServer(t)
	s.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op == wire.OpSync {
			return clienttest.Ignore
		}
		return clienttest.Answer
	})
	withShortTimeout(t, func(timeout string) (bool, string) {
		status, _, stderr := run("", "cli", "--timeout", timeout, addr, "sync", "/")
		return status == 1 && strings.HasPrefix(stderr, "sync /: no answer within "+timeout), fmt.Sprint(status, " ", stderr)
	})
}

func TestOwnerCannotFakeLinesOfGetACL(t *testing.T) {
	_, address := newServer(t)
	status, _, stderr := run("", "cli", address, "create", "/a", "", "world:anyone:r,digest:a\nb:ikIaKsbtGweaHnb/jKn7OHqbunM=:r")
	require.Zero(t, status, stderr)
	_, stdout, _ := run("", "cli", address, "getAcl", "/a")
	require.Equal(t, 4, strings.Count(stdout, "\n"), stdout)
}
