// Package relay forwards TCP connections for tests, and breaks them on demand.
package relay

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

// AnyPort lets Start choose a free port of loopback.
const AnyPort = "127.0.0.1:0"

// Relay forwards the connections of one address to another. It is safe for concurrent use.
type Relay struct {
	// Address is where it listens.
	Address string

	mu         sync.Mutex
	open       map[net.Conn]bool
	blackholed bool
}

// Start listens at an address, and forwards to target until the test ends.
func Start(t *testing.T, address, target string) *Relay {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	r := &Relay{Address: listener.Addr().String(), open: map[net.Conn]bool{}}
	t.Cleanup(func() {
		_ = listener.Close()
		r.Drop()
	})
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go r.forward(client, target)
		}
	}()
	return r
}

// Drop closes every connection. New ones are still forwarded.
func (r *Relay) Drop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c := range r.open {
		_ = c.Close()
	}
	clear(r.open)
}

// Blackhole stops forwarding for good, as a partition does. Connections stay open, so neither side is notified.
func (r *Relay) Blackhole() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.blackholed = true
	for c := range r.open {
		_ = c.SetDeadline(time.Unix(1, 0)) // interrupts the copying
	}
}

func (r *Relay) forward(client net.Conn, target string) {
	if !r.track(client) {
		return
	}
	server, err := net.Dial("tcp", target)
	if err != nil {
		r.hangUp(client)
		return
	}
	if !r.track(server) {
		return
	}
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // with or without an error, the connection is over
		r.hangUp(client, server)
	}
	go pass(server, client)
	pass(client, server)
}

// track adds a connection to those that Drop closes, and reports whether the relay still forwards.
func (r *Relay) track(c net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open[c] = true
	return !r.blackholed
}

// hangUp closes the connections, unless the relay is blackholed, in which case their other ends must not notice
// anything.
func (r *Relay) hangUp(conns ...net.Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.blackholed {
		return
	}
	for _, c := range conns {
		_ = c.Close()
		delete(r.open, c)
	}
}
