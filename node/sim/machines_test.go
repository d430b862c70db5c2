package sim

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing/synctest"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// This file connects real programs to simulated servers. The programs' goroutines run in a synctest bubble, whose clock
// advances together with the simulator's. Only the test's own goroutine touches the World.

// gateway passes the programs' actions to the simulator.
type gateway struct {
	w       *World
	mu      sync.Mutex
	pending []func()
}

// post has the simulator call do in its next step. Any goroutine may call it.
func (g *gateway) post(do func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending = append(g.pending, do)
}

// step lets the same time pass for the servers and the programs. It returns when all programs wait.
func (g *gateway) step(d time.Duration) {
	g.mu.Lock()
	pending := g.pending
	g.pending = nil
	g.mu.Unlock()
	for _, do := range pending {
		g.w.sched.after(0, do)
	}
	g.w.sched.after(d.Microseconds(), func() {}) // so that run does not overshoot
	g.w.run(d.Microseconds())
	synctest.Sleep(d)
}

// machine is where a program runs. Its network can fail in each direction.
type machine struct {
	*gateway
	owner                *client // only opens sockets
	muteUntil, deafUntil int64
	latest               *pipe // the newest connection that is not a probe
}

func addressOf(s *server) string { return fmt.Sprintf("127.0.0.1:%d", s.id) }

// cutOff loses what the machine is sent for a while, and sometimes also what it sends.
func (m *machine) cutOff() {
	r := m.w.clientRand
	m.deafUntil = m.w.sched.now + r.Int64N(15_000_000)
	if r.IntN(2) == 0 {
		m.muteUntil = m.deafUntil
	}
	m.w.trace("machine %d is deaf until %d µs, and mute until %d µs", m.owner.n, m.deafUntil, m.muteUntil)
}

// reset breaks the machine's connection, which makes its program move to another server.
func (m *machine) reset() {
	if m.latest != nil {
		m.latest.onDisconnect(nil)
	}
}

// dial is the programs' Dialer.
func (m *machine) dial(ctx context.Context, _, address string) (net.Conn, error) {
	p := &pipe{machine: m, replies: make(chan []byte, 1000)}
	accepted := make(chan bool, 1)
	m.post(func() {
		p.server = m.w.servers[slices.IndexFunc(m.w.servers, func(s *server) bool { return addressOf(s) == address })]
		if m.w.sched.now >= m.muteUntil {
			accepted <- p.server.up
		}
	})
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case up := <-accepted:
		if !up {
			return nil, syscall.ECONNREFUSED
		}
	}
	own, other := net.Pipe()
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		p.relayRequests(other)
	}()
	go p.relayReplies(other, closed)
	return own, nil
}

// pipe is the simulator's end of a program's connection. Once it has lost bytes in one direction, it loses all later ones.
type pipe struct {
	*machine
	server     *server
	sock       *socket     // nil before the first bytes, for a probe, and if the server has refused
	replies    chan []byte // nil ends the connection
	begun      bool
	deaf, mute bool
}

func (p *pipe) relayRequests(from net.Conn) {
	buf := make([]byte, 4096)
	for {
		n, err := from.Read(buf)
		b := bytes.Clone(buf[:n])
		p.post(func() {
			p.mute = p.mute || p.w.sched.now < p.muteUntil
			switch {
			case p.mute:
			case err == nil:
				p.write(b)
			case p.sock != nil:
				p.sock.hangUp()
			}
		})
		if err != nil {
			return
		}
	}
}

func (p *pipe) relayReplies(to net.Conn, closed <-chan struct{}) {
	defer to.Close()
	for {
		select {
		case b := <-p.replies:
			if b == nil {
				return
			}
			if _, err := to.Write(b); err != nil {
				return
			}
		case <-closed:
			return
		}
	}
}

func (p *pipe) write(b []byte) {
	if !p.begun {
		p.begun = true
		p.begin(b)
	}
	if p.sock != nil {
		p.sock.write(b)
	}
}

// begin opens the socket, unless the first bytes are a sidecar's probe.
func (p *pipe) begin(first []byte) {
	switch s := p.server; {
	case !s.up:
	case string(first) != "srvr" && string(first) != "self":
		p.sock = p.owner.dial(s)
	case s.paused():
		return
	default:
		p.onBytes(nil, s.answerProbe(string(first)))
	}
	if p.sock == nil {
		p.onDisconnect(nil)
		return
	}
	p.sock.reader, p.latest = p, p
	if r := p.w.clientRand; p.w.faulty && r.IntN(5) == 0 { // so that a program may never learn what its move has changed
		p.w.sched.after([]int64{0, 0, 300_000}[r.IntN(3)], p.cutOff)
	}
}

func (p *pipe) onBytes(_ *socket, b []byte) {
	if p.deaf = p.deaf || p.w.sched.now < p.deafUntil; !p.deaf {
		p.replies <- b
	}
}

func (p *pipe) onDisconnect(sock *socket) {
	p.onBytes(sock, nil)
	p.deaf = true
}

// answerProbe stands in for the four-letter words, which the simulator does not run.
func (s *server) answerProbe(word string) []byte {
	if word == "self" {
		reply, _ := json.Marshal(wire.ServerStatus{Number: uint32(s.id), KeepsResults: true})
		return reply
	}
	if !s.serving() {
		return []byte("not serving\n")
	}
	return fmt.Appendf(nil, "Zookeeper version: 3.9-zabkeeper-sim\nZxid: %s\nMode: follower\n", s.state.Applied())
}

// loopback is a net.Listener through which a program reaches its sidecar.
type loopback struct {
	conns  chan net.Conn
	closed context.Context
	close  context.CancelFunc
}

func newLoopback() *loopback {
	l := &loopback{conns: make(chan net.Conn)}
	l.closed, l.close = context.WithCancel(context.Background())
	return l
}

func (l *loopback) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	own, other := net.Pipe()
	select {
	case l.conns <- other:
		return own, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *loopback) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed.Done():
		return nil, net.ErrClosed
	}
}

func (l *loopback) Close() error {
	l.close()
	return nil
}

func (l *loopback) Addr() net.Addr { return &net.TCPAddr{} }
