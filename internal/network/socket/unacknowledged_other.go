//go:build !linux

package socket

import (
	"net"
	"time"
)

// LimitUnacknowledged needs Linux. On other systems, keep-alive and write deadlines close dead connections,
// but later.
func LimitUnacknowledged(net.Conn, time.Duration) {}
