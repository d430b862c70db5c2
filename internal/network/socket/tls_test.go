package socket_test

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
)

// wrapper is a layer of another package.
type wrapper struct{ net.Conn }

func (w wrapper) NetConn() net.Conn { return w.Conn }

// stack is one way to put layers on an accepted socket.
type stack struct {
	encrypted bool
	wrap      func(net.Conn, *tls.Config) net.Conn
}

var stacks = map[string]stack{
	"plain":         {false, func(nc net.Conn, _ *tls.Config) net.Conn { return nc }},
	"unified plain": {false, socket.Unified},
	"unified TLS":   {true, socket.Unified},
	"TLS":           {true, func(nc net.Conn, c *tls.Config) net.Conn { return socket.ServerTLS(nc, c) }},
	"framed": {true, func(nc net.Conn, c *tls.Config) net.Conn {
		return socket.NewFramed(nc, c, socket.NewLongWrites(1))
	}},
}

// ends are both ends of a connection, with and without their layers.
type ends struct {
	encrypted                  bool
	server, client             net.Conn
	serverSocket, clientSocket net.Conn
}

// connect returns a connection on which the server has read one byte.
func (s stack) connect(t *testing.T) ends {
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	require.NoError(t, err)
	own := tls.Certificate{Certificate: [][]byte{certificate}, PrivateKey: private}

	e := ends{encrypted: s.encrypted}
	e.clientSocket, e.serverSocket = pair(t)
	require.NoError(t, e.clientSocket.SetDeadline(time.Now().Add(time.Minute)))
	e.server = s.wrap(e.serverSocket, &tls.Config{Certificates: []tls.Certificate{own}})
	e.client = e.clientSocket
	if s.encrypted {
		e.client = socket.ClientTLS(e.clientSocket, &tls.Config{InsecureSkipVerify: true})
	}
	written := make(chan error)
	go func() {
		_, err := e.client.Write([]byte{0})
		written <- err
	}()
	_, err = e.server.Read(make([]byte, 1))
	require.NoError(t, err)
	require.NoError(t, <-written)
	return e
}

func forEachStack(t *testing.T, test func(*testing.T, ends)) {
	for name, s := range stacks {
		t.Run(name, func(t *testing.T) { test(t, s.connect(t)) })
	}
}

// fill calls Try until the socket is full. It returns all bytes, and those that Try has left.
func fill(t *testing.T, s *socket.Sender) (all, rest []byte) {
	for len(rest) == 0 {
		piece := make([]byte, 10_000)
		rand.Read(piece)
		n, err := s.Try(piece)
		require.NoError(t, err)
		all, rest = append(all, piece...), piece[n:]
	}
	require.Greater(t, len(all), len(rest), "nothing was sent at once")
	return all, rest
}

func TestStateOfTLSIsFound(t *testing.T) {
	forEachStack(t, func(t *testing.T, e ends) {
		require.Equal(t, e.encrypted, socket.TLSState(wrapper{e.server}) != nil)
	})
}

func TestRestArrivesOnceAndBeforeTheEnd(t *testing.T) {
	for _, more := range []string{"", "later bytes"} {
		forEachStack(t, func(t *testing.T, e ends) {
			s := socket.NewSender(e.server)
			all, rest := fill(t, s)
			go func() {
				assert.NoError(t, s.Wait(append(rest, more...), time.Minute))
				assert.NoError(t, s.Send(net.Buffers{all, []byte("end")}))
				assert.NoError(t, socket.CloseWrite(e.server))
			}()
			got, err := io.ReadAll(socket.NewReceiver(e.client))
			require.NoError(t, err)
			require.True(t, bytes.Equal(got, slices.Concat(all, []byte(more), all, []byte("end"))))
		})
	}
}

func TestRestTimesOut(t *testing.T) {
	forEachStack(t, func(t *testing.T, e ends) {
		s := socket.NewSender(e.server)
		_, rest := fill(t, s)
		require.ErrorIs(t, s.Wait(rest, -time.Second), os.ErrDeadlineExceeded)
	})
}

func TestHalfCloseEndsTheTCPStream(t *testing.T) {
	forEachStack(t, func(t *testing.T, e ends) {
		require.NoError(t, socket.CloseWrite(wrapper{e.server}))
		alert, err := io.ReadAll(e.clientSocket)
		require.NoError(t, err)
		require.Equal(t, e.encrypted, len(alert) > 0)

		_, err = e.client.Write([]byte{1})
		require.NoError(t, err)
		_, err = e.server.Read(make([]byte, 1))
		require.NoError(t, err)
	})
}

func TestAbortSendsTheAlertIfItCan(t *testing.T) {
	e := stacks["TLS"].connect(t)
	socket.Abort(wrapper{e.server})
	alert, err := io.ReadAll(e.clientSocket)
	require.NoError(t, err)
	require.NotEmpty(t, alert)
}

// counting counts the writes to a socket that can wait.
type counting struct {
	*net.TCPConn
	writes int
}

func (s *counting) Write(b []byte) (int, error) {
	s.writes++
	return s.TCPConn.Write(b)
}

func TestAbortMakesNoWriteThatCouldWait(t *testing.T) {
	var below counting
	e := stack{true, func(nc net.Conn, c *tls.Config) net.Conn {
		below.TCPConn = nc.(*net.TCPConn)
		return socket.ServerTLS(&below, c)
	}}.connect(t)
	before := below.writes
	require.Positive(t, before, "the wrapper was bypassed")
	socket.Abort(wrapper{e.server})
	require.Equal(t, before, below.writes)
	require.ErrorIs(t, e.serverSocket.Close(), net.ErrClosed)
}

func TestTryLeavesLongOutputToOthers(t *testing.T) {
	n, err := socket.NewSender(stacks["TLS"].connect(t).server).Try(make([]byte, 17<<10))
	require.NoError(t, err)
	require.Zero(t, n)
}

// The write stands for one of TLS's reader, which answers a key update while the socket is full.
func TestNothingWaitsForABlockedWrite(t *testing.T) {
	e := stacks["TLS"].connect(t)
	failed := make(chan error)
	go func() {
		_, err := e.server.(*tls.Conn).NetConn().Write(make([]byte, 64<<20))
		failed <- err
	}()
	_, err := e.clientSocket.Read(make([]byte, 1))
	require.NoError(t, err)

	n, err := socket.NewSender(e.server).Try([]byte("reply"))
	require.NoError(t, err)
	require.Zero(t, n)
	socket.Abort(e.server)
	require.ErrorIs(t, <-failed, net.ErrClosed)
}

func TestOneReadReturnsManyRecords(t *testing.T) {
	e := stacks["framed"].connect(t)
	in, out := socket.NewReceiver(e.server), socket.NewSender(e.client)
	for range 2 { // the end of a batch must not end the connection
		require.NoError(t, out.Send(net.Buffers{[]byte("one"), []byte("three"), []byte("two")}))
		b := make([]byte, 100)
		n, err := in.Read(b)
		require.NoError(t, err)
		require.Equal(t, "onethreetwo", string(b[:n]))
		require.Equal(t, len("three"), in.LongestRecord())
	}
}

// A server that got a request together with the end of the stream would close the connection before its answer is complete.
func TestEndComesAfterTheLastBytes(t *testing.T) {
	forEachStack(t, func(t *testing.T, e ends) {
		_, err := e.client.Write([]byte("mntr"))
		require.NoError(t, err)
		require.NoError(t, socket.CloseWrite(e.client))
		in, b := socket.NewReceiver(e.server), make([]byte, 100)
		n, err := in.Read(b)
		require.NoError(t, err)
		require.Equal(t, "mntr", string(b[:n]))
		_, err = in.Read(b)
		require.ErrorIs(t, err, io.EOF)
	})
}
