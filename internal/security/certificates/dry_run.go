package certificates

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
)

// dryRunTimeout bounds the in-memory handshake of a dry run, which may need DNS lookups.
const dryRunTimeout = 30 * time.Second

// ErrNotTrusted means that a program's own certificate is not from an authority that it trusts.
var ErrNotTrusted = errors.New("it is not signed by one of the trusted certificates; an intermediate authority may be missing from its file")

// Rehearse tests the files in a dry run: an in-memory mTLS handshake in which both the dialing and the accepting side
// use them. host is the name by which other servers dial this one, or "" if that is unknown.
func (m *Manager) Rehearse(ctx context.Context, host string) error {
	ctx, cancel := context.WithTimeout(ctx, dryRunTimeout)
	defer cancel()
	// This configuration skips Options.CheckClient, which needs a real connection. The caller checks the names
	// in DialingCertificate instead.
	acceptor := cmp.Or(m.acceptor, m)
	acceptor.mu.Lock()
	server := acceptor.server.Clone()
	acceptor.mu.Unlock()
	return m.handshakeInMemory(ctx, server, m.clientFor(host, func(c *x509.Certificate) error {
		if host == "" {
			return nil
		}
		return m.validAs(ctx, c, host)
	}))
}

// validAs checks a certificate's names as Dial does, trying every address of the host.
func (m *Manager) validAs(ctx context.Context, c *x509.Certificate, host string) error {
	err := ValidFor(c, host)
	if err == nil || !m.options.ByAddress {
		return err
	}
	addresses, _ := resolver.LookupHost(ctx, host) // if the lookup fails, only the host name counts
	for _, address := range addresses {
		if ValidAt(ctx, c, address) {
			return nil
		}
	}
	return err
}

// RehearseWithClient tests the files with an in-memory handshake with a client that trusts this program's certificate.
// It does not test the trust store or client certificates, because real clients bring their own.
func (m *Manager) RehearseWithClient(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, dryRunTimeout)
	defer cancel()
	if m.own == nil {
		return errNoKey
	}
	roots := x509.NewCertPool()
	roots.AddCert(m.own.Leaf)
	server := m.server.Clone()
	server.ClientAuth = tls.NoClientCert
	return m.handshakeInMemory(ctx, server, &tls.Config{MinVersion: server.MinVersion,
		InsecureSkipVerify: true, //nolint:gosec // VerifyConnection verifies the certificate
		VerifyConnection:   func(s tls.ConnectionState) error { return verifyChain(s.PeerCertificates, roots) }})
}

func (m *Manager) handshakeInMemory(ctx context.Context, server, client *tls.Config) error {
	clientEnd, serverEnd := bufferedPipe()
	server.SessionTicketsDisabled = true
	serverDone := make(chan error, 1)
	go func() {
		err := tls.Server(serverEnd, server).HandshakeContext(ctx)
		_ = serverEnd.Close()
		serverDone <- err
	}()
	clientErr := tls.Client(clientEnd, client).HandshakeContext(ctx)
	_ = clientEnd.Close()
	serverErr := <-serverDone
	if op, is := errors.AsType[*net.OpError](clientErr); clientErr != nil && (!is || op.Op != "remote error") {
		return fmt.Errorf("the certificate %s does not work for accepting connections: %w",
			cmp.Or(m.acceptor, m).options.Certificate, cause(clientErr))
	}
	if err := cmp.Or(serverErr, clientErr); err != nil {
		return fmt.Errorf("the certificate %s does not work for connecting to other servers: %w",
			cmp.Or(m.dialer, m).options.Certificate, cause(err))
	}
	return nil
}

// bufferedPipe is net.Pipe, but a write does not wait for the other end. TLS needs that: one side may send an alert while the
// other one writes.
func bufferedPipe() (a, b net.Conn) {
	a, nearA := net.Pipe()
	b, nearB := net.Pipe()
	relay := func(to, from net.Conn) {
		queue := make(chan []byte, 1024) // far more than the records of a handshake
		go func() {
			for piece := range queue {
				_, _ = to.Write(piece) // the reader may have ended
			}
			_ = to.Close()
		}()
		defer close(queue)
		for {
			piece := make([]byte, 16<<10)
			n, err := from.Read(piece)
			if err != nil {
				return
			}
			queue <- piece[:n]
		}
	}
	go relay(nearB, nearA)
	go relay(nearA, nearB)
	return a, b
}

// cause returns why a handshake has failed, in words for operators.
func cause(err error) error {
	if failed, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		err = failed.Err
	}
	if invalid, is := errors.AsType[x509.CertificateInvalidError](err); is && invalid.Reason == x509.IncompatibleUsage {
		return errors.New("its extended key usage does not allow that; between servers it needs both serverAuth and clientAuth, " +
			"unless there is a second certificate for dialing")
	}
	if isWeaklySigned(err) {
		return errWeakSignature
	}
	if _, is := errors.AsType[x509.UnknownAuthorityError](err); is {
		return ErrNotTrusted
	}
	return err
}

// MayTrustOthersOnly reports whether the files suggest this setup for a cluster with the given number of servers: each
// server has a self-signed certificate, and trusts only the certificates of the other servers.
func (m *Manager) MayTrustOthersOnly(servers int) bool {
	return m.own != nil && bytes.Equal(m.own.Leaf.RawIssuer, m.own.Leaf.RawSubject) && len(m.trusted) >= servers-1
}
