package server

import (
	"net"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestDetourIsOnlyForAMemberThatNeedsIt(t *testing.T) {
	var listen net.ListenConfig
	listener, err := listen.Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { require.NoError(t, listener.Close()) }()
	port := netip.MustParseAddrPort(listener.Addr().String()).Port()
	open := &wire.EnsembleServer{Host: "127.0.0.1", QuorumPort: port, ElectionPort: port}
	closed := &wire.EnsembleServer{Host: "127.0.0.1"} // nothing listens on port 0

	require.True(t, answersOnlyAt(t.Context(), open, closed))
	require.False(t, answersOnlyAt(t.Context(), open, open))
	require.False(t, answersOnlyAt(t.Context(), closed, open))
	require.False(t, answersOnlyAt(t.Context(), closed, closed))
}
