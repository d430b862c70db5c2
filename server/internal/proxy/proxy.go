package proxy

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Proxy owns the client ports while the server replaces a ZooKeeper, until its node can serve them. It answers
// four-letter words, so that health checks and 'zabkeeper status' know what the server waits for. It forwards clients
// to a ZooKeeper, lets them wait, or rejects them.
type Proxy struct {
	monitor  *monitor.Monitor
	self     wire.ServerStatus
	tree     atomic.Pointer[replace.Summary] // nil before ZooKeeper's data is read
	Stack    resolver.Stack
	rights   ipACLGuard
	why      atomic.Pointer[string]   // what the server is waiting for
	leader   atomic.Pointer[upstream] // nil if there is none
	clients  atomic.Int64             // the number of clients that are being forwarded
	refusals *refusals
	ports    []*clientPort // only the goroutine that starts the server uses the list

	mu        sync.Mutex
	waiting   map[*clientPort][]net.Conn // clients that wait for a ZooKeeper, or for the server; nothing was read from them
	waitUntil time.Time                  // until when clients may wait for an upstream
}

// clientPort is the usual port for clients, or the one for TLS.
type clientPort struct {
	*Proxy
	address    string
	listener   *socket.Listener
	ended      chan struct{} // closed when the port no longer accepts clients
	secured    *tls.Config   // nil if no client uses TLS here
	tlsOnly    bool
	slots      chan struct{} // a semaphore for connections whose first bytes are being read or answered
	handshakes chan struct{} // a semaphore for TLS handshakes, so that they take no slots from probes
}

// CheckUpstream returns an error if the ZooKeeper that leads has not been reached at its client address. It returns nil
// if no ZooKeeper leads.
func (p *Proxy) CheckUpstream() error {
	to := p.leader.Load()
	if to == nil || to.wasReached() {
		return nil
	}
	if s := to.proxyEligibility.Load(); s != nil && s.unreachable != nil {
		return fmt.Errorf("stop no ZooKeeper: this server has no clients, because %w; %s. If you cannot, as with Confluent's image, "+
			"replace all servers at once", s.unreachable, addClientAddresses)
	}
	return errors.New("wait: this server asks the leader whether it can serve this server's clients")
}

const (
	slotsMax          = 100                    // the capacity of clientPort.slots and clientPort.handshakes
	firstBytesTimeout = time.Second            // how long a new connection may take to send its first bytes
	forwardTimeout    = 3 * time.Second        // how long a ZooKeeper may take to accept a client; allows for a lost packet
	forwardedMax      = 10_000                 // the limit for forwarded clients, and for the clients that wait at one port
	stopNoticeDelay   = 200 * time.Millisecond // how long this server may need to notice that a ZooKeeper has stopped
	nextLeaderTimeout = 3 * time.Second        // how long clients wait for the next leader; enough to bootstrap a large tree
)

// New returns a proxy without ports, which describes its server as self.
func New(self wire.ServerStatus, o monitor.Options) *Proxy {
	p := &Proxy{
		self:     self,
		refusals: newRefusals(o.Log),
		waiting:  make(map[*clientPort][]net.Conn),
		rights:   ipACLGuard{routes: make(map[*route]bool)},
	}
	p.monitor = monitor.ForStandIn(o, p.status)
	p.SetWaitReason("reading ZooKeeper's data")
	return p
}

// Listen opens a port. If a TLS configuration is given, the port accepts TLS. If tlsOnly is set, it accepts nothing
// else.
func (p *Proxy) Listen(address string, secured *tls.Config, tlsOnly bool) error {
	l, err := socket.ListenOn(p.Stack, address)
	if err != nil {
		return err
	}
	port := &clientPort{
		Proxy:      p,
		address:    address,
		listener:   l,
		ended:      make(chan struct{}),
		secured:    secured,
		tlsOnly:    tlsOnly,
		slots:      make(chan struct{}, slotsMax),
		handshakes: make(chan struct{}, slotsMax),
	}
	p.ports = append(p.ports, port)
	go port.acceptLoop()
	return nil
}

// SetTreeSummary records a new summary of ZooKeeper's tree.
func (p *Proxy) SetTreeSummary(s replace.Summary) {
	p.tree.Store(&s)
	p.rights.enforceNetworks(s.Networks)
}

// SetWaitReason sets what the server waits for.
func (p *Proxy) SetWaitReason(why string) { p.why.Store(&why) }

// ForwardTo makes the ZooKeeper with this number serve the clients from now on; 0 means that none does.
func (p *Proxy) ForwardTo(e Ensemble, id zxid.ServerID) { p.forwardTo(e.startUpstream(id)) }

// forwardTo makes the given ZooKeeper serve the clients from now on; nil means that none does. The current clients are
// disconnected, as when a ZooKeeper loses its leader, and can reconnect at once. If the argument is nil, clients that
// connect are held for up to nextLeaderTimeout instead of being refused, because many clients pause for up to a second
// after a refusal.
func (p *Proxy) forwardTo(next *upstream) {
	if before := p.leader.Swap(next); before != nil {
		before.stop()
	}
	if next == nil {
		p.mu.Lock()
		p.waitUntil = time.Now().Add(nextLeaderTimeout)
		p.mu.Unlock()
		time.AfterFunc(nextLeaderTimeout, p.redispatchWaitingClients)
		return
	}
	p.redispatchWaitingClients()
}

// redispatchWaitingClients dispatches all waiting clients again.
func (p *Proxy) redispatchWaitingClients() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for port, waiting := range p.waiting {
		for _, c := range waiting {
			go port.dispatch(c)
		}
	}
	clear(p.waiting)
}

// dispatch forwards a client, lets it wait, or rejects it.
func (p *clientPort) dispatch(c net.Conn) {
	p.mu.Lock()
	to := p.leader.Load()
	waits := to == nil && time.Now().Before(p.waitUntil) && len(p.waiting[p]) < forwardedMax
	if waits {
		p.waiting[p] = append(p.waiting[p], c)
	}
	p.mu.Unlock()
	if waits {
		return
	}
	defer c.Close() //nolint:errcheck // nothing waits to be sent
	secure := p.tlsOnly
	if !secure && p.secured != nil {
		first, _ := socket.Peek(c) // the first byte has already arrived
		secure = socket.IsTLS(first)
	}
	var refusal error
	if to != nil {
		if refusal = to.refusalFor(secure); refusal == nil {
			p.relay(c, to)
			return
		}
	}
	answered := secure && p.answerFourLetterWordOverTLS(c)
	if !answered && refusal != nil {
		p.refusals.notEligible.countAndLog(c, refusal)
	}
}

// answerFourLetterWordOverTLS completes a TLS handshake with this server's own certificate, and answers a four-letter word. It
// returns false if the connection sends a client's request instead, or if too many handshakes are running.
func (p *clientPort) answerFourLetterWordOverTLS(c net.Conn) bool {
	select {
	case p.handshakes <- struct{}{}:
		defer func() { <-p.handshakes }()
	default:
		return false
	}
	secured := socket.ServerTLS(c, p.secured)
	defer secured.Close() //nolint:errcheck // it only tells the other end that the reply is complete
	if err := c.SetDeadline(time.Now().Add(forwardTimeout)); err != nil {
		return true // the connection is broken, so there is no client to refuse
	}
	return p.answerFourLetterWord(secured)
}

// CloseAndHandOver ends the proxy. It does not close the listeners whose addresses are in keepOpen, but returns them. It hands the
// waiting clients back to those listeners, so that the node gets them from Accept and can serve them.
func (p *Proxy) CloseAndHandOver(keepOpen ...string) map[string]*socket.Listener {
	for _, port := range p.ports {
		port.listener.Interrupt()
		<-port.ended
	}
	p.forwardTo(nil)
	p.mu.Lock()
	defer p.mu.Unlock()
	opened := make(map[string]*socket.Listener)
	for _, port := range p.ports {
		if slices.Contains(keepOpen, port.address) {
			port.listener.Continue(p.waiting[port])
			opened[port.address] = port.listener
			continue
		}
		for _, c := range p.waiting[port] {
			_ = c.Close()
		}
		_ = port.listener.Close()
	}
	clear(p.waiting)
	p.waitUntil = time.Time{}
	return opened
}

func (p *clientPort) acceptLoop() {
	defer close(p.ended)
	for {
		c, err := p.listener.Accept()
		if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(firstBytesTimeout / 10) // the machine lacks file descriptors
			continue
		}
		select {
		case p.slots <- struct{}{}:
			go func() {
				isClient := p.tlsOnly || !p.handleIfNotClient(c)
				<-p.slots
				if isClient {
					p.dispatch(c)
				} else {
					_ = c.Close()
				}
			}()
		default:
			_ = c.Close()
		}
	}
}

// handleIfNotClient answers a four-letter word, or gives up on a connection that sends nothing. In both cases it returns true, and
// the caller closes the connection. If the connection begins with a client's request instead, it returns false and
// leaves the request unread.
func (p *clientPort) handleIfNotClient(c net.Conn) bool {
	if c.SetDeadline(time.Now().Add(firstBytesTimeout)) != nil {
		return true
	}
	first, err := socket.Peek(c)
	if err == nil && first < 'a' { // the first byte of a request's length, not a letter
		isBroken := c.SetDeadline(time.Time{}) != nil
		return isBroken
	}
	p.answerFourLetterWord(c)
	closeWriteAndDrain(c)
	return true
}

// closeWriteAndDrain ends the reply, and reads until the other end hangs up or the deadline passes. Closing with unread
// input, such as the newline of 'echo ruok', would reset the connection, and nc would then drop the reply.
func closeWriteAndDrain(c net.Conn) {
	if socket.CloseWrite(c) == nil {
		_, _ = io.Copy(io.Discard, c)
	}
}

// answerFourLetterWord reads a four-letter word, and answers it. It returns false if it has read the beginning of a client's
// request instead.
func (p *Proxy) answerFourLetterWord(c net.Conn) bool {
	var first4 [4]byte
	_, err := io.ReadFull(c, first4[:])
	word, known := wire.FourLetterWord(first4)
	for rest := []byte(nil); known && err == nil; {
		reply, more := p.monitor.AnswerFourLetterWord(nil, word, rest)
		if more == 0 {
			_, _ = io.WriteString(c, reply)
			if word == "oper" {
				_, _ = bufio.NewReader(c).ReadSlice('\n') // with unread input, the connection would be reset
			}
			break
		}
		rest = append(rest, make([]byte, more)...)
		_, err = io.ReadFull(c, rest[len(rest)-more:])
	}
	return err != nil || first4[0] >= 'a'
}

// status tells the monitor about this server.
func (p *Proxy) status() monitor.Status {
	s := monitor.Status{Self: p.self, Clients: int(p.clients.Load()), Rejected: p.refusals.count.Load()}
	if tree := p.tree.Load(); tree != nil {
		s.Applied, s.Znodes = tree.Last, tree.Znodes
	}
	s.Self.Why = *p.why.Load()
	if err := p.CheckUpstream(); err != nil {
		s.Self.Why = err.Error()
	}
	s.Role = engine.Role{Mode: string(role.Looking), Why: s.Self.Why}
	if to := p.leader.Load(); to != nil && to.wasReached() {
		s.Mode, s.Waiting = monitor.ReadWrite, s.Self.Why
		s.Role = engine.Role{Mode: string(role.Follower), Phase: zab.Broadcast.String(), Leader: to.id, Epoch: s.Applied.Epoch()}
		if !p.self.Voter {
			s.Role.Mode = string(role.Observer)
		}
	}
	s.Self.Mode = s.Role.Mode
	return s
}

// relay connects a client to the ZooKeeper until one of them hangs up, or another ZooKeeper serves the clients.
func (p *clientPort) relay(c net.Conn, to *upstream) {
	defer p.clients.Add(-1)
	if p.clients.Add(1) > forwardedMax {
		p.refusals.tooMany.countAndLog(c, nil)
		return
	}
	address := to.address
	if p.tlsOnly {
		address = cmp.Or(to.secureAddress, address)
	}
	server, err := resolver.DialWithin(to.ctx, forwardTimeout, address)
	if err == nil {
		defer func() { _ = server.Close() }()
		defer context.AfterFunc(to.ctx, func() { _ = server.Close() })()
	}
	tracked := &replyTracker{Conn: c}
	rejected := err == nil && !p.relayWhileRightsMatch(tracked, server)
	_ = c.Close()
	if rejected || err == nil && tracked.answered {
		return
	}
	// Wait a moment before counting a refusal. If the upstream changes in that time, the ZooKeeper has just stopped,
	// and has not refused the client.
	if !wait.For(stopNoticeDelay, to.ctx.Done()) {
		return
	}
	if err != nil {
		p.refusals.unreachable.countAndLog(c, err)
	} else {
		p.refusals.hungUp.countAndLog(c, nil)
	}
}

// relayWhileRightsMatch relays as long as the ZooKeeper gives the client the same rights as on a direct connection. It
// returns false if it has ended the connection because that is no longer so.
func (p *Proxy) relayWhileRightsMatch(c, server net.Conn) bool {
	var rejected atomic.Bool
	r := &route{addressOf(c.RemoteAddr()), addressOf(server.LocalAddr()), func(network netip.Prefix) {
		rejected.Store(true)
		_ = server.Close()
		p.refusals.otherRights.countAndLog(c, fmt.Errorf("an ACL has ip:%s", network))
	}}
	defer p.rights.remove(r)
	if p.rights.admitRoute(r) {
		socket.Relay(c, server, func() {})
	}
	return !rejected.Load()
}

// replyTracker records whether anything was written to a client.
type replyTracker struct {
	net.Conn
	answered bool // only the goroutine that writes sets it
}

func (a *replyTracker) NetConn() net.Conn { return a.Conn }

func (a *replyTracker) Write(b []byte) (int, error) {
	a.answered = true
	return a.Conn.Write(b)
}

// askOthersTimeout is how long other servers have to say whether they run ZooKeeper.
const askOthersTimeout = time.Second
