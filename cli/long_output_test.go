package cli

import (
	"bytes"
	"strings"
	"sync"
	"testing"

	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/wire"
)

// output is a program's output, which can be read while the program runs.
type output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// TestLongListsAppearAtOnce: a command prints what it has found before it reads the rest.
func TestLongListsAppearAtOnce(t *testing.T) {
	s, addr := newServer(t)
	run("create /a\ncreate /a/first\ncreate /z\ncreate /z/deeper\ncreate /z/deeper/last\n", "cli", addr)
	for _, command := range []string{"ls -R /", "find /", "tree /"} {
		var out output
		var before string
		s.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpGetChildren2 && r.Path == "/z/deeper/last" {
				before = out.String()
			}
			return clienttest.Answer
		})
		status := Execute(append([]string{"cli", addr}, strings.Fields(command)...), strings.NewReader(""), &out, &out)
		if status != 0 || !strings.Contains(before, "first\n") || !strings.Contains(out.String(), "last\n") {
			t.Errorf("%s: got %d, %q, and when it read the last node %q", command, status, out.String(), before)
		}
	}
}

// TestMoveThatIsTooLarge: it is refused before any data is read.
func TestMoveThatIsTooLarge(t *testing.T) {
	s, addr := newServer(t)
	large := strings.Repeat("x", 500_000)
	run("create /a\ncreate /a/1 "+large+"\ncreate /a/2 "+large+"\n", "cli", addr)
	s.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op == wire.OpGetData {
			t.Errorf("the data of %s is read", r.Path)
		}
		return clienttest.Answer
	})
	status, _, stderr := run("", "cli", addr, "mv", "/a", "/b")
	if want := "mv /a: 3 nodes with about 976 KiB do not fit into one transaction; stop the writers, then use cp -r and deleteall\n"; status != 1 || stderr != want {
		t.Errorf("got %d, %s", status, stderr)
	}
}
