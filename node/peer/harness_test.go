package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// up and down are the arguments of LinkUp and LinkDown.
type up struct {
	id   zab.LinkID
	peer zxid.ServerID
	inc  zab.Incarnation
}

type down struct {
	id  zab.LinkID
	why error
}

// inbox is a Handler that stores everything in channels for a test to read.
type inbox struct {
	arriving atomic.Int64
	election chan election.Message
	refused  chan zxid.ServerID
	hellos   chan Hello
	ups      chan up
	downs    chan down
	failed   chan bool // DialFailed's refused
	messages chan zab.Message
	// begin returns the sink for a snapshot; nil refuses it.
	begin func(z zxid.Zxid, size int64) (SnapshotSink, error)
	// hold, if set, blocks OnMessages until it is closed.
	hold chan struct{}
}

func newInbox() *inbox {
	return &inbox{election: make(chan election.Message, 1000), refused: make(chan zxid.ServerID, 1000), hellos: make(chan Hello, 1000),
		ups: make(chan up, 100), downs: make(chan down, 100), failed: make(chan bool, 100), messages: make(chan zab.Message, 100_000)}
}

// offer drops events if the channel is full, so that endless repetitions do not block the transport.
func offer[T any](c chan T, v T) {
	select {
	case c <- v:
	default:
	}
}

func (h *inbox) ElectionMessage(m *election.Message)  { offer(h.election, *m) }
func (h *inbox) OnConnectionRefused(id zxid.ServerID) { offer(h.refused, id) }
func (h *inbox) OnPeerHello(hello Hello)              { offer(h.hellos, hello) }
func (h *inbox) LinkDown(id zab.LinkID, why error)    { h.downs <- down{id, why} }
func (h *inbox) DialFailed(_ zxid.ServerID, r bool)   { h.failed <- r }
func (h *inbox) LinkUp(id zab.LinkID, peer zxid.ServerID, inc zab.Incarnation) {
	h.ups <- up{id, peer, inc}
}

func (h *inbox) OnMessages(_ zab.LinkID, m []*zab.Message) {
	if h.hold != nil {
		<-h.hold
	}
	for _, m := range m {
		if m.Kind == zab.Arriving {
			h.arriving.Add(1)
			continue
		}
		h.messages <- *m
	}
}

func (h *inbox) SnapshotBegin(_ zab.LinkID, z zxid.Zxid, size int64) (SnapshotSink, error) {
	if h.begin == nil {
		return nil, errors.New("no space")
	}
	return h.begin(z, size)
}

// sink stores a snapshot in memory. Its gates, if set, block it.
type sink struct {
	mu       sync.Mutex
	got      bytes.Buffer
	gate     chan struct{} // one token per Write
	finished chan struct{}
	aborted  chan struct{}
}

func newSink() *sink { return &sink{finished: make(chan struct{}), aborted: make(chan struct{})} }

func (s *sink) Write(p []byte) (int, error) {
	if s.gate != nil {
		<-s.gate
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.got.Write(p)
}

func (s *sink) Finish() error { close(s.finished); return nil }
func (s *sink) Abort()        { close(s.aborted) }

func listenLoopback(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// newCertificates returns a certificate that all servers of a test can share.
func newCertificates(t *testing.T) *certificates.Manager {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "own"}}))
	certs, err := certificates.New(certificates.Options{
		Certificate: filepath.Join(dir, "own.pem"),
		Trusted:     filepath.Join(dir, certificates.AuthorityFile),
		ClientAuth:  tls.RequireAndVerifyClientCert,
		AnyHost:     true,
	})
	require.NoError(t, err)
	return certs
}

// server is a transport and the events that it reported.
type server struct {
	*Transport
	*inbox
	opt Options
}

// dialWithoutTimeout is for tests that dial only once. On loopback, an attempt takes long only if the machine is busy.
func dialWithoutTimeout(ctx context.Context, network, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(context.WithoutCancel(ctx), network, address)
}

// cluster returns the options of n servers that know each other, on loopback.
func cluster(t testing.TB, n int) []*server {
	t.Helper()
	all := make([]*server, n)
	var peers []addressing.Contact
	for i := range all {
		s, l := listenLoopback(t), listenLoopback(t)
		id := zxid.ServerID(i + 1)
		place := addressing.PeerAddresses{ElectionAddress: s.Addr().String(), LeaderAddress: l.Addr().String()}
		peers = append(peers, addressing.Contact{ID: id, Addresses: []addressing.PeerAddresses{place}})
		h := newInbox()
		all[i] = &server{inbox: h, opt: Options{Self: id, Incarnation: zab.Incarnation{byte(id)}, Boot: 1, TableHash: 9, TableText: "table",
			ServerListener: s, LeaderListener: l, Handler: h, silenceTimeout: time.Hour, Dial: dialWithoutTimeout}}
	}
	for _, s := range all {
		s.opt.Peers = peers
	}
	return all
}

func (s *server) start(t testing.TB) {
	t.Helper()
	transport, err := Start(s.opt)
	require.NoError(t, err)
	s.Transport = transport
	t.Cleanup(func() { _ = transport.Close() })
}

// linked starts two servers with a link between them. ab is a's id for that link, and ba is b's.
func linked(t testing.TB, change func(a, b *Options)) (a, b *server, ab, ba zab.LinkID) {
	t.Helper()
	s := cluster(t, 2)
	a, b = s[0], s[1]
	if change != nil {
		change(&a.opt, &b.opt)
	}
	a.start(t)
	b.start(t)
	a.Dial(2)
	return a, b, (<-a.ups).id, (<-b.ups).id
}

// raw connects to a server's leader_port as server from, and exchanges hellos.
func (s *server) raw(t testing.TB, from zxid.ServerID) *connection {
	t.Helper()
	c, err := (&net.Dialer{}).DialContext(context.Background(), "tcp", s.leader.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	conn := &connection{Conn: c, frames: newFrameReader(c, FrameBytesMax)}
	require.NoError(t, conn.writeHello(&Hello{Version: protocolVersion, Server: from, port: portLeader}))
	_, err = conn.readHello()
	require.NoError(t, err)
	return conn
}

// sendRaw writes a frame of messages of server from.
func (c *connection) sendRaw(t testing.TB, from zxid.ServerID, m ...zab.Message) {
	t.Helper()
	var p []byte
	for i := range m {
		p = AppendMessage(p, from, &m[i])
	}
	_, err := c.Write(appendFrame(nil, p))
	require.NoError(t, err)
}

// await waits until server id is connected to the server_port of s, or until it is not.
func (s *server) await(id zxid.ServerID, connected bool) {
	for s.IsConnected(id) != connected {
		runtime.Gosched()
	}
}

// AppendMessage appends the encoding of m, sent by server from, to dst.
func AppendMessage(dst []byte, from zxid.ServerID, m *zab.Message) []byte {
	e := newEncoder(dst)
	e.message(from, m)
	return e.b
}

// DecodeMessages decodes the payload of a frame.
func DecodeMessages(p []byte, from zxid.ServerID, fn func(*zab.Message) error) error {
	return newDecoder(p).forEachMessage(from, fn)
}

func (t *Transport) linkCount() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.links)
}
