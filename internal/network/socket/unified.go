package socket

import (
	"crypto/tls"
	"net"
	"sync/atomic"
)

// Unified returns a connection that uses TLS if the client begins with a handshake. nc must be a plain
// socket. The result must be read before it is written.
func Unified(nc net.Conn, config *tls.Config) net.Conn {
	return &unified{Conn: nc, config: config}
}

type unified struct {
	net.Conn
	config    *tls.Config
	in        *Receiver                // nil until the first byte has arrived
	encrypted atomic.Pointer[tls.Conn] // atomic, because Abort can interrupt the first Read
}

func (u *unified) NetConn() net.Conn {
	if encrypted := u.encrypted.Load(); encrypted != nil {
		return encrypted
	}
	return u.Conn
}

func (u *unified) Read(b []byte) (int, error) {
	if u.in == nil {
		first, err := Peek(u.Conn)
		if err != nil {
			return 0, err
		}
		if IsTLS(first) {
			u.encrypted.Store(ServerTLS(u.Conn, u.config))
		}
		u.in = NewReceiver(u.NetConn())
	}
	return u.in.Read(b)
}

func (u *unified) Write(b []byte) (int, error) { return u.NetConn().Write(b) }

// CloseWrite is for net/http, which looks only at the outermost layer.
func (u *unified) CloseWrite() error { return CloseWrite(u.NetConn()) }
