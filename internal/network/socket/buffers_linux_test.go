package socket_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
)

func TestConnectionsInheritTheLimitOfBuffers(t *testing.T) {
	const limit = 200_000
	l, err := socket.Listen("127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	granted, err := l.LimitBuffers(limit)
	require.NoError(t, err)
	require.Equal(t, limit, granted)

	server, _ := accept(t, l)
	raw, err := server.(syscall.Conn).SyscallConn()
	require.NoError(t, err)
	for level, option := range map[int]int{unix.SOL_SOCKET: unix.SO_RCVBUF, unix.IPPROTO_TCP: unix.TCP_NOTSENT_LOWAT} {
		var got int
		require.NoError(t, raw.Control(func(fd uintptr) { got, err = unix.GetsockoptInt(int(fd), level, option) }))
		require.NoError(t, err)
		require.Equal(t, limit, got)
	}
}
