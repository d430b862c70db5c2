package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/wire"
)

// crowdTimeout limits the length of a round that uses a crowd. A crowd is thousands of clients that act at the same
// moment. They send no pings, so crowdTimeout is also their session timeout.
const crowdTimeout = 3 * time.Minute

// crowdSettings are the settings that a crowd needs. With ZooKeeper's default backlog of 50, most clients would have to
// wait until their kernel retries the connection.
var crowdSettings = fmt.Sprintf("clientPortListenBacklog=4096\nmaxSessionTimeout=%d\n", crowdTimeout.Milliseconds())

// crowdClient is one client of a crowd.
type crowdClient struct {
	address   string
	tlsConfig *tls.Config // nil without TLS
	conn      *rawclient.Conn
	session   wire.ConnectResponse
}

var errExpired = errors.New("a session of the crowd has expired")

// connect opens a session, or continues it on a new connection. Like a client library, it retries if a busy server
// closes the connection. The connection is closed when ctx ends.
func (m *crowdClient) connect(ctx context.Context) error {
	const retryPause = 100 * time.Millisecond
	for end := time.Now().Add(crowdTimeout); ; time.Sleep(retryPause) {
		err := m.connectOnce(ctx)
		if err == nil || errors.Is(err, errExpired) || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}

func (m *crowdClient) connectOnce(ctx context.Context) error {
	m.disconnect()
	dialer := net.Dialer{Timeout: crowdTimeout}
	socket, err := dialer.DialContext(ctx, "tcp", m.address)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	conn := socket
	if m.tlsConfig != nil {
		conn = tls.Client(socket, m.tlsConfig)
	}
	m.conn = rawclient.New(conn, rawclient.BufferMin)
	_ = conn.SetDeadline(time.Now().Add(crowdTimeout))
	session, err := m.conn.Connect(&wire.ConnectRequest{TimeoutMs: int32(crowdTimeout.Milliseconds()),
		SessionID: m.session.SessionID, Password: m.session.Password[:]})
	if err != nil {
		return err
	}
	if session.SessionID == 0 {
		return errExpired
	}
	m.session = session
	return nil
}

func (m *crowdClient) disconnect() {
	if m.conn != nil {
		_ = m.conn.Close()
	}
}

// call sends a request, and waits for its reply.
func (m *crowdClient) call(op wire.OpCode, body rawclient.Record) error {
	if err := m.send(op, body); err != nil {
		return err
	}
	return m.awaitReply()
}

func (m *crowdClient) send(op wire.OpCode, body rawclient.Record) error {
	_, err := m.conn.Write(rawclient.AppendRequest(nil, 1, op, body))
	return err
}

// awaitReply reads the next reply, and skips the events before it.
func (m *crowdClient) awaitReply() error {
	for {
		h, _, err := m.conn.Reply()
		if err != nil {
			return err
		}
		if h.Xid != wire.XidEvent {
			return h.Err.Err()
		}
	}
}

// crowd is a large number of clients that act at the same moment, spread evenly over the servers.
type crowd []*crowdClient

// crowdBatchSize is how many clients act at once while a crowd is prepared or closed.
const crowdBatchSize = 50

// withCrowd connects n clients, and calls the function 'prepare' for each of them. It then calls the function 'do' with
// the whole crowd, and ends the sessions.
func withCrowd(ctx context.Context, e *ensemble, n int, prepare func(*crowdClient) error, do func(crowd) error) error {
	tlsConfig, err := e.clientTLS()
	if err != nil {
		return err
	}
	addresses := strings.Split(e.addresses(), ",")
	var members crowd
	for i := range n {
		members = append(members, &crowdClient{address: addresses[i%len(addresses)], tlsConfig: tlsConfig})
	}
	defer members.closeAll()
	connect := func(m *crowdClient) error { return m.connect(ctx) }
	for group := range slices.Chunk(members, crowdBatchSize) {
		if err := group.allAtOnce(connect); err != nil {
			return err
		}
		if err := group.allAtOnce(prepare); err != nil {
			return err
		}
	}
	return do(members)
}

// allAtOnce lets all clients act at the same moment, and returns the first error.
func (c crowd) allAtOnce(act func(*crowdClient) error) error {
	return inParallel(len(c), func(i int) error { return act(c[i]) })
}

// inParallel calls the given function for each number from 0 to n-1, each on its own goroutine, and returns the first
// error.
func inParallel(n int, do func(i int) error) error {
	errs := make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { errs[i] = do(i) })
	}
	wg.Wait()
	return cmp.Or(errs...)
}

func (c crowd) closeAll() {
	for group := range slices.Chunk(c, crowdBatchSize) {
		// Errors are ignored, because a session that could not be closed expires anyway.
		_ = group.allAtOnce(func(m *crowdClient) error {
			if m.conn == nil {
				return nil
			}
			defer m.disconnect()
			return m.call(wire.OpCloseSession, nil)
		})
	}
}

// clientTLS returns what a client needs to connect to an encrypted ensemble, and nil for a plain one.
func (e *ensemble) clientTLS() (*tls.Config, error) {
	if !e.options.tls {
		return nil, nil
	}
	certificateFile := filepath.Join(e.dir, certificateFileName)
	pair, err := tls.LoadX509KeyPair(certificateFile, certificateFile)
	if err != nil {
		return nil, err
	}
	authority, err := os.ReadFile(filepath.Join(e.dir, certificates.AuthorityFile))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	curves := []tls.CurveID{tls.X25519} // both servers support it, and Java's clients choose it
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, ServerName: loopback, CurvePreferences: curves}, nil
}
