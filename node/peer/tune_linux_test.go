package peer

import (
	"crypto/tls"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/socket"
)

func TestUnacknowledgedDataHasATimeout(t *testing.T) {
	for name, wrap := range map[string]func(net.Conn) net.Conn{
		"plain": func(c net.Conn) net.Conn { return c },
		"TLS":   func(c net.Conn) net.Conn { return tls.Client(c, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			c, err := dialWithoutTimeout(t.Context(), "tcp", listenLoopback(t).Addr().String())
			require.NoError(t, err)
			t.Cleanup(func() { _ = c.Close() })

			limitUnacknowledged(wrap(c), electionTimeout)

			var ms int
			require.NoError(t, socket.Raw(c).Control(func(fd uintptr) {
				ms, err = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout)
			}))
			require.NoError(t, err)
			require.EqualValues(t, electionTimeout.Milliseconds(), ms)
		})
	}
}
