package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
	"github.com/zabkeeper/zabkeeper/internal/network/localauth"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/wire"
)

// replyBytesMax is the default limit on replies. A list of children may be far
// larger than any request.
const replyBytesMax = 64 << 20

// framePartBytes is how much of a long frame must arrive to count as progress.
const framePartBytes = 64 << 10

// frameGrowth is how many bytes a frame may allocate for each one that has arrived. One step covers the largest znode.
const frameGrowth = 32

type connection struct {
	nc           net.Conn
	in           *bufio.Reader
	server       string
	timeout      time.Duration // the session timeout that the server granted
	readOnly     bool          // the server has no leader
	detach       func() bool   // stops the client's context from closing nc
	stopVouching func()        // withdraws the proof that a local program has opened nc; see package localauth

	opened    time.Time
	ioTimeout time.Duration // how long one read or write may take
	lastRead  atomic.Int64  // when the last read began, as the time since opened
}

func (conn *connection) close() {
	conn.detach()
	conn.stopVouching()
	hangUp(conn.nc)
}

// Read reads from the socket, and fails if no byte arrives within ioTimeout.
func (conn *connection) Read(p []byte) (int, error) {
	now := time.Now()
	conn.lastRead.Store(int64(now.Sub(conn.opened)))
	if err := conn.nc.SetReadDeadline(now.Add(conn.ioTimeout)); err != nil {
		return 0, err
	}
	return conn.nc.Read(p)
}

// silence returns how long the reader has been waiting for a byte.
func (conn *connection) silence() time.Duration {
	return time.Since(conn.opened) - time.Duration(conn.lastRead.Load())
}

// silenceMax is how long a connection may be silent before it counts as dead:
// long enough for several pings, and short enough to reach another server before the
// session expires.
func silenceMax(timeout time.Duration) time.Duration { return timeout * 2 / 3 }

// connectRequest returns the connect request. The caller holds c.mu.
func (c *Client) connectRequest() wire.ConnectRequest {
	connectRequest := wire.ConnectRequest{
		LastZxidSeen: c.lastZxid,
		TimeoutMs:    int32(c.opt.SessionTimeout.Milliseconds()),
		SessionID:    c.sessionID,
		Password:     bytes.Clone(c.password[:]),
		HasReadOnly:  true,
		ReadOnly:     c.opt.ReadOnly,
		Operator:     c.opt.Operator,
	}
	if c.readOnlySession {
		// No other server knows this session, and it owns nothing.
		connectRequest.SessionID, connectRequest.Password = 0, make([]byte, wire.PasswordBytes)
	}
	if connectRequest.SessionID != 0 {
		// A server with a high minimum may have granted more than the options ask for, and the lease rests on that.
		connectRequest.TimeoutMs = max(connectRequest.TimeoutMs, int32(c.timeout.Milliseconds()))
	}
	return connectRequest
}

// connect opens or resumes the session on a server, and logs in.
func (c *Client) connect(server string, timeout time.Duration) (*connection, error) {
	c.mu.Lock()
	connectRequest := c.connectRequest()
	c.mu.Unlock()
	conn, reply, err := c.open(server, &connectRequest, timeout)
	if err != nil {
		return nil, err
	}
	conn.readOnly, conn.timeout = reply.ReadOnly, time.Duration(reply.TimeoutMs)*time.Millisecond
	conn.ioTimeout = silenceMax(conn.timeout)
	conn.in.Reset(conn)
	c.mu.Lock()
	if conn.timeout < c.timeout {
		c.lease.wakeOnShorterTimeout()
	}
	c.sessionID, c.password, c.timeout, c.readOnlySession = reply.SessionID, reply.Password, conn.timeout, reply.ReadOnly
	c.extensionsAsked, c.extensionsKnown, c.extensions, c.pendingPings = false, false, 0, 0
	c.gotReply = false
	if connectRequest.SessionID == 0 {
		c.watches.completeThrough = 0 // the server cannot replay events to a new session
	}
	c.lease.begin(conn.opened, conn.timeout)
	c.mu.Unlock()
	if err := c.logInAgain(conn); err != nil {
		conn.close()
		return nil, fmt.Errorf("%s: %w", server, err)
	}
	return conn, nil
}

// open connects to a server and exchanges the connect records. Each of the two steps may take up to the given timeout.
func (c *Client) open(server string, connectRequest *wire.ConnectRequest, timeout time.Duration) (*connection, *wire.ConnectResponse, error) {
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	nc, err := c.dial(ctx, "tcp", server)
	if err != nil {
		return nil, nil, err
	}
	conn := &connection{
		nc:           nc,
		server:       server,
		opened:       time.Now(),
		ioTimeout:    timeout,
		detach:       context.AfterFunc(c.ctx, func() { hangUp(nc) }),
		stopVouching: localauth.For(nc),
	}
	conn.in = bufio.NewReaderSize(conn, 64<<10)
	reply, err := c.handshake(conn, connectRequest)
	if err != nil {
		conn.close()
		if c.mayNeedTLS(nc, err) {
			err = fmt.Errorf("%w; the port may accept only TLS, and this client does not use it", err)
		}
		return nil, nil, fmt.Errorf("%s: %w", server, errortext.InWords(err))
	}
	return conn, reply, nil
}

// dial calls Options.Dialer. The context tells DefaultDialer which of the name's DNS addresses to try first, so that
// successive attempts rotate through them.
func (c *Client) dial(ctx context.Context, network, server string) (net.Conn, error) {
	return c.opt.Dialer(resolver.WithRotation(ctx, c.servers.rotation(server)), network, server)
}

func (c *Client) handshake(conn *connection, connectRequest *wire.ConnectRequest) (*wire.ConnectResponse, error) {
	if err := conn.send(wire.EndFrame(connectRequest.Append(wire.BeginFrame(nil)), 0)); err != nil {
		return nil, err
	}
	body, err := readFrame(conn.in, c.opt.ReplyBytesMax)
	if errors.Is(err, io.EOF) {
		err = ErrNotServing
	}
	if err != nil {
		return nil, err
	}
	var reply wire.ConnectResponse
	r := wire.NewReader(body)
	switch reply.Decode(&r); {
	case !r.OK():
		return nil, fmt.Errorf("%w: malformed connect response of %d bytes", ErrProtocol, len(body))
	case reply.SessionID != 0 && reply.TimeoutMs > 0:
		return &reply, nil
	case connectRequest.SessionID == 0:
		return nil, fmt.Errorf("%w: the server refused a new session", ErrProtocol)
	}
	return nil, ErrSessionExpired
}

func (conn *connection) send(b []byte) error {
	err := conn.nc.SetWriteDeadline(time.Now().Add(conn.ioTimeout))
	if err == nil {
		_, err = conn.nc.Write(b)
	}
	return err
}

// serve runs an established connection until it breaks. Requests that are still in
// flight then fail with ErrConnectionLoss, because their outcome is unknown.
func (c *Client) serve(conn *connection) error {
	c.mu.Lock()
	c.urgent, c.conn = c.initialRequests(conn.server), conn
	c.mu.Unlock()
	c.leaveUnlistedServer() // SetServers may have been called while this connection was opened
	state := StateConnected
	if conn.readOnly {
		state = StateConnectedReadOnly
	}
	c.setState(state, conn.server, nil)
	if !c.hasConnected() {
		close(c.connected)
	}
	broken := make(chan struct{})
	var goroutines sync.WaitGroup
	goroutines.Go(func() { c.write(conn, broken) })
	if conn.readOnly {
		goroutines.Go(func() { c.findWritableServer(conn, broken) })
	}
	err := c.read(conn)
	conn.close()
	close(broken)
	goroutines.Wait()

	c.mu.Lock()
	defer c.mu.Unlock()
	c.urgent, c.conn = nil, nil
	c.failSent(&c.sent, ErrConnectionLoss)
	c.failSent(&c.authSent, ErrConnectionLoss)
	return err
}

func (c *Client) write(conn *connection, broken <-chan struct{}) {
	idle := conn.timeout / 6 // twice as often as other clients ping, to keep the lease fresh; see Confirm
	ping := time.NewTimer(idle)
	defer ping.Stop()
	var out []byte
	for {
		if out = c.takeBatch(out[:0]); len(out) == 0 {
			select {
			case <-c.wake:
				continue
			case <-broken:
				return
			case <-ping.C:
				out = wire.RequestHeader{Xid: wire.XidPing, Op: wire.OpPing}.Append(wire.BeginFrame(out))
				out = wire.EndFrame(out, 0)
				c.mu.Lock()
				c.pendingPings, c.pingSent = c.pendingPings+1, time.Now()
				c.mu.Unlock()
			}
		}
		if conn.send(out) != nil {
			// Closing the socket makes the reading goroutine fail, which ends the connection.
			hangUp(conn.nc)
			return
		}
		ping.Reset(idle)
	}
}

func (c *Client) read(conn *connection) error {
	for {
		body, err := readFrameInParts(conn.in, c.opt.ReplyBytesMax, c.restartReplyTimeout)
		if err != nil {
			return err
		}
		if err = c.receive(body); err != nil {
			return err
		}
	}
}

// errFrameLength reports an invalid frame length. That is also the usual result if the other end speaks another
// protocol.
var errFrameLength = fmt.Errorf("%w: frame length", ErrProtocol)

// readFrame returns the payload of the next frame in newly allocated memory. Whatever length the header claims, it allocates only in
// proportion to what has arrived; see frameGrowth.
func readFrame(in *bufio.Reader, limit int) ([]byte, error) {
	return readFrameInParts(in, limit, func() {})
}

// readFrameInParts is like readFrame, but calls the function 'arrived' after each part of a long frame.
func readFrameInParts(in *bufio.Reader, limit int, arrived func()) ([]byte, error) {
	var head [wire.FrameHeaderBytes]byte
	if _, err := io.ReadFull(in, head[:]); err != nil {
		return nil, err
	}
	n, ok := wire.FrameLength(head, limit)
	if !ok {
		return nil, fmt.Errorf("%w %#x, the limit is %d", errFrameLength, head, limit)
	}
	if n <= framePartBytes {
		body := make([]byte, n)
		_, err := io.ReadFull(in, body)
		return body, err
	}
	// The first part waits in the reader's own buffer, so that a frame of a usual size is allocated once.
	if _, err := in.Peek(min(framePartBytes, in.Size())); err != nil {
		return nil, err
	}
	var body []byte
	for len(body) < n {
		if len(body) == cap(body) {
			body = append(make([]byte, 0, min(n, frameGrowth*max(len(body), framePartBytes))), body...)
		}
		space := body[len(body):cap(body)]
		got, err := io.ReadAtLeast(in, space, min(framePartBytes, len(space)))
		if err != nil {
			return nil, err
		}
		body = body[:len(body)+got]
		arrived()
	}
	return body, nil
}

// receive handles one frame from the server. After an error the connection is
// unusable.
func (c *Client) receive(body []byte) error {
	var h wire.ReplyHeader
	r := wire.NewReader(body)
	if h.Decode(&r); !r.OK() {
		return fmt.Errorf("%w: malformed reply header in a frame of %d bytes", ErrProtocol, len(body))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch h.Xid {
	case wire.XidPing:
		c.watches.advanceToReply(h.Zxid)
		c.pendingPings--
		if c.pendingPings == 0 {
			c.lease.record(c.pingSent, c.timeout)
		}
		return nil
	case wire.XidEvent:
		var e wire.WatcherEvent
		if e.Decode(&r); !r.OK() {
			return fmt.Errorf("%w: malformed watch event of %d bytes", ErrProtocol, len(body))
		}
		path := string(e.Path)
		c.watches.fire(Event{Type: e.Type, Path: c.stripChroot(path), Zxid: h.Zxid}, path)
		return nil
	}
	from := &c.sent
	if h.Xid == wire.XidAuth {
		from = &c.authSent
	}
	req := from.pop()
	if req == nil || req.xid != h.Xid {
		if req != nil {
			c.finish(req, nil, ErrConnectionLoss)
		}
		return fmt.Errorf("%w: reply to request %d is out of order", ErrProtocol, h.Xid)
	}
	if h.Xid == wire.XidSetWatches && h.Err != wire.OK {
		// The server has not set the watches, so the client reconnects. If it stayed, later replies would advance
		// lastZxid, and no server would then report the changes that the watches have missed.
		return fmt.Errorf("the server refused to renew the watches: %w", errortext.InWords(h.Err))
	}
	// Only replies advance lastZxid. Several events may share a zxid, and a
	// setWatches sent after the first of them must still deliver the others.
	c.lastZxid = max(c.lastZxid, h.Zxid)
	c.watches.advanceToReply(h.Zxid)
	c.lease.record(req.sent, c.timeout)
	if req.phase != phaseNew {
		c.gotReply = true
		c.lastReply = time.Now()
	}
	c.finish(req, r.Rest(), h.Err.Err())
	return c.final
}
