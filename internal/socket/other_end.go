package socket

import (
	"net"
	"syscall"
)

// HungUp reports whether the other end has closed or reset a connection. It does not wait, and reads nothing. It returns false if
// the system cannot tell.
func HungUp(nc net.Conn) (yes bool) {
	withDescriptor(nc, func(fd uintptr) { yes = hungUp(fd) })
	return yes
}

// Undelivered returns how many of the bytes that were written to a connection the other machine has not acknowledged. It
// returns 0 if the system cannot tell.
func Undelivered(nc net.Conn) (bytes int) {
	withDescriptor(nc, func(fd uintptr) { bytes = undelivered(fd) })
	return bytes
}

// withDescriptor calls fn with the descriptor of nc, if that is a plain socket and still open.
func withDescriptor(nc net.Conn, fn func(fd uintptr)) {
	c, ok := nc.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(fn) // it fails only for a closed connection
	}
}
