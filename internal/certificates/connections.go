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

	"github.com/zabkeeper/zabkeeper/internal/resolver"
)

// recordHandshake is the first byte of a TLS connection. This program's other protocols never begin with it.
const recordHandshake = 0x16

// IsTLS reports whether a connection that begins with this byte uses TLS.
func IsTLS(first byte) bool { return first == recordHandshake }

// Dial connects to a server with TLS.
func (m *Manager) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	nc, err := resolver.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	host = cmp.Or(m.sharedHost, host)
	tlsConn := tls.Client(nc, m.clientFor(host, func(c *x509.Certificate) error {
		err := ValidFor(c, host)
		if err != nil && m.options.AlsoValid != nil && m.options.AlsoValid(c, host) {
			return nil
		}
		remoteHost, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
		if err != nil && m.options.ByAddress && ValidAt(ctx, c, remoteHost) {
			return nil
		}
		return err
	}))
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

// Listener returns l with TLS on every connection. If plain is set, clients may also connect without TLS. The
// first Read makes the handshake.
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
		return tls.Server(nc, l.config), nil
	}
	return &sniffingConn{Conn: nc, config: l.config}, nil
}

// sniffingConn is a connection whose first byte will tell whether it uses TLS. It must be read before it is
// written.
type sniffingConn struct {
	net.Conn
	config *tls.Config
	inner  net.Conn // the plain or TLS connection; nil until the first byte has been read
}

func (c *sniffingConn) Read(b []byte) (int, error) {
	if c.inner == nil {
		var first [1]byte
		if _, err := c.Conn.Read(first[:]); err != nil {
			return 0, err
		}
		c.inner = &prefixedConn{Conn: c.Conn, first: first[:]}
		if IsTLS(first[0]) {
			c.inner = tls.Server(c.inner, c.config)
		}
	}
	return c.inner.Read(b)
}

// ClientState returns the state of TLS on a connection of a Manager's Listener, or nil if it is not encrypted. The
// connection must have been read.
func ClientState(conn net.Conn) *tls.ConnectionState {
	t, ok := conn.(*tls.Conn)
	if c, isSniffing := conn.(*sniffingConn); isSniffing {
		t = c.Encrypted()
		ok = t != nil
	}
	if !ok {
		return nil
	}
	state := t.ConnectionState()
	return &state
}

// Encrypted returns the connection with TLS, or nil if it is plain or has not been read.
func (c *sniffingConn) Encrypted() *tls.Conn {
	t, _ := c.inner.(*tls.Conn)
	return t
}

func (c *sniffingConn) Write(b []byte) (int, error) { return c.inner.Write(b) }

// CloseWrite closes the sending side. After Close, a write of the other end would reset the connection, and that end could lose
// the last messages.
func (c *sniffingConn) CloseWrite() error {
	if encrypted := c.Encrypted(); encrypted != nil {
		return encrypted.CloseWrite()
	}
	if plain, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return plain.CloseWrite()
	}
	return errors.ErrUnsupported
}

// prefixedConn returns bytes that were already read before further ones.
type prefixedConn struct {
	net.Conn
	first []byte
}

func (b *prefixedConn) Read(p []byte) (int, error) {
	if len(b.first) > 0 {
		n := copy(p, b.first)
		b.first = b.first[n:]
		return n, nil
	}
	return b.Conn.Read(p)
}
