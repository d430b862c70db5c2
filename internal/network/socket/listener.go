package socket

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
)

// Listener accepts connections with TCP_NODELAY and without keep-alive probes.
type Listener struct {
	net.Listener
	// file is another descriptor of the same socket, because Go's poller lets raw calls wait on
	// files but not on listeners. It is nil if Listener is not a plain socket.
	file       *os.File
	raw        syscall.RawConn
	acceptFunc func(fd uintptr) bool // acceptOnce, bound in advance to save an allocation for each call
	closed     atomic.Bool
	requeued   []net.Conn // connections that Accept returns before any new ones; see Continue

	// State of the current call of Accept.
	fd   int
	from netip.AddrPort
	err  error
}

// Listen opens a port for clients.
func Listen(address string) (*Listener, error) { return ListenOn(resolver.DualStack, address) }

// ListenOn is Listen on a given stack.
func ListenOn(stack resolver.Stack, address string) (*Listener, error) {
	// Keep-alive is off, because the server closes connections of silent clients itself; this saves four
	// system calls per connection. No client uses Multipath TCP, which would slow down accepting connections.
	config := net.ListenConfig{KeepAlive: -1}
	config.SetMultipathTCP(false)
	l, err := stack.ListenWith(context.Background(), &config, address)
	if err != nil {
		return nil, err
	}
	return NewListener(l)
}

// NewListener wraps l. Close closes l too, and any goroutine may call it; only one at a time may call Accept.
func NewListener(l net.Listener) (*Listener, error) {
	listener := &Listener{Listener: l}
	listener.acceptFunc = listener.acceptOnce
	socket, ok := l.(interface{ File() (*os.File, error) })
	if !ok || !rawCalls {
		return listener, nil
	}
	var err error
	if listener.file, err = socket.File(); err == nil {
		listener.raw, err = listener.file.SyscallConn()
	}
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	return listener, nil
}

// Close ends a waiting Accept and stops listening.
func (l *Listener) Close() error {
	l.closed.Store(true)
	var err error
	if l.file != nil {
		err = l.file.Close()
	}
	return errors.Join(err, l.Listener.Close())
}

// Interrupt makes Accept return os.ErrDeadlineExceeded, until Continue. Clients that connect in between wait.
func (l *Listener) Interrupt() { l.setDeadline(time.Unix(1, 0)) }

// Continue undoes Interrupt. Accept then returns the requeued connections before any new ones.
func (l *Listener) Continue(requeued []net.Conn) {
	l.requeued = requeued
	l.setDeadline(time.Time{})
}

func (l *Listener) setDeadline(t time.Time) {
	if l.file != nil {
		_ = l.file.SetReadDeadline(t)
	} else if tcp, ok := l.Listener.(*net.TCPListener); ok {
		_ = tcp.SetDeadline(t)
	}
}

// Accept waits for the next connection.
func (l *Listener) Accept() (net.Conn, error) {
	if n := len(l.requeued); n > 0 {
		c := l.requeued[n-1]
		l.requeued = l.requeued[:n-1]
		return c, nil
	}
	if l.raw == nil {
		return l.Listener.Accept()
	}
	if err := l.raw.Read(l.acceptFunc); err != nil {
		return nil, l.opError(err)
	}
	if l.err != nil {
		return nil, l.opError(os.NewSyscallError("accept", l.err))
	}
	return &accepted{File: os.NewFile(uintptr(l.fd), "client"), local: l.Addr(),
		remote: net.TCPAddrFromAddrPort(l.from)}, nil
}

// opError wraps err like the net package.
func (l *Listener) opError(err error) error {
	if l.closed.Load() {
		err = net.ErrClosed
	}
	return &net.OpError{Op: "accept", Net: l.Addr().Network(), Addr: l.Addr(), Err: err}
}

// acceptOnce returns false if no client is waiting; it is then called again when one connects.
func (l *Listener) acceptOnce(fd uintptr) bool {
	for {
		l.fd, l.from, l.err = acceptNow(fd)
		switch {
		case errors.Is(l.err, syscall.EAGAIN):
			return false
		case errors.Is(l.err, syscall.ECONNABORTED): // the client disconnected before it was accepted
		default:
			return true
		}
	}
}

// accepted is a connection whose descriptor came from a raw call. It is an os.File because Go's
// poller accepts such a descriptor only as a file.
type accepted struct {
	*os.File
	local, remote net.Addr
}

func (c *accepted) LocalAddr() net.Addr  { return c.local }
func (c *accepted) RemoteAddr() net.Addr { return c.remote }

// address6 converts an address like the net package: an IPv4 client gets an IPv4 address, and an IPv6 zone is written
// as the number of its interface.
func address6(b [16]byte, zone uint32) netip.Addr {
	a := netip.AddrFrom16(b).Unmap()
	if zone != 0 && a.Is6() {
		a = a.WithZone(strconv.FormatUint(uint64(zone), 10))
	}
	return a
}
