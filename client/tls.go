package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/system/errno"
)

// withTLS returns a Dialer that encrypts the connections of another one.
func withTLS(dial Dialer, config *tls.Config) Dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		perServer := config.Clone()
		if perServer.ServerName == "" {
			// If the address has no host name, ServerName stays empty, and the handshake reports that.
			perServer.ServerName, _, _ = net.SplitHostPort(address)
		}
		plain, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		conn := tls.Client(plain, perServer)
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = plain.Close() // the handshake's error is more useful
			return nil, err
		}
		return conn, nil
	}
}

// mayNeedTLS reports whether the connect request on nc may have failed because the port accepts only TLS. Such a port
// hangs up, as a server without a leader does, or replies with a TLS alert. If the client has been connected before,
// its TLS settings are right, so the result is false.
func (c *Client) mayNeedTLS(nc net.Conn, err error) bool {
	select {
	case <-c.connected:
		return false
	default:
	}
	_, encrypted := nc.(*tls.Conn)
	hungUp := errors.Is(err, ErrNotServing) || errno.Is(err, syscall.ECONNRESET)
	return !encrypted && (hungUp || errors.Is(err, errFrameLength))
}

// closingAlertTimeout limits how long Close tries to send TLS's closing alert. If the socket's buffer is full,
// crypto/tls would otherwise wait for five seconds.
const closingAlertTimeout = 50 * time.Millisecond

// hangUp closes a connection without delaying the move to another server. The servers use socket.Abort for this, but
// package socket does not compile on all systems that this library supports.
func hangUp(nc net.Conn) {
	if encrypted, ok := nc.(*tls.Conn); ok {
		interrupt := time.AfterFunc(closingAlertTimeout, func() { _ = encrypted.NetConn().Close() })
		defer interrupt.Stop()
	}
	_ = nc.Close()
}
