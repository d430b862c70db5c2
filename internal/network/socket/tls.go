package socket

import (
	"crypto/tls"
	"net"
)

// recordHandshake is the first byte of a TLS connection. This program's other protocols never begin with it.
const recordHandshake = 0x16

// IsTLS reports whether a connection that begins with this byte uses TLS.
func IsTLS(first byte) bool { return first == recordHandshake }

// ClientTLS is tls.Client over this package's reads and writes.
func ClientTLS(nc net.Conn, config *tls.Config) *tls.Conn {
	return tls.Client(newTransport(nc), config)
}

// ServerTLS is tls.Server over this package's reads and writes.
func ServerTLS(nc net.Conn, config *tls.Config) *tls.Conn {
	return tls.Server(newTransport(nc), config)
}

// transportOf returns the transport of a TLS connection that this package has made, and otherwise nil.
func transportOf(nc net.Conn) *transport {
	switch nc := nc.(type) {
	case *Framed:
		return nc.transport
	case *tls.Conn:
		t, _ := nc.NetConn().(*transport)
		return t
	}
	return nil
}
