package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	helloBytesMax = 128 << 10 // a hello contains a node table
	helloTime     = 10 * time.Second
	dialTime      = 2 * time.Second
	copyBytes     = 32 << 10
)

// ErrHello says that a connection does not begin with the hello frame that servers send.
var ErrHello = errors.New("not the first frame of a server")

// Proxies is a network with proxies in front of the ports of every server.
type Proxies struct {
	t     testing.TB
	specs []processes.Spec
	wg    sync.WaitGroup

	mu        sync.Mutex
	changed   *sync.Cond // the cuts have changed, or the test ends
	cuts      map[Cut]bool
	ended     bool
	listeners []net.Listener
	links     map[*link]struct{}
}

// link is one connection through a proxy.
type link struct {
	dialler, target int
	port            Port
	near, far       net.Conn // to the dialler, to the target
}

// NewProxies starts proxies for n servers on loopback.
func NewProxies(t testing.TB, n int) *Proxies {
	t.Helper()
	proxies := &Proxies{t: t, cuts: map[Cut]bool{}, links: map[*link]struct{}{}}
	proxies.changed = sync.NewCond(&proxies.mu)
	t.Cleanup(proxies.end)
	behind := processes.FreePorts(t, 3*n)
	for i := range n {
		spec := processes.Spec{Host: "127.0.0.1", Ports: [3]int{2: behind[3*i+2]}}
		for j, port := range []Port{ServerPort, LeaderPort} {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			proxies.listeners = append(proxies.listeners, l)
			spec.Ports[j] = l.Addr().(*net.TCPAddr).Port
			target := fmt.Sprintf("127.0.0.1:%d", behind[3*i+j])
			spec.Settings += fmt.Sprintf("%s = %q\n", []string{"server_address", "leader_address"}[j], target)
			proxies.wg.Go(func() { proxies.accept(l, i+1, port, target) })
		}
		proxies.specs = append(proxies.specs, spec)
	}
	return proxies
}

// Specs implements Network.
func (p *Proxies) Specs() []processes.Spec { return p.specs }

// Set implements Network. Data that a cut holds back arrives when the cut ends, as with retransmitted packets.
func (p *Proxies) Set(cuts ...Cut) {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.cuts)
	for _, c := range cuts {
		p.cuts[c] = true
	}
	p.changed.Broadcast()
}

func (p *Proxies) accept(l net.Listener, target int, port Port, address string) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		proxied := &link{target: target, port: port, near: c}
		p.mu.Lock()
		if p.ended {
			p.mu.Unlock()
			_ = c.Close()
			return
		}
		p.links[proxied] = struct{}{}
		p.mu.Unlock()
		p.wg.Go(func() { p.serve(proxied, address) })
	}
}

func (p *Proxies) serve(proxied *link, address string) {
	defer func() {
		p.mu.Lock()
		delete(p.links, proxied)
		proxied.close()
		p.mu.Unlock()
	}()
	_ = proxied.near.SetReadDeadline(time.Now().Add(helloTime))
	hello, dialler, err := readHello(proxied.near)
	if err != nil {
		return
	}
	_ = proxied.near.SetReadDeadline(time.Time{})
	p.mu.Lock()
	proxied.dialler = dialler
	p.mu.Unlock()
	toTarget, toDialler := Cut{dialler, proxied.target, proxied.port}, Cut{proxied.target, dialler, proxied.port}
	if !p.await(toTarget) {
		return
	}
	far, err := net.DialTimeout("tcp", address, dialTime)
	if err != nil {
		return
	}
	p.mu.Lock()
	proxied.far = far
	if p.ended {
		_ = far.Close()
	}
	p.mu.Unlock()
	if _, err := far.Write(hello); err != nil {
		return
	}
	var backward sync.WaitGroup
	backward.Go(func() { p.copy(proxied, proxied.near, far, toDialler) })
	p.copy(proxied, far, proxied.near, toTarget)
	backward.Wait()
}

// copy forwards one direction of a connection, from src to dst. While that direction is cut, the receiving server does
// not even learn that the sender has closed the connection.
func (p *Proxies) copy(proxied *link, dst, src net.Conn, direction Cut) {
	b := make([]byte, copyBytes)
	for {
		n, err := src.Read(b)
		if !p.await(direction) {
			break
		}
		if n > 0 {
			if _, err := dst.Write(b[:n]); err != nil {
				break
			}
		}
		if err != nil {
			break
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	proxied.close()
}

// await waits while the direction is cut. It returns false at the end of the test.
func (p *Proxies) await(direction Cut) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for !p.ended && (p.cuts[direction] || p.cuts[Cut{direction.From, direction.To, BothPorts}]) {
		p.changed.Wait()
	}
	return !p.ended
}

// close closes both connections. The caller holds Proxies.mu. It may be called twice.
func (proxied *link) close() {
	_ = proxied.near.Close()
	if proxied.far != nil {
		_ = proxied.far.Close()
	}
}

func (p *Proxies) end() {
	p.mu.Lock()
	p.ended = true
	for _, l := range p.listeners {
		_ = l.Close()
	}
	for l := range p.links {
		l.close()
	}
	p.changed.Broadcast()
	p.mu.Unlock()
	p.wg.Wait()
}

// readHello reads the first frame of a server's connection: u32 length, u32 checksum, and a msgpack array of magic,
// version, 16 bytes and the server's number.
func readHello(r io.Reader) (frame []byte, server int, err error) {
	head := make([]byte, 8)
	if _, err := io.ReadFull(r, head); err != nil {
		return nil, 0, err
	}
	n := binary.BigEndian.Uint32(head)
	if n > helloBytesMax {
		return nil, 0, fmt.Errorf("%w: %d bytes", ErrHello, n)
	}
	frame = append(head, make([]byte, n)...)
	if _, err := io.ReadFull(r, frame[8:]); err != nil {
		return nil, 0, err
	}
	server, err = helloServer(frame[8:])
	return frame, server, err
}

func helloServer(b []byte) (int, error) {
	const before = 1 + 5 + 1 + 2 + 16 // array, magic, version, cluster
	if len(b) <= before || b[0]&0xf0 != 0x90 || b[1] != 0xce || b[7] != 0xc4 || b[8] != 16 {
		return 0, fmt.Errorf("%w: it begins with %x", ErrHello, b[:min(len(b), 9)])
	}
	switch b = b[before:]; {
	case b[0] < 0x80:
		return int(b[0]), nil
	case b[0] == 0xcc && len(b) > 1:
		return int(b[1]), nil
	}
	return 0, fmt.Errorf("%w: no small server number", ErrHello)
}
