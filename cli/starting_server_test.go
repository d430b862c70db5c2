package cli

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

const waitingAdvice = "use --timeout"

// startLate makes the first attempts to connect fail. A command that does not wait gives up after six at most.
func startLate(t *testing.T, failure error) {
	t.Helper()
	dial := client.DefaultDialer
	t.Cleanup(func() { client.DefaultDialer = dial })
	var attempts atomic.Int32
	client.DefaultDialer = func(ctx context.Context, network, address string) (net.Conn, error) {
		if attempts.Add(1) <= 6 {
			return nil, &net.OpError{Op: "dial", Net: network, Err: failure}
		}
		return dial(ctx, network, address)
	}
}

func TestTypedTimeoutWaitsForAStartingServer(t *testing.T) {
	at := embedded.Start(t)
	for line, failure := range map[string]error{
		"put --timeout 1m /a 1":     syscall.ECONNREFUSED,
		"cli --timeout 1m":          &net.DNSError{Err: "no such host", IsNotFound: true},
		"elect-leader --timeout 1m": syscall.ECONNREFUSED,
	} {
		t.Run(line, func(t *testing.T) {
			startLate(t, failure)
			runAt(t, at, 0, "ls /\n", line)
		})
	}
}

func TestQuickFailureNamesTheTimeout(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		line    string
		status  int
		advises bool
	}{
		{"get --server DEAD /a", 3, true},
		{"get --server DEAD --timeout 0 /a", 3, true},
		{"cli --server DEAD", 3, true},
		{"elect-leader --server DEAD", 1, true},
		{"get --server DEAD --timeout 1s /a", 3, false},
		{"zkCli.sh -server DEAD --timeout 1h ls /", 3, false},
		{"lock --server DEAD --timeout 1h /a true", 125, false},
		{"status --timeout 1h DEAD", 3, false},
	} {
		t.Run(test.line, func(t *testing.T) {
			t.Parallel()
			status, _, stderr := run("", strings.Fields(strings.ReplaceAll(test.line, "DEAD", "127.0.0.1:9"))...)
			require.Equal(t, test.status, status, stderr)
			require.Equal(t, test.advises, strings.Contains(stderr, waitingAdvice), stderr)
		})
	}
}

// The test would run into its own timeout if a command waited.
func TestTypedTimeoutDoesNotWaitAfterAFailureOfTLS(t *testing.T) {
	t.Parallel()
	address := listenWithTLS(t)
	for _, test := range []struct{ servers, flags, want string }{
		{address, "--tls", "certificate"},
		{address + ",127.0.0.1:9", "--tls", "certificate"},
		{address, "", "accepts only TLS"},
	} {
		output := runAt(t, test.servers, 3, "", "get /a --timeout 1h "+test.flags)
		require.Contains(t, output, test.want)
		require.NotContains(t, output, waitingAdvice)
	}
}
