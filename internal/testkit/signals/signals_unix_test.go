//go:build unix

package signals

import (
	"context"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestChildrenDoNotInheritIgnoredSignals(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if os.Getenv("SIGNALS_TEST_IGNORED") == "" {
		again := exec.CommandContext(ctx, "sh", "-c", `trap '' HUP INT; exec "$0"`, os.Args[0])
		again.Env = append(os.Environ(), "SIGNALS_TEST_IGNORED=1")
		output, err := again.CombinedOutput()
		require.NoError(t, err, "%s", output)
		return
	}
	Reset()
	// An earlier test has run a server, or a command that handles these signals.
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP, syscall.SIGINT)
	signal.Stop(caught)

	require.ErrorContains(t, exec.CommandContext(ctx, "sh", "-c", "kill -HUP $$").Run(), "hangup")
	require.ErrorContains(t, exec.CommandContext(ctx, "sh", "-c", "kill -INT $$").Run(), "interrupt")
}
