package socket_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
)

func TestUnacknowledgedDataHasATimeout(t *testing.T) {
	forEachStack(t, func(t *testing.T, e ends) {
		socket.LimitUnacknowledged(wrapper{e.server}, 2*time.Second)

		var ms int
		var err error
		require.NoError(t, socket.Raw(e.serverSocket).Control(func(fd uintptr) {
			ms, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
		}))
		require.NoError(t, err)
		require.Equal(t, 2000, ms)
	})
}
