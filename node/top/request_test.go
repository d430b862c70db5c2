package top

import (
	"bufio"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// A server at its limit of connections hangs up, which says nothing about its version.
func TestAskNamesTheLimitOfConnections(t *testing.T) {
	near, far := net.Pipe()
	go func() {
		_, _ = bufio.NewReader(far).ReadString('\n')
		_ = far.Close()
	}()
	_, err := Send(t.Context(), near, Request{Op: OpCheck})
	require.ErrorIs(t, err, ErrUnsupported)
	require.ErrorContains(t, err, "limit of connections")
}
