package client

import (
	"context"
	"crypto/tls"
	"net"
)

// withTLS returns a Dialer that encrypts the connections of another one.
func withTLS(dial Dialer, config *tls.Config) Dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		perServer := config.Clone()
		if perServer.ServerName == "" {
			perServer.ServerName, _, _ = net.SplitHostPort(address) // without a name, the handshake says what is missing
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
