package socket

import (
	"errors"

	"golang.org/x/sys/unix"
)

// LimitBuffers bounds the kernel's receive buffer and unsent data for each connection that is accepted from now on. It
// returns the size of the receive buffer, which is less than requested if net.core.rmem_max is lower.
func (l *Listener) LimitBuffers(bytes int) (granted int, err error) {
	if l.raw == nil {
		return 0, errors.ErrUnsupported
	}
	var receiveErr, sendErr, sizeErr error
	err = l.raw.Control(func(fd uintptr) {
		// Ask for half the size, because the kernel doubles the value.
		receiveErr = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, bytes/2)
		// Unlike SO_SNDBUF, this does not bound the bytes in flight, so a distant reader keeps its speed.
		sendErr = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes)
		granted, sizeErr = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF)
	})
	return granted, errors.Join(err, receiveErr, sendErr, sizeErr)
}
