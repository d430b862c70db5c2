package shell

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/term"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

func newServer(t *testing.T) (*clienttest.Server, string) {
	t.Helper()
	s := clienttest.New()
	addr, stop, err := s.Listen()
	require.NoError(t, err)
	t.Cleanup(stop)
	return s, addr
}

// newInteractive returns a shell with a prompt for (*shell).typeKeys, and its screen.
func newInteractive(t *testing.T, addr string) (*shell, *bytes.Buffer) {
	t.Helper()
	screen := &bytes.Buffer{}
	sh := newShell(&cluster.Environment{Stdout: screen, Stderr: screen, Cluster: &cluster.Flags{}})
	sh.timeout, sh.sessionTimeout, sh.format = 5*time.Second, 5*time.Second, console.Text
	var err error
	sh.cluster, err = sh.flags.Find(addr)
	require.NoError(t, err)
	return sh, screen
}

// typeKeys types keys at the prompt and ends the shell. Each group arrives in a separate read.
func (sh *shell) typeKeys(t *testing.T, groups ...string) {
	t.Helper()
	defer sh.disconnect()
	p := &prompt{raw: func(read func() error) error { return read() }, resize: func(*term.Terminal) {}}
	readers := make([]io.Reader, len(groups))
	for i, keys := range groups {
		readers[i] = strings.NewReader(keys)
	}
	err := sh.interact(context.Background(), io.MultiReader(readers...), p)
	if err != nil {
		t.Errorf("got %v", err)
	}
}

// typeInto types keys into a new shell and returns its screen.
func typeInto(t *testing.T, addr, keys string) string {
	t.Helper()
	sh, screen := newInteractive(t, addr)
	sh.typeKeys(t, keys)
	return screen.String()
}

func TestTerminal(t *testing.T) {
	s, addr := newServer(t)
	screen := typeInto(t, addr, "create a 1\rcreate alpha\rcreate alphabet\rrub\x03cre\tb\r"+ // completes the command
		"set al\t x\r"+ // to alpha, the longest common part
		"get alphab\t\r"+"nonsense\rget a\r\x04")
	for _, want := range []string{
		"Connected to " + addr, addr + "> ", "Created /a\r\n", "Created /b\r\n", "null\r\n",
		"nonsense: no such command", "1\r\n",
	} {
		if !strings.Contains(screen, want) {
			t.Errorf("got screen\n%q\nwant %q in it", screen, want)
		}
	}
	if data, _ := s.Data("/alpha"); data != "x" {
		t.Errorf("got /alpha %q, want x through a completed name", data)
	}
}

func TestTabListsCandidates(t *testing.T) {
	_, addr := newServer(t)
	screen := typeInto(t, addr, "create n1\rcreate n2\rls n\t\r\rget\t\x03quit\r")
	if !strings.Contains(screen, "n1  n2") || !strings.Contains(screen, "getAllChildrenNumber") {
		t.Errorf("got screen\n%q\nwant both candidates", screen)
	}
}

func TestFlagsAreCompleted(t *testing.T) {
	_, addr := newServer(t)
	screen := typeInto(t, addr, "create n\rls --lin\t\x03get --l\t n\rnonsense --l\t\x03quit\r")
	for _, want := range []string{"get --linearizable", "ls --linearizable", "does not have this extension"} {
		if !strings.Contains(screen, want) {
			t.Errorf("got screen\n%q\nwant %q in it", screen, want)
		}
	}
}

// TestDataCannotControlTheTerminal: a client that writes a znode must not be able to clear the
// screen of a person who reads it, or type there.
func TestDataCannotControlTheTerminal(t *testing.T) {
	_, addr := newServer(t)
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{addr}})
	require.NoError(t, err)
	defer c.Close(t.Context())
	const data = "first\n\tsecond\x1b]0;title\x07\x9b2J"
	_, err = c.Create(t.Context(), "/x", []byte(data), client.CreateOptions{})
	require.NoError(t, err)
	const want = "first\r\n\tsecond\uFFFD]0;title\uFFFD\uFFFD2J\r\n"
	if screen := typeInto(t, addr, "get /x\r"); !strings.Contains(screen, want) {
		t.Errorf("got %q, want %q in it", screen, want)
	}
}

// TestMultiLineValue: a quoted value continues on the next line, and Ctrl-C discards it.
func TestMultiLineValue(t *testing.T) {
	s, addr := newServer(t)
	screen := typeInto(t, addr, "create /a 'one\rtwo'\rcreate /b 'lost\r\x03create /c x\r")
	if data, _ := s.Data("/a"); data != "one\ntwo" {
		t.Errorf("got %q", data)
	}
	if _, found := s.Data("/b"); found {
		t.Errorf("the discarded command created a node: %q", screen)
	}
	if data, _ := s.Data("/c"); data != "x" {
		t.Errorf("after Ctrl-C: got %q, screen %q", data, screen)
	}
}

// TestCtrlCDiscardsTheWholeLine: that includes the text to the right of the cursor.
func TestCtrlCDiscardsTheWholeLine(t *testing.T) {
	_, addr := newServer(t)
	if screen := typeInto(t, addr, "delete /x\x1b[D\x1b[D\x03create /ok\r"); !strings.Contains(screen, "Created /ok\r\n") {
		t.Errorf("got %q", screen)
	}
}

// TestHistoryIsKept: the next shell gets the history, without passwords, and Ctrl-R searches it.
func TestHistoryIsKept(t *testing.T) {
	s, addr := newServer(t)
	file := filepath.Join(t.TempDir(), "state", "history")
	first, _ := newInteractive(t, addr)
	first.history.open(file)
	first.typeKeys(t, "create /older 1\rcreate /newer 1\raddauth digest anna:secret\rsetAcl /newer auth:anna:secret:cdrwa\r")
	text, err := os.ReadFile(file)
	if want := "create /older 1\ncreate /newer 1\n"; err != nil || string(text) != want {
		t.Errorf("got %q, %v, want %q", text, err, want)
	}
	second, screen := newInteractive(t, addr)
	second.history.open(file)
	second.typeKeys(t, "create\x12\x12\x05/again\r") // the older one, with more at its end
	data, _ := s.Data("/older")
	if data != "1" || !strings.Contains(screen.String(), "create /older 1/again") {
		t.Errorf("got screen %q", screen)
	}
}

func TestSearchRunsOnlyUnchangedLines(t *testing.T) {
	for keys, want := range map[string]string{
		"\x12get":            "get /workers",
		"\x12\x12get":        "get /workers",
		"\x12work\x12":       "get /workers",
		"\x12set":            "set /workers 88",
		"\x12sex\x7f\x7f":    "set /workers 88",
		"get\x12":            "get /workers",
		"ls\x12x\x07 /":      "ls /",
		"\x12set\x03ls /":    "ls /",
		"\x12":               "",
		"\x12delete /worker": "",
		"set\x12set":         "set",
	} {
		_, addr := newServer(t)
		sh, _ := newInteractive(t, addr)
		sh.typeKeys(t, "get /workers\rset /workers 88\r"+keys+"\r")
		require.Equal(t, want, strings.Join(sh.history.lines[2:], "\n"), "%q", keys)
	}
}

func TestEscapeAndArrowsEndASearch(t *testing.T) {
	for _, key := range []string{"\x1b", "\x1b[D"} {
		_, addr := newServer(t)
		sh, _ := newInteractive(t, addr)
		sh.typeKeys(t, "set /workers 8\r\x12set", key, "\rls /\r")
		require.Equal(t, []string{"set /workers 8", "ls /"}, sh.history.lines[1:], "%q", key)
	}
}

func TestThePromptShowsALostConnection(t *testing.T) {
	var screen bytes.Buffer
	p := &prompt{term: term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{strings.NewReader(""), &screen}, "")}
	show := p.showState("staging")
	for _, s := range []client.StateChange{
		{State: client.StateConnecting},
		{State: client.StateConnected, Server: "a"},
		{State: client.StateConnecting, Server: "a"},
		{State: client.StateConnecting, Server: "b"},
		{State: client.StateConnected, Server: "b"},
		{State: client.StateExpired},
	} {
		show(s)
	}
	want := "-- lost the connection to a; reconnecting\r\n-- connected to b\r\n" +
		"-- the session expired, and its ephemeral nodes were deleted; 'connect' starts a new one\r\n"
	if screen.String() != want || p.text != "staging (expired)> " {
		t.Errorf("got %q and prompt %q, want %q", screen.String(), p.text, want)
	}
}
