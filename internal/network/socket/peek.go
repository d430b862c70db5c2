package socket

import (
	"errors"
	"io"
	"net"
	"syscall"
)

// errNotPlainSocket means that Peek does not support a connection.
var errNotPlainSocket = errors.New("cannot peek: the connection is not a plain socket")

// Peek waits for the next byte of a connection and returns it without consuming it.
func Peek(nc net.Conn) (byte, error) {
	c, ok := nc.(syscall.Conn)
	if !ok {
		return 0, errNotPlainSocket
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	var first [1]byte
	n, err := peek(raw, first[:])
	switch {
	case err != nil:
		return 0, err
	case n == 0:
		return 0, io.EOF
	}
	return first[0], nil
}
