package cli

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestAnExportIsImported: the copy equals the original, and different nodes are only replaced on demand.
func TestAnExportIsImported(t *testing.T) {
	_, from := newServer(t)
	to, at := newServer(t)
	script := `create a one
create a/b 'two lines'
create -c a/c
create -t 60000 a/t x
create a/secret x
create a/host x x509:CN=zk,OU=ops,O=Example:cdrwa
setAcl a/secret digest:a,b:ikIaKsbtGweaHnb/jKn7OHqbunM=:r,world:anyone:ra
create -e a/e gone
create a/large ` + strings.Repeat("x", 5000) + "\nsleep 0.1\n"
	if status, _, stderr := run(script, "cli", from); status != 0 {
		t.Fatal(stderr)
	}
	status, text, stderr := run("", "export", from+"/a")
	if status != 0 || !strings.HasSuffix(stderr, "\n7 nodes\n") || strings.Contains(text, "gone") {
		t.Fatalf("export: %d, %s%s", status, text, stderr)
	}
	run("create copy\ncreate copy/b another\n", "cli", at)
	status, out, stderr := run(text, "import", at+"/copy")
	if status != 0 || stderr != "5 created, 0 changed, 2 different and kept\n" || out != "differs /\ndiffers /b\n" {
		t.Errorf("import: %d, %s%s", status, out, stderr)
	}
	status, _, stderr = run(text, "import", "--replace", at+"/copy")
	if status != 0 || stderr != "0 created, 2 changed, 0 different and kept\n" {
		t.Errorf("import --replace: %d, %s", status, stderr)
	}
	if _, again, _ := run("", "export", at+"/copy"); again != strings.Replace(text, `"origin":"/a"`, `"origin":"/copy"`, 1) {
		t.Errorf("the copy is\n%swant\n%s", again, text)
	}
	if data, _ := to.Data("/copy/large"); len(data) != 5000 {
		t.Errorf("%d bytes arrived", len(data))
	}
	status, _, stderr = run(`{"path":"/x","texxt":""}`, "import", at+"/copy")
	if status != 1 || !strings.Contains(stderr, "line 1 of the input") {
		t.Errorf("a mistake in the input: %d, %s", status, stderr)
	}
}

// TestImportIntoAServerThatHangsUp: it may accept only short requests (frame_bytes_max), or fail before it answers.
func TestImportIntoAServerThatHangsUp(t *testing.T) {
	for _, action := range []clienttest.Action{clienttest.DropBefore, clienttest.DropAfter} {
		s, addr := newServer(t)
		s.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpMulti && len(r.Body) > 1024 {
				return action
			}
			return clienttest.Answer
		})
		var input strings.Builder
		for i := range 50 {
			fmt.Fprintf(&input, `{"path":"/n%d","text":"x"}`+"\n", i)
		}
		status, _, stderr := run(input.String(), "import", addr)
		if data, _ := s.Data("/n49"); status != 0 || stderr != "50 created, 0 changed, 0 different and kept\n" || data != "x" {
			t.Errorf("action %d: status %d, %s", action, status, stderr)
		}
	}
}

// TestImportMakesManyNodesAtOnce: import creates many nodes in one transaction, but none if one cannot
// be created. A node that is in two exports ends up with the last data.
func TestImportMakesManyNodesAtOnce(t *testing.T) {
	s, addr := newServer(t)
	var writes atomic.Int32
	s.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op == wire.OpMulti {
			writes.Add(1)
		}
		return clienttest.Answer
	})
	var input strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&input, `{"path":"/n%d","text":"x"}`+"\n", i)
	}
	status, _, stderr := run(enclosed(input.String())+enclosed(`{"path":"/n999","text":"last"}`), "import", "--replace", addr)
	if status != 0 || stderr != "1000 created, 1 changed, 0 different and kept\n" || writes.Load() > 10 {
		t.Errorf("status %d, %s%d transactions", status, stderr, writes.Load())
	}
	if data, _ := s.Data("/n999"); data != "last" {
		t.Errorf("got %q", data)
	}
	status, _, stderr = run(`{"path":"/a"} {"path":"/b"} {"path":"/none/c"} {"path":"/d"}`, "import", addr)
	if status != 1 || !strings.Contains(stderr, "nothing was changed: line 1 of the input, /none/c: ") {
		t.Errorf("a node without a parent: %d, %s", status, stderr)
	}
}

// TestDryRunRefusesTheSame: --dry-run refuses what the import itself would refuse, and changes nothing.
func TestDryRunRefusesTheSame(t *testing.T) {
	addr := embedded.Start(t)
	run("create /closed\nsetAcl /closed world:anyone:r\ncreate /open\n", "cli", addr)
	var many strings.Builder // more than one batch, with children in the second one
	for i := range 300 {
		fmt.Fprintf(&many, "{\"path\":\"/%d\"}\n", i)
	}
	for _, c := range []struct {
		to, nodes string
		status    int
	}{
		{"/open", many.String() + `{"path":"/7/a"}{"path":"/7/a/b"}`, 0},
		{"/none", `{"path":"/a"}`, 1},
		{"/open", `{"path":"/a/b"}`, 1},
		{"/closed", `{"path":"/a"}`, 1},
		{"/open", `{"path":"/a","acl":["none:x:r"]}`, 1},
		{"/open", `{"path":"/a","text":"` + strings.Repeat("x", 1<<20) + `"}`, 1},
	} {
		_, before, _ := run("", "ls", "-R", "/", "--server", addr)
		status, _, dry := run(c.nodes, "import", "--dry-run", addr+c.to)
		if _, after, _ := run("", "ls", "-R", "/", "--server", addr); status != c.status || after != before {
			t.Errorf("--dry-run to %s: %d, %s", c.to, status, dry)
		}
		if status, _, real := run(c.nodes, "import", addr+c.to); status != c.status {
			t.Errorf("import to %s: %d, %s; --dry-run said %s", c.to, status, real, dry)
		}
	}
}

// TestImportFindsASecretAtTheEndOfALongInput: the refusal comes before any change.
func TestImportFindsASecretAtTheEndOfALongInput(t *testing.T) {
	addr := embedded.Start(t)
	run("create /password open\n", "cli", addr)
	var input strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&input, `{"path":"/n%d","text":"%0100d"}`+"\n", i, i)
	}
	const secret = `{"path":"/password","text":"hunter2","acl":["sasl:admin:cdrwa"]}`
	status, _, stderr := run(input.String()+secret, "import", "--replace", addr)
	require.Equal(t, 1, status)
	require.Contains(t, stderr, "nothing was changed")
	_, tree, _ := run("", "ls", "--values", "--server", addr, "/")
	require.Equal(t, "/password open\n/zookeeper\n", tree)

	status, _, stderr = run(input.String(), "import", "--replace", addr)
	require.Zero(t, status)
	// On a busy machine, notices about the connection come first.
	require.Regexp(t, `(?m)^5000 created, 0 changed, 0 different and kept\n\z`, stderr)
}

func TestExportAdvisesAnImportThatWorks(t *testing.T) {
	address := embedded.Start(t)
	succeed(t, "create", "--server", address, "/app", "value")
	status, exported, stderr := run("", "export", "--server", address, "/app")
	require.Zero(t, status, stderr)
	_, advice, found := strings.Cut(stderr, "zabkeeper import FILE")
	require.True(t, found, stderr)
	advice, _, _ = strings.Cut(advice, "\n")
	status, _, stderr = run(exported, strings.Fields("import"+advice)...)
	require.Zero(t, status, "%s: %s", advice, stderr)
}
