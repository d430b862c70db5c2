package socket

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// LimitUnacknowledged makes the kernel close a connection if the other host acknowledges nothing for d.
// Without it, a connection that survived a network partition continues only with the next retransmission,
// many seconds later.
func LimitUnacknowledged(nc net.Conn, d time.Duration) {
	control(nc, func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
	})
}
