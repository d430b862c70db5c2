package socket

import (
	"errors"
	"io"
	"net"
	"os"
)

// transport is the connection underneath crypto/tls. It reads and writes with direct system calls. By default it blocks
// like any net.Conn, but a Sender or Receiver above TLS can make it non-blocking for the duration of one call.
type transport struct {
	net.Conn
	handshake *handshake // nil except during HandshakeWithin

	// Only the goroutine that reads uses these:
	in      *Receiver
	unread  []byte // bytes that the handshake has received, and TLS has not read yet
	polling bool   // Read returns errNoInput instead of waiting
	emptied bool   // the last read has taken all that the socket had

	out recordWriter
}

func newTransport(nc net.Conn) *transport {
	return &transport{Conn: nc, in: NewReceiver(nc), out: recordWriter{socket: NewSender(nc)}}
}

func (t *transport) NetConn() net.Conn { return t.Conn }

// errNoInput ends a read that must not wait. It is a timeout, because crypto/tls can go on after one.
var errNoInput = os.ErrDeadlineExceeded

func (t *transport) Read(p []byte) (n int, err error) {
	switch {
	case len(t.unread) > 0 || t.handshake != nil:
		return t.readFlight(p)
	case !t.polling:
		n, err = t.in.Read(p)
	case t.emptied:
		return 0, errNoInput
	default:
		n, err = t.in.poll(p)
	}
	t.emptied = n < len(p)
	return n, t.describe("read", err)
}

// readFlight is Read during a handshake: it receives bytes subject to the Handshakes limit. It also returns any such
// bytes that are left over after the handshake.
func (t *transport) readFlight(p []byte) (n int, err error) {
	if len(t.unread) == 0 {
		t.unread, err = t.handshake.receive(t.Conn)
	}
	n = copy(p, t.unread)
	t.unread = t.unread[n:]
	if len(t.unread) == 0 {
		t.unread = nil
	}
	return n, err
}

func (t *transport) Write(p []byte) (int, error) {
	if t.handshake != nil {
		t.handshake.beforeWrite()
	}
	if err := t.out.write(p); err != nil {
		return 0, t.describe("write", err)
	}
	return len(p), nil
}

// stopWaiting makes sure that no write waits any more, because the connection is about to be closed.
func (t *transport) stopWaiting() {
	if !t.out.beginClosing() {
		_ = t.Close() // this interrupts the write
	}
}

// describe gives the error of a direct call the form that package net would have given it.
func (t *transport) describe(op string, err error) error {
	if err == nil || errors.Is(err, io.EOF) || t.in.raw == nil {
		return err
	}
	if described, ok := errors.AsType[*net.OpError](err); ok {
		err = described.Err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: t.LocalAddr(), Addr: t.RemoteAddr(), Err: err}
}
