package socket

import "net"

// HungUp reports whether the other end has closed or reset a connection. It does not wait, and reads nothing. It returns false if
// the system cannot tell.
func HungUp(nc net.Conn) (yes bool) {
	control(nc, func(fd uintptr) { yes = hungUp(fd) })
	return yes
}

// Undelivered returns how many bytes were written to a connection but not yet acknowledged by the other machine. It
// returns 0 if the system cannot tell.
func Undelivered(nc net.Conn) (bytes int) {
	control(nc, func(fd uintptr) { bytes = undelivered(fd) })
	return bytes
}
