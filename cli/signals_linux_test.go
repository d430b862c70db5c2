package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/testkit/signals"
)

const childLine = "ZABKEEPER_TEST_CHILD_LINE"

// childTimeout is when a child is killed, so that a test that waits for it fails instead of hanging.
const childTimeout = 2 * time.Minute

func TestMain(m *testing.M) {
	if os.Getenv(childLine) == "" { // a child keeps what its test has chosen
		signals.Reset()
	}
	m.Run()
}

// TestChild is the process that startChild starts. Its line has tabs between the words.
func TestChild(t *testing.T) {
	line := os.Getenv(childLine)
	if line == "" {
		t.Skip("it runs only as the child of another test")
	}
	pretendServiceRecord()
	os.Exit(Execute(strings.Split(line, "\t"), os.Stdin, os.Stdout, os.Stderr))
}

// child is a command in a process of its own, which can get signals.
type child struct {
	*exec.Cmd
	input  io.WriteCloser
	output *bufio.Reader
	errors *os.File
}

// startChild runs a line after the given commands of sh.
func startChild(t *testing.T, prelude string, words ...string) *child {
	ctx, cancel := context.WithTimeout(t.Context(), childTimeout)
	t.Cleanup(cancel)
	c := &child{Cmd: exec.CommandContext(ctx, "sh", "-c", prelude+`exec "$0" -test.run='^TestChild$'`, os.Args[0])}
	c.Env = append(os.Environ(), childLine+"="+strings.Join(words, "\t"))
	var err error
	c.input, err = c.StdinPipe()
	require.NoError(t, err)
	// Wait would close a pipe from StdoutPipe, which the child's own children may still use.
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { reader.Close() })
	require.NoError(t, reader.SetReadDeadline(time.Now().Add(childTimeout)))
	c.errors, err = os.Create(filepath.Join(t.TempDir(), "errors"))
	require.NoError(t, err)
	c.output, c.Stdout, c.Stderr = bufio.NewReader(reader), writer, c.errors
	require.NoError(t, c.Start())
	writer.Close()
	c.errors.Close()
	return c
}

func (c *child) requireEndBy(t *testing.T, s syscall.Signal) {
	require.Error(t, c.Wait())
	require.Equal(t, s, c.ProcessState.Sys().(syscall.WaitStatus).Signal(), readFile(t, c.errors.Name()))
}

func hasSessions(at string, n int) bool {
	_, stdout, _ := run("", "word", "mntr", at)
	return strings.Contains(stdout, fmt.Sprintf("zk_global_sessions\t%d\n", n))
}

func TestScriptWithClosedOutput(t *testing.T) {
	at := embedded.Start(t)
	for name, want := range map[string]struct {
		line, says   string
		status, last int
	}{
		"cli":  {"cli\t" + at, "stopped at line 1; that line took effect", 1, 1},
		"link": {"zkCli.sh\t-server\t" + at, "", 0, 0},
	} {
		reader, writer, err := os.Pipe()
		require.NoError(t, err)
		require.NoError(t, reader.Close())
		var said strings.Builder
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestChild$")
		cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), childLine+"="+want.line), writer, &said
		cmd.Stdin = strings.NewReader("ls /\nls /\ncreate /" + name + "\n")
		_ = cmd.Run() // the status is checked below
		require.NoError(t, writer.Close())
		require.Equal(t, want.status, cmd.ProcessState.ExitCode(), said.String())
		require.Contains(t, said.String(), want.says)
		runAt(t, at, want.last, "", "stat /"+name)
	}
}

func TestClosedOutputClosesTheSession(t *testing.T) {
	at := embedded.Start(t)
	t.Setenv("ZABKEEPER_SERVERS", at)
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	require.NoError(t, reader.Close())
	defer writer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), childTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestChild$")
	cmd.Env, cmd.Stdout = append(os.Environ(), childLine+"=ls\t-R\t/"), writer
	require.Error(t, cmd.Run())
	require.Equal(t, syscall.SIGPIPE, cmd.ProcessState.Sys().(syscall.WaitStatus).Signal())
	require.True(t, hasSessions(at, 0))
}

func TestSignalsCloseTheSession(t *testing.T) {
	at := embedded.Start(t)
	t.Setenv("ZABKEEPER_SERVERS", at)
	runAt(t, at, 0, "", "create /big "+strings.Repeat("x", 300_000))
	// Each command prints something once it has its session, and then waits: for an event, for input, or for a reader.
	for line, input := range map[string]string{
		"watch -i /": "", "ls -w /": "", "cli": "create -e /e\n", "shell": "ls /\nsleep 600\nls /\n", "export": "", "get /big": "",
	} {
		for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP} {
			t.Run(line+" "+s.String(), func(t *testing.T) {
				c := startChild(t, "", strings.Fields(line)...)
				_, err := io.WriteString(c.input, input)
				require.NoError(t, err)
				_, err = c.output.ReadByte()
				require.NoError(t, err)
				require.True(t, hasSessions(at, 1))
				require.NoError(t, c.Process.Signal(s))
				c.requireEndBy(t, s)
				require.True(t, hasSessions(at, 0))
				require.NotRegexp(t, "closed|expire", readFile(t, c.errors.Name()))
			})
		}
	}
}

func TestSignalClosesTheSessionOfAnImport(t *testing.T) {
	at := embedded.Start(t)
	t.Setenv("ZABKEEPER_SERVERS", at)
	for _, line := range []string{"import", "import --auth digest:anna:secret"} {
		c := startChild(t, "", strings.Fields(line)...)
		fmt.Fprintln(c.input, `{"path":"/a"}`)
		_, err := io.WriteString(c.input, strings.Repeat(" ", 200_000)) // more than the pipe holds, so the import has begun to read
		require.NoError(t, err)
		require.True(t, hasSessions(at, 1), line)
		require.NoError(t, c.Process.Signal(syscall.SIGTERM))
		c.requireEndBy(t, syscall.SIGTERM)
		require.True(t, hasSessions(at, 0), line)
	}
}

func TestIgnoredHangupStaysIgnored(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t))
	c := startChild(t, "trap '' HUP; ", "cli")
	for _, path := range []string{"/before", "/after"} {
		fmt.Fprintln(c.input, "create", path)
		answer, err := c.output.ReadString('\n')
		require.NoError(t, err)
		require.Equal(t, "Created "+path+"\n", answer)
		require.NoError(t, c.Process.Signal(syscall.SIGHUP))
	}
	require.NoError(t, c.input.Close())
	require.NoError(t, c.Wait())
}

// A signal to a whole pipeline also ends the writer, so the input ends early.
func TestInputThatTermHasCutIsNotStored(t *testing.T) {
	at := embedded.Start(t)
	t.Setenv("ZABKEEPER_SERVERS", at)
	runAt(t, at, 0, "", "create /a old")
	for line, input := range map[string]string{"set /a -": "half", "cli": "set /a half"} {
		c := startChild(t, "", strings.Fields(line)...)
		_, err := io.WriteString(c.input, strings.Repeat(" ", 200_000)+input) // more than the pipe holds, so the command has begun to read
		require.NoError(t, err)
		require.NoError(t, c.Process.Signal(syscall.SIGTERM))
		require.NoError(t, c.input.Close())
		c.requireEndBy(t, syscall.SIGTERM)
		_, stored, _ := run("", "get", "/a")
		require.Equal(t, "old\n", stored, line)
		require.True(t, hasSessions(at, 0), line)
	}
}

func TestCommandOfAKilledWatchGetsTheWholeValue(t *testing.T) {
	at := embedded.Start(t)
	t.Setenv("ZABKEEPER_SERVERS", at)
	runAt(t, at, 0, "", "create /big "+strings.Repeat("x", 300_000))
	gate := filepath.Join(t.TempDir(), "gate")
	require.NoError(t, syscall.Mkfifo(gate, 0o600))
	c := startChild(t, "", "watch", "-i", "/big", "--", "sh", "-c", `echo started; cat "$0"; wc -c`, gate)
	_, err := c.output.ReadString('\n')
	require.NoError(t, err)
	require.NoError(t, c.Process.Kill())
	c.requireEndBy(t, syscall.SIGKILL)

	require.NoError(t, os.WriteFile(gate, nil, 0o600))
	count, err := c.output.ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, "300000", strings.TrimSpace(count))
}
