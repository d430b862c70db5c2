package balancer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/internal/sidecar/conntrack"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	// helloBytesMax bounds the first frame of either side.
	helloBytesMax = 4 << 10
	// operatorWord begins the commands that only operators may use.
	operatorWord = "oper"
	// topCommand is the only such command that carries a login, so the super user can send it through the balancer.
	topCommand = operatorWord + " top "
)

var errHello = errors.New("not a connect request")

// relay is one routed connection.
type relay struct {
	client, server net.Conn
	marked         bool         // the connection to the server begins with the wire.Routed marker
	lastActive     atomic.Int64 // when the last bytes were relayed, in ns since 1970
	waitsSince     atomic.Int64 // when the relay began to wait for the server's next bytes; 0 if none are due
	// readsSince is when the relay began to wait for the server's next heartbeat. It is 0 if the server sends no
	// heartbeats, or while the relay is busy with its client.
	readsSince atomic.Int64
	once       sync.Once

	// Balancer.mu guards these.
	session   int64 // 0 until the server has accepted it
	timeoutMs int64
	movable   bool             // the client's connection can outlive this connection to a server
	mover     *mover           // nil until a mover takes over this relay
	stays     conntrack.Reason // why the connection cannot move, with KeepConnections
	away      away
}

// attaching reports whether a move is waiting for the reply to its connect request. Such a relay must not be closed,
// because the move could not continue without that reply.
func (r *relay) attaching() bool { return r.movable && r.session == 0 }

// watchedServer wraps the server connection of a relay that only copies bytes. It records when the relay is waiting for
// the server.
type watchedServer struct {
	net.Conn
	r *relay
}

func (w watchedServer) Write(b []byte) (int, error) {
	w.r.beginWait()
	return w.Conn.Write(b)
}

func (w watchedServer) Read(b []byte) (int, error) {
	defer w.r.endWait()
	return w.Conn.Read(b)
}

func (w watchedServer) NetConn() net.Conn { return w.Conn }

// close ends the connection to the server. It also ends the client's connection, unless the client can be moved to
// another server. The caller holds Balancer.mu.
func (r *relay) close() {
	r.once.Do(func() {
		if r.movable {
			// A move cannot begin while a write to the client is blocked, so limit the wait for a client that does not
			// read.
			_ = r.client.SetWriteDeadline(time.Now().Add(lingerTime))
		} else {
			_ = r.client.Close()
		}
		socket.Abort(r.server)
	})
}

// hello is the first thing a client sends: a connect request or a four-letter word.
type hello struct {
	bytes   []byte
	request wire.ConnectRequest
	isWord  bool
}

func (b *Balancer) handle(nc net.Conn) {
	defer nc.Close() //nolint:errcheck // the client has hung up
	defer context.AfterFunc(b.ctx, func() { _ = nc.Close() })()
	_ = nc.SetReadDeadline(time.Now().Add(b.o.HandshakeTimeout)) // fails only on a closed connection, and then so does the read below
	h, err := readHello(nc)
	if err != nil {
		if !errors.Is(err, io.EOF) {
			b.log.Debug().Err(err).Str("client", nc.RemoteAddr().String()).Msg("handshake failed")
		}
		return
	}
	if h.isWord && string(h.bytes) == operatorWord {
		if !continuesWith(nc, topCommand[len(operatorWord):]) {
			b.refuseOperator(nc)
			return
		}
		h.bytes = []byte(topCommand)
	}
	for tried := map[*backend]bool{}; ; {
		r, s := b.connect(nc, h, tried)
		if r == nil {
			b.refuse(nc, "no healthy server")
			return
		}
		if rejected := b.relay(r, s, h); !rejected {
			return
		}
	}
}

// relay serves a client until its connection ends. It reports whether the server hung up on the connect request, as a
// server does while it stops. In that case the client's connection is still open, so the caller can try another server.
func (b *Balancer) relay(r *relay, s *backend, h hello) (rejected bool) {
	defer b.release(r, s)
	// Without the wire.Routed marker, the server would see the balancer's address, and might grant operator rights.
	if !r.marked && string(h.bytes) == topCommand {
		b.refuseOperator(r.client)
		return false
	}
	offered := b.o.KeepConnections && r.marked && !h.isWord
	if offered {
		h.bytes = conntrack.Offer(h.request)
	}
	if r.marked {
		h.bytes = append(b.preamble(r.client), h.bytes...)
	}
	r.beginWait()
	if _, err := r.server.Write(h.bytes); err != nil {
		return false
	}
	_ = r.client.SetReadDeadline(time.Time{})
	if !h.isWord {
		answer, err := b.readConnectReply(r, s)
		if err != nil {
			return errors.Is(err, io.EOF)
		}
		var l *conntrack.Ledger
		if offered {
			l, answer = b.openLedger(r, h.request, answer)
		}
		if _, err := r.client.Write(answer); err != nil {
			return false
		}
		if l != nil {
			b.serveMovable(r, s, l)
			return false
		}
	}
	socket.Relay(r.client, watchedServer{socket.NewConn(r.server), r}, func() { r.lastActive.Store(time.Now().UnixNano()) })
	return false
}

// preamble returns what the balancer sends to a server before the client's own bytes.
func (b *Balancer) preamble(nc net.Conn) (dst []byte) {
	client, err := netip.ParseAddrPort(nc.RemoteAddr().String())
	to, err2 := netip.ParseAddrPort(nc.LocalAddr().String())
	if b.o.ProxyProtocol && err == nil && err2 == nil {
		dst = socket.AppendProxy(nil, client, to)
	}
	return append(dst, wire.Routed...)
}

// refuseOperator refuses an operator's command. Servers recognize operators by their address,
// but all clients behind a balancer have the balancer's address.
func (b *Balancer) refuseOperator(nc net.Conn) {
	_, _ = io.WriteString(nc, "refused: balancers do not forward operators' commands; send this one to a server\n")
	_ = socket.CloseWrite(nc)
	// Read the rest of the command: closing a connection with unread bytes resets it, and the client could lose the
	// reply.
	_, _ = io.Copy(io.Discard, io.LimitReader(nc, helloBytesMax))
}

// continuesWith reports whether a client's next bytes are this text. It stops reading at the first byte that differs.
func continuesWith(from io.Reader, text string) bool {
	var next [1]byte
	for i := range len(text) {
		if _, err := io.ReadFull(from, next[:]); err != nil || next[0] != text[i] {
			return false
		}
	}
	return true
}

// readHello reads a client's first frame or four-letter word.
func readHello(nc io.Reader) (hello, error) {
	frame, err := readFirst(nc)
	if err != nil {
		return hello{}, err
	}
	if len(frame) == wire.FrameHeaderBytes {
		return hello{bytes: frame, isWord: true}, nil
	}
	var request wire.ConnectRequest
	r := wire.NewReader(frame[wire.FrameHeaderBytes:])
	request.Decode(&r)
	if !r.OK() {
		return hello{}, fmt.Errorf("%w: %d bytes", errHello, len(frame))
	}
	return hello{bytes: frame, request: request}, nil
}

// readFirst reads the first frame of either side, with its length, or a four-letter word.
func readFirst(from io.Reader) ([]byte, error) {
	var head [wire.FrameHeaderBytes]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return nil, err
	}
	if _, ok := wire.FourLetterWord(head); ok {
		return head[:], nil
	}
	n, ok := wire.FrameLength(head, helloBytesMax)
	if !ok || n == 0 {
		return nil, fmt.Errorf("%w: frame length %#x", errHello, head)
	}
	frame := append(head[:], make([]byte, n)...)
	_, err := io.ReadFull(from, frame[len(head):])
	return frame, err
}

// connect opens a connection for the client, to a server that was not tried. It returns nil if no server accepts.
func (b *Balancer) connect(nc net.Conn, h hello, tried map[*backend]bool) (*relay, *backend) {
	b.probeUnhealthy()
	probed := map[*backend]bool{} // a server that does not react to its probe is tried after the others
	for {
		r := &relay{client: nc, timeoutMs: cmp.Or(int64(h.request.TimeoutMs), b.o.HandshakeTimeout.Milliseconds())}
		r.lastActive.Store(time.Now().UnixNano())
		b.mu.Lock()
		s := b.choose(h.request, tried)
		if s == nil {
			b.mu.Unlock()
			return nil, nil
		}
		timeout := b.timeout(s)
		b.mu.Unlock()
		if b.o.KeepConnections && !probed[s] {
			probed[s] = true
			b.awaitProbe(b.ctx, s, timeout, func() bool { return b.isRecent(s.probedAt) })
			if confirmed := b.confirm(s); !confirmed {
				continue
			}
		}
		tried[s] = true
		server, err := b.dial(b.ctx, timeout, s.address)
		b.mu.Lock()
		s.dialing--
		switch {
		case errno.Is(err, syscall.ECONNREFUSED):
			b.markDown(s, err)
			s.probeSoon()
		// The cause may be a single lost packet, so let the probes decide whether the server is down.
		case err != nil:
			s.probeSoon()
			b.log.Debug().Err(err).Uint32("server", s.id).Msg("could not connect a client")
		case b.ctx.Err() == nil && s.healthy && !s.draining: // still usable
			r.server, r.marked = server, !s.isZooKeeper
			s.conns[r] = struct{}{}
			s.routed++
			b.mu.Unlock()
			return r, s
		default:
			socket.Abort(server)
		}
		b.mu.Unlock()
	}
}

// dial opens a connection to a server for a client. It gives up if the address does not respond within the timeout, as
// happens with a pod's former address. That leaves time to try another server.
func (b *Balancer) dial(ctx context.Context, timeout time.Duration, address string) (net.Conn, error) {
	if !b.o.Encrypt {
		return resolver.DialWithin(ctx, timeout, address)
	}
	// Allow more time than for a probe, because TLS handshakes are slow when many clients connect at once.
	ctx, cancel := context.WithTimeout(ctx, max(timeout, b.o.HandshakeTimeout))
	defer cancel()
	return b.o.Dialer(resolver.WithConnectTimeout(ctx, timeout), "tcp", address)
}

// readConnectReply reads the reply to the connect request and records the session.
func (b *Balancer) readConnectReply(r *relay, s *backend) ([]byte, error) {
	if err := r.server.SetReadDeadline(time.Now().Add(b.o.HandshakeTimeout)); err != nil {
		return nil, err
	}
	frame, err := readFirst(r.server)
	if err != nil {
		return nil, fmt.Errorf("server %d: %w", s.id, err)
	}
	b.noteSession(r, s, frame)
	return frame, r.server.SetReadDeadline(time.Time{})
}

// noteSession records the session that the server's reply to a connect request names.
func (b *Balancer) noteSession(r *relay, s *backend, frame []byte) {
	r.endWait()
	var answer wire.ConnectResponse
	reader := wire.NewReader(frame[wire.FrameHeaderBytes:])
	answer.Decode(&reader)
	if reader.OK() && answer.SessionID != 0 {
		b.mu.Lock()
		defer b.mu.Unlock()
		r.session = answer.SessionID
		r.timeoutMs = int64(answer.TimeoutMs)
		b.sessions.Opened(r.session, s.id, r.timeoutMs, b.nowMs())
	}
}

// ledgerOptions returns the options for the ledger of a new connection.
func (b *Balancer) ledgerOptions() conntrack.Options {
	o := conntrack.Options{
		Memory:         &b.ledgers,
		Buffers:        &b.frames,
		PipelineWrites: b.o.PipelineWrites,
		AsLogged:       tree.AsLogged,
	}
	if b.o.Login != nil {
		user, password := b.o.Login()
		o.Credentials = sasl.Credentials{User: user, Password: password}
	}
	return o
}

// openLedger is conntrack.Open for a relay.
func (b *Balancer) openLedger(r *relay, request wire.ConnectRequest, answer []byte) (_ *conntrack.Ledger, forClient []byte) {
	l, forClient := conntrack.Open(request, answer, b.ledgerOptions(), b.nowMs())
	b.mu.Lock()
	defer b.mu.Unlock()
	r.movable = l != nil
	if l == nil && r.session != 0 {
		b.counts.notKept++
		b.reportStay(r, conntrack.NotKept)
	}
	return l, forClient
}

// release closes the connection to a server, and stops counting it. It may be called twice.
func (b *Balancer) release(r *relay, s *backend) {
	socket.Abort(r.server)
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(s.conns, r)
	if r.session != 0 {
		b.sessions.Closed(r.session, b.nowMs())
		r.session = 0
	}
}
