package socket

import (
	"crypto/tls"
	"errors"
	"net"
	"syscall"
)

// layer returns the outermost layer of a connection that is a T.
func layer[T any](nc net.Conn) (T, bool) {
	for {
		found, ok := nc.(T)
		wrapper, wraps := nc.(interface{ NetConn() net.Conn })
		if ok || !wraps {
			return found, ok
		}
		nc = wrapper.NetConn()
	}
}

// TLSState returns the TLS state of a connection, or nil if it is not encrypted. For a connection from Unified, the
// state is known only after the first Read.
func TLSState(nc net.Conn) *tls.ConnectionState {
	encrypted, ok := layer[*tls.Conn](nc)
	if !ok {
		return nil
	}
	return new(encrypted.ConnectionState())
}

// CloseWrite closes the sending side, so that the other end can read everything. With TLS, it blocks while the socket's
// send buffer is full. It returns errors.ErrUnsupported if no layer supports closing one side.
func CloseWrite(nc net.Conn) error {
	if encrypted, ok := layer[*tls.Conn](nc); ok {
		err := encrypted.CloseWrite()
		// Netty, and so the Java client, ignores the closing alert until the TCP stream ends.
		_ = CloseWrite(encrypted.NetConn())
		return err
	}
	half, ok := layer[interface{ CloseWrite() error }](nc)
	if !ok {
		return errors.ErrUnsupported
	}
	return half.CloseWrite()
}

// Abort closes a connection, and never waits. In contrast, Close of a tls.Conn waits up to five seconds
// to send its closing alert. Abort sends that alert only if the socket takes it at once.
func Abort(nc net.Conn) {
	if t, ok := layer[*transport](nc); ok {
		t.stopWaiting()
	}
	_ = nc.Close() // the caller has given up the connection
}

// control calls fn with the descriptor below nc, if it has one and is still open.
func control(nc net.Conn, fn func(fd uintptr)) {
	c, ok := layer[syscall.Conn](nc)
	if !ok {
		return
	}
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(fn) // it fails only for a closed connection
	}
}
