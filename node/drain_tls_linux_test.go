package node

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// tlsServer is a lone server whose handshakes a test can observe and delay.
type tlsServer struct {
	*Node
	certs    *certificates.Manager
	accepted chan net.Conn // the server's socket of each connection
	delay    sync.Mutex    // while it is held, the server completes no handshake
}

func serveTLS(t *testing.T) *tlsServer {
	s := &tlsServer{certs: newCertManager(t, nil), accepted: make(chan net.Conn, 1)}
	config := &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		s.accepted <- hello.Conn.(interface{ NetConn() net.Conn }).NetConn()
		own, err := s.certs.Server().GetConfigForClient(hello)
		if err != nil {
			return nil, err
		}
		own = own.Clone()
		own.VerifyConnection = func(tls.ConnectionState) error { // in TLS 1.3, the client has finished its handshake by now
			s.delay.Lock()
			defer s.delay.Unlock()
			return nil
		}
		return own, nil
	}}
	c := newCluster(t, 1, func(o *Options) { o.TLS = TLS{Config: config, Address: "127.0.0.1:0"} })
	c.awaitServing()
	s.Node = c.nodes[0]
	return s
}

// tlsClient is a raw client with TLS, and the sockets at both ends of its connection.
type tlsClient struct {
	t         *testing.T
	tls       *tls.Conn
	tcp       *net.TCPConn
	serverEnd net.Conn
}

func (s *tlsServer) dial(t *testing.T) *tlsClient {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	nc, err := s.certs.Dial(ctx, "tcp", s.SecureAddr().String())
	require.NoError(t, err)
	t.Cleanup(func() { nc.Close() })
	nc.SetDeadline(time.Now().Add(time.Minute))
	c := &tlsClient{t: t, tls: nc.(*tls.Conn), serverEnd: <-s.accepted}
	c.tcp = c.tls.NetConn().(interface{ NetConn() net.Conn }).NetConn().(*net.TCPConn)
	return c
}

func (c *tlsClient) newSession() wire.ConnectResponse {
	c.t.Helper()
	answer, err := rawclient.New(c.tls, rawclient.BufferMin).Connect(&wire.ConnectRequest{TimeoutMs: 40_000, Password: make([]byte, wire.PasswordBytes)})
	require.NoError(c.t, err)
	return answer
}

func (c *tlsClient) send(b []byte) {
	c.t.Helper()
	_, err := c.tls.Write(b)
	require.NoError(c.t, err)
}

func (c *tlsClient) sendWrite() {
	c.t.Helper()
	c.send(rawclient.AppendRequest(nil, 1, wire.OpSetData, &wire.SetDataRequest{Path: []byte("/"), Version: -1}))
}

// read waits for one reply, which has a TLS record of its own.
func (c *tlsClient) read() error {
	_, err := c.tls.Read(make([]byte, 1000))
	return err
}

// becomeUnreachable makes this client's socket drop every packet, after it has acknowledged what it has received.
func (c *tlsClient) becomeUnreachable() {
	c.t.Helper()
	processes.Eventually(c.t, "all output is acknowledged", func() bool { return socket.Undelivered(c.serverEnd) == 0 })
	raw, err := c.tcp.SyscallConn()
	require.NoError(c.t, err)
	// The server sends with a lower time to live. A packet filter would need root on some kernels.
	const highestTTL = 255
	raw.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MINTTL, highestTTL)
	})
	require.NoError(c.t, err)
	c.tcp.SetLinger(0) // so that the socket does not outlive the test
}

// drainCompletes drains a server, and reports whether all clients have left with their answers.
func (s *tlsServer) drainCompletes(t *testing.T) bool {
	t.Helper()
	result := make(chan bool, 1)
	s.engine.Drain(func(complete bool) { result <- complete })
	select {
	case complete := <-result:
		return complete
	case <-time.After(time.Minute):
		t.Fatal("the drain does not end")
		return false
	}
}

// The end of a TLS stream is data, which an unreachable client never acknowledges. That leaves no write in doubt.
func TestDrainLeavesTLSClientThatHasItsAnswer(t *testing.T) {
	t.Parallel()
	s := serveTLS(t)
	c := s.dial(t)
	c.newSession()
	c.sendWrite()
	require.NoError(t, c.read())
	c.becomeUnreachable()
	if !s.drainCompletes(t) {
		t.Error("the drain has waited to its limit for a client that has its answer")
	}
}

func TestDrainWaitsForTLSClientThatLacksItsAnswer(t *testing.T) {
	t.Parallel()
	s := serveTLS(t)
	c := s.dial(t)
	c.newSession()
	c.becomeUnreachable()
	c.sendWrite()
	processes.Eventually(t, "the write is answered", func() bool { return s.clients.Counters.Writes.Get().Count > 0 })
	if s.drainCompletes(t) {
		t.Error("the drain is complete, although the answer to a write has not arrived")
	}
}

// A client asks to continue its session and hangs up, before the server reads the request (rule no-attach-for-a-client-that-left).
func TestNoAttachForTLSClientThatLeft(t *testing.T) {
	t.Parallel()
	s := serveTLS(t)
	first := s.dial(t)
	session := first.newSession()
	request := wire.ConnectRequest{TimeoutMs: 40_000, SessionID: session.SessionID, Password: session.Password[:]}
	attach := wire.EndFrame(request.Append(wire.BeginFrame(nil)), 0)

	s.delay.Lock()
	proceed := sync.OnceFunc(s.delay.Unlock)
	defer proceed()
	departed := s.dial(t)
	departed.send(attach)
	require.NoError(t, errors.Join(departed.tls.CloseWrite(), departed.tcp.CloseWrite()))
	processes.Eventually(t, "the end arrives", func() bool { return socket.HungUp(departed.serverEnd) })
	proceed()
	if answer, _ := io.ReadAll(departed.tls); len(answer) > 0 {
		t.Errorf("the client that left got an answer of %d bytes", len(answer))
	}
	first.sendWrite()
	if err := first.read(); err != nil {
		t.Fatalf("the first connection has lost its session: %v", err)
	}

	stays := s.dial(t)
	stays.send(attach)
	if err := stays.read(); err != nil {
		t.Errorf("the same request fails for a client that stays: %v", err)
	}
}
