//go:build unix

package interrupt

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestMain can stand for a command that waits for its input, and whose cleanup never ends.
func TestMain(m *testing.M) {
	if os.Getenv("INTERRUPT_TEST_COMMAND") == "" {
		os.Exit(m.Run())
	}
	ctx, _ := Catch(context.Background(), os.Stdout)
	fmt.Println("ignores HUP:", signal.Ignored(syscall.SIGHUP))
	_, err := io.ReadAll(Reader(ctx, os.Stdin))
	fmt.Println(err)
	time.Sleep(time.Minute)
}

func TestSecondSignalEndsACommandUnderNohup(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", `trap '' HUP; exec "$0"`, os.Args[0])
	cmd.Env = append(os.Environ(), "INTERRUPT_TEST_COMMAND=1")
	_, err := cmd.StdinPipe()
	require.NoError(t, err)
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	lines := bufio.NewScanner(stdout)
	require.True(t, lines.Scan())
	require.Equal(t, "ignores HUP: true", lines.Text())

	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	var said string
	for range 2 {
		require.True(t, lines.Scan())
		said += lines.Text()
	}
	require.Contains(t, said, "context canceled")
	require.Contains(t, said, "cleaning up")

	go func() {
		for cmd.Process.Signal(syscall.SIGTERM) == nil {
			time.Sleep(echoTime)
		}
	}()
	require.Regexp(t, "terminated|status 143", cmd.Wait())
}

func TestStalledReaderDoesNotHoldUpTheCleanup(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	r, w := io.Pipe()
	defer r.Close()
	go func() {
		r.Read(make([]byte, 1))
		cancel()
	}()
	_, err := fmt.Fprintln(Writer(ctx, w), "more than it reads")
	require.ErrorIs(t, err, context.Canceled)
}
