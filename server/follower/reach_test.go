package follower

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/engine"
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

	require.True(t, isReachableOnlyAtNamedHost(t.Context(), probePeerPorts, open, closed))
	require.False(t, isReachableOnlyAtNamedHost(t.Context(), probePeerPorts, open, open))
	require.False(t, isReachableOnlyAtNamedHost(t.Context(), probePeerPorts, closed, open))
	require.False(t, isReachableOnlyAtNamedHost(t.Context(), probePeerPorts, closed, closed))
}

func TestNeedlessDetourDoesNotRunOutOfTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var detour error
		dropAtService := func(ctx context.Context, m engine.Member) error {
			if !strings.HasPrefix(m.ElectionAddress, "service:") {
				return nil
			}
			<-ctx.Done()
			detour = ctx.Err()
			return detour
		}
		named := &wire.EnsembleServer{Host: "service"}
		listed := &wire.EnsembleServer{Host: "pod"}
		require.False(t, isReachableOnlyAtNamedHost(t.Context(), dropAtService, named, listed))
		require.ErrorIs(t, detour, context.Canceled)
	})
}
