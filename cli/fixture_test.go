package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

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

// run executes a command line with the given standard input.
func run(input string, args ...string) (status int, stdout, stderr string) {
	var out, errs bytes.Buffer
	status = Execute(args, strings.NewReader(input), &out, &errs)
	return status, out.String(), errs.String()
}

// withShortTimeout calls try with growing values for --timeout, until it reports success. It is for tests in which the
// timeout must end one step but not the earlier ones, which take longer on a busy machine.
func withShortTimeout(t *testing.T, try func(timeout string) (ok bool, got string)) {
	t.Helper()
	for timeout := 100 * time.Millisecond; ; timeout *= 4 {
		ok, got := try(timeout.String())
		if ok {
			return
		}
		if timeout > 5*time.Second {
			t.Fatalf("--timeout %v: got %s", timeout, got)
		}
	}
}

// cleanAddress returns the connect string of an empty tree: on a new test
// server, or below a new node of the server at $ZABKEEPER_TEST_SERVER.
func cleanAddress(t *testing.T) string {
	t.Helper()
	real := os.Getenv("ZABKEEPER_TEST_SERVER")
	if real == "" {
		_, addr := newServer(t)
		return addr
	}
	c, err := client.Dial(t.Context(), client.Options{Servers: strings.Split(real, ",")})
	require.NoError(t, err)
	root, err := c.Create(t.Context(), "/cli-test-", nil, client.CreateOptions{Mode: client.ModePersistentSequential})
	require.NoError(t, err)
	err = c.Close(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() {
		if status, _, errs := run("", "cli", real, "deleteall", root); status != 0 {
			t.Errorf("clean up %s: %s", root, errs)
		}
	})
	return real + root
}
