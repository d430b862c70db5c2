package cli

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/zabkeeper/zabkeeper/client"
)

// openTerminal returns both ends of a new terminal.
func openTerminal(t *testing.T) (user, program *os.File) {
	t.Helper()
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skipf("no terminals here: %v", err)
	}
	t.Cleanup(func() { _ = user.Close() })
	require.NoError(t, unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(user.Fd()), unix.TIOCGPTN)
	require.NoError(t, err)
	program, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { _ = program.Close() })
	return user, program
}

// TestDataCannotControlTheTerminal: a client that writes a znode must not be able to clear the screen
// of a person who reads it, or type there. Other programs get the data unchanged.
func TestDataCannotControlTheTerminal(t *testing.T) {
	const data = "first\n\tsecond\x1b]0;title\x07\x9b2J"
	_, addr := newServer(t)
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{addr}})
	require.NoError(t, err)
	_, err = c.Create(t.Context(), "/x", []byte(data), client.CreateOptions{})
	require.NoError(t, err)
	require.NoError(t, c.Close(t.Context()))
	if _, stdout, _ := run("", "cli", addr, "get", "/x"); stdout != data+"\n" {
		t.Errorf("piped: got %q, want it unchanged", stdout)
	}
	const want = "first\r\n\tsecond\uFFFD]0;title\uFFFD\uFFFD2J\r\n"
	user, program := openTerminal(t)
	var errs bytes.Buffer
	if status := Execute([]string{"cli", addr, "get", "/x"}, strings.NewReader(""), program, &errs); status != 0 {
		t.Fatal(errs.String())
	}
	b := make([]byte, 1000)
	_ = user.SetReadDeadline(time.Now().Add(10 * time.Second))
	if n, err := user.Read(b); err != nil || string(b[:n]) != want {
		t.Errorf("on a terminal: got %q, %v, want %q", b[:n], err, want)
	}
}

func TestDiffHidesValuesOnATerminalToo(t *testing.T) {
	_, addr := newServer(t)
	run("create /a blue-horse\ncreate /b green-zebra\n", "cli", addr)
	user, program := openTerminal(t)
	var errs bytes.Buffer
	require.Equal(t, 1, Execute([]string{"diff", addr + "/a", addr + "/b"}, strings.NewReader(""), program, &errs), errs.String())
	_ = user.SetReadDeadline(time.Now().Add(10 * time.Second))
	line, err := bufio.NewReader(user).ReadString('\n')
	require.NoError(t, err)
	require.NotContains(t, line, "blue-horse")
	require.Contains(t, errs.String(), "--values")
}

// TestNamesStayInTheirLine: a participant of an election must not be able to add a line to the output of 'elect --list',
// and an ACL must not add one to that of diff.
func TestNamesStayInTheirLine(t *testing.T) {
	_, addr := newServer(t)
	_, other := newServer(t)
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{addr}})
	require.NoError(t, err)
	defer func() { _ = c.Close(t.Context()) }()
	const name = "\x1b[31mvm:1\nvm:2"
	for _, n := range []struct {
		path string
		acl  []client.ACL
	}{
		{"/el", []client.ACL{{Perms: client.PermAll, ID: client.ID{Scheme: "digest", ID: "\x1b[31mvm\nvm:hash"}}}},
		{"/el/" + strings.Repeat("a", 32) + "__lock__0000000000", client.OpenACL()},
	} {
		_, err := c.Create(t.Context(), n.path, []byte(name), client.CreateOptions{ACL: n.acl})
		require.NoError(t, err)
	}
	if status, stdout, stderr := run("", "elect", "--server", addr, "--list", "/el"); stdout != "\uFFFD[31mvm:1\uFFFDvm:2 leads\n" {
		t.Errorf("elect --list: %d, %q, %s", status, stdout, stderr)
	}
	run("create /el\n", "cli", other)
	if _, stdout, stderr := run("", "diff", "--values", addr, other); !strings.HasSuffix(stdout, "0\n@@ -1,2 +0,0 @@\n-\uFFFD[31mvm:1\n-vm:2\n") ||
		strings.Count(stdout, "\n") != 4 || strings.Contains(stdout, "\x1b") ||
		!strings.Contains(stdout, "digest:\uFFFD[31mvm\uFFFDvm:***") {
		t.Errorf("diff: %q, %s", stdout, stderr)
	}
}
