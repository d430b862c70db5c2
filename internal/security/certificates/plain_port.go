package certificates

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
)

// A plain client port encrypts for a command that copies the data. To everyone else, it must look like a port without TLS, because
// commands and the balancer find out by a handshake which kind a port is. So the command names a protocol in its hello (ALPN).
const plainPortProtocol = "zabkeeper-copy"

var errNoCopy = errors.New("this port encrypts only for commands that copy the data")

// PlainPortServer is Server for a plain client port. It hangs up on every hello but that of DialPlainPort.
func (m *Manager) PlainPortServer() *tls.Config {
	config := m.Server()
	current := config.GetConfigForClient
	config.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		if !slices.Contains(h.SupportedProtos, plainPortProtocol) {
			_ = h.Conn.Close() // otherwise the client would get an alert, which is TLS too
			return nil, errNoCopy
		}
		return current(h)
	}
	return config
}

// DialPlainPort is Dial for a port with PlainPortServer.
func (m *Manager) DialPlainPort(ctx context.Context, network, address string) (net.Conn, error) {
	return m.dial(ctx, network, address, []string{plainPortProtocol})
}
