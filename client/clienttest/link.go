package clienttest

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
)

// Link is the network of one client, which a test can cut off while other clients go on. It works with any server: a Server of
// this package, those of package embedded, or a ZooKeeper. Set the client's Options.Dialer to Link.Dial. The zero value
// connects with TCP.
type Link struct {
	// Via opens the connections instead of TCP. For a Server of this package, it is Server.Dial.
	Via func(ctx context.Context, network, address string) (net.Conn, error)

	mu    sync.Mutex
	cut   bool
	conns map[*linkConn]bool
}

var errCut = errors.New("the test has cut this client off")

// Dial connects to a server, unless the link is cut.
func (l *Link) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	dial := l.Via
	if dial == nil {
		dial = resolver.Dial
	}
	nc, err := dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cut {
		return nil, errors.Join(errCut, nc.Close())
	}
	if l.conns == nil {
		l.conns = map[*linkConn]bool{}
	}
	conn := &linkConn{Conn: nc, link: l}
	l.conns[conn] = true
	return conn, nil
}

// Cut loses all that the client and its server send, and makes new connections fail, until Restore. As in a real network, neither
// side is told, so each notices only by its timeout.
func (l *Link) Cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut = true
	for conn := range l.conns {
		conn.silent.Store(true)
	}
}

// Restore lets the client connect again. It closes the connections that were cut, because they may have lost bytes.
func (l *Link) Restore() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut = false
	for conn := range l.conns {
		if conn.silent.Load() {
			_ = conn.Conn.Close()
		}
	}
}

type linkConn struct {
	net.Conn
	link   *Link
	silent atomic.Bool
}

// NetConn returns the connection below.
func (c *linkConn) NetConn() net.Conn { return c.Conn }

func (c *linkConn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if !c.silent.Load() {
			return n, err
		}
		if err != nil {
			return 0, err
		}
	}
}

func (c *linkConn) Write(p []byte) (int, error) {
	if c.silent.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c *linkConn) Close() error {
	c.link.mu.Lock()
	delete(c.link.conns, c)
	c.link.mu.Unlock()
	return c.Conn.Close()
}
