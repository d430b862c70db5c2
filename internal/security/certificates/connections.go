package certificates

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
)

// Dial connects to a server with TLS.
func (m *Manager) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return m.dial(ctx, network, address, nil)
}

// dial is Dial, and names these protocols in its hello (ALPN).
func (m *Manager) dial(ctx context.Context, network, address string, protocols []string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	nc, err := resolver.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	host = cmp.Or(m.sharedHost, host)
	config := m.clientFor(host, func(c *x509.Certificate) error {
		err := ValidFor(c, host)
		remoteHost, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
		if err != nil && m.options.ByAddress && ValidAt(ctx, c, remoteHost) {
			return nil
		}
		return err
	})
	config.NextProtos = protocols
	tlsConn := socket.ClientTLS(nc, config)
	if err := tlsConn.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(explain(address, err), nc.Close())
	}
	return tlsConn, nil
}

// unknownAuthorityError is an x509.UnknownAuthorityError without the names of algorithms.
type unknownAuthorityError struct{ error }

func (unknownAuthorityError) Error() string {
	return "the server's certificate is from an unknown authority"
}

func (e unknownAuthorityError) Unwrap() error { return e.error }

var errWeakSignature = errors.New("it or an authority's is signed with SHA-1 or MD5, which can be forged; sign it again with SHA-256")

// isWeaklySigned reports whether a certificate was refused for its algorithm. Go reports that as an unknown authority, and
// names the cause only in the error's text.
func isWeaklySigned(err error) bool { return strings.Contains(err.Error(), "insecure algorithm") }

// explain adds advice to the error of a failed handshake.
func explain(address string, err error) error {
	advice := "maybe the server does not use TLS on this port, or requires a client certificate"
	var unverified *tls.CertificateVerificationError
	var authority x509.UnknownAuthorityError
	var header tls.RecordHeaderError
	switch {
	case errors.Is(err, context.DeadlineExceeded): // a timeout says nothing about the server's settings
		return fmt.Errorf("%s does not answer: %w", address, err)
	case isWeaklySigned(err):
		return &HandshakeError{address, fmt.Errorf("the server's certificate is refused: %w", errWeakSignature)}
	case errors.As(err, &authority):
		advice = "all programs must trust the authority that signed it; the ca.pem of 'zabkeeper cert' names that one"
		err = unknownAuthorityError{err}
	case errors.As(err, &unverified):
		advice = "check the trusted certificates, and the host names and dates in the server's certificate"
	case errors.As(err, &header):
		advice = "the server does not use TLS on this port"
	}
	return &HandshakeError{address, fmt.Errorf("%w; %s", err, advice)}
}

// HandshakeError is a failure to set up TLS on a connection to a server.
type HandshakeError struct {
	Address string
	Err     error
}

func (e *HandshakeError) Error() string { return fmt.Sprintf("TLS with %s: %v", e.Address, e.Err) }

// Unwrap returns the cause.
func (e *HandshakeError) Unwrap() error { return e.Err }

// Listener returns l with TLS on every connection. If the argument 'plain' is true, clients may also connect without
// TLS. The first Read makes the handshake.
func (m *Manager) Listener(l net.Listener, plain bool) net.Listener {
	return &listener{Listener: l, config: m.Server(), plain: plain}
}

type listener struct {
	net.Listener
	config *tls.Config
	plain  bool
}

func (l *listener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if !l.plain {
		return socket.ServerTLS(nc, l.config), nil
	}
	return socket.Unified(nc, l.config), nil
}
