package peer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestLinkKeepsOrderBothWays(t *testing.T) {
	a, b, ab, ba := linked(t, nil)
	const n = 5000
	for i := range n {
		m := []zab.Message{{Kind: zab.Acknowledge, Zxid: zxid.Zxid(i)}}
		a.Send(ab, m)
		m[0] = zab.Message{Kind: zab.Proposal, Commit: zxid.Zxid(i), Runs: [][]byte{bytes.Repeat([]byte{byte(i)}, i%20_000)}}
		b.Send(ba, m)
		m[0] = zab.Message{} // the caller may reuse the slice
	}
	for i := range n {
		if got := <-b.messages; got.Kind != zab.Acknowledge || got.Zxid != zxid.Zxid(i) {
			t.Fatalf("at b: got %v %v, want acknowledge %d", got.Kind, got.Zxid, i)
		}
		got := <-a.messages
		want := bytes.Repeat([]byte{byte(i)}, i%20_000)
		if got.Commit != zxid.Zxid(i) || !bytes.Equal(bytes.Join(got.Runs, nil), want) {
			t.Fatalf("at a: got commit %v, %d bytes, want %d, %d", got.Commit, recordBytes(&got), i, len(want))
		}
	}
	if n := a.linkCount(); n != 1 {
		t.Errorf("got %d links, want 1", n)
	}
}

func TestLinkUpNamesThePeer(t *testing.T) {
	s := cluster(t, 2)
	s[0].start(t)
	s[1].start(t)
	s[0].Dial(2)
	if got := <-s[0].ups; got.peer != 2 || got.inc != (zab.Incarnation{2}) || got.id == 0 {
		t.Errorf("dialler: got %+v", got)
	}
	if got := <-s[1].ups; got.peer != 1 || got.inc != (zab.Incarnation{1}) || got.id == 0 {
		t.Errorf("acceptor: got %+v", got)
	}
	if h := <-s[1].hellos; h.Refused != nil || h.TableText != "table" || h.TableHash != 9 || h.Boot != 1 {
		t.Errorf("hello: got %+v", h)
	}
}

// longCloseTimeout gives the first server's closed links the time to send their queues, even on a busy machine.
func longCloseTimeout(a, _ *Options) { a.closeTimeout = time.Minute }

// TestCloseLinkWritesWhatIsQueued: the goodbye arrives, and both sides get LinkDown once.
func TestCloseLinkWritesWhatIsQueued(t *testing.T) {
	a, b, ab, ba := linked(t, longCloseTimeout)
	a.Send(ab, []zab.Message{{Kind: zab.Proposal, Runs: [][]byte{make([]byte, 100_000)}}, {Kind: zab.Goodbye}})
	a.CloseLink(ab)
	a.CloseLink(ab)
	a.Send(ab, []zab.Message{{Kind: zab.AskInfo}})
	if got := <-b.messages; got.Kind != zab.Proposal {
		t.Errorf("got %v, want the proposal", got.Kind)
	}
	if got := <-b.messages; got.Kind != zab.Goodbye {
		t.Errorf("got %v, want goodbye", got.Kind)
	}
	if got := <-a.downs; got.id != ab || !errors.Is(got.why, ErrLinkEnded) {
		t.Errorf("at a: got %+v, want ErrLinkEnded", got)
	}
	if got := <-b.downs; got.id != ba || got.why != io.EOF {
		t.Errorf("at b: got %+v, want EOF", got)
	}
	if err := a.Close(); err != nil || len(a.downs) > 0 || a.linkCount() != 0 {
		t.Errorf("Close: %v, %d more downs, %d links", err, len(a.downs), a.linkCount())
	}
}

// TestCloseLinkDoesNotWaitForAStuckPeer: the other end does not read.
func TestCloseLinkDoesNotWaitForAStuckPeer(t *testing.T) {
	s := cluster(t, 2)
	s[0].start(t)
	s[0].raw(t, 2)
	id := (<-s[0].ups).id
	for range 40 {
		s[0].Send(id, []zab.Message{{Kind: zab.Proposal, Runs: [][]byte{make([]byte, 1<<20)}}})
	}
	s[0].CloseLink(id)
	if got := <-s[0].downs; !errors.Is(got.why, ErrLinkEnded) {
		t.Errorf("got %v, want ErrLinkEnded", got.why)
	}
}

func TestSlowReaderIsCutOff(t *testing.T) {
	s := cluster(t, 2)
	s[0].start(t)
	s[0].raw(t, 2)
	id := (<-s[0].ups).id
	run := [][]byte{make([]byte, 1<<20)}
	for range 200 {
		s[0].Send(id, []zab.Message{{Kind: zab.Proposal, Runs: run}})
	}
	if got := <-s[0].downs; !errors.Is(got.why, ErrQueueFull) || s[0].Counters.LinksOverflowed.Load() != 1 {
		t.Errorf("got %v, %d overflows, want ErrQueueFull, 1", got.why, s[0].Counters.LinksOverflowed.Load())
	}
}

func TestOversizeMessageEndsTheLink(t *testing.T) {
	a, _, ab, _ := linked(t, nil)
	a.Send(ab, []zab.Message{{Kind: zab.PassThrough, Payload: make([]byte, FrameBytesMax)}})
	if got := <-a.downs; !errors.Is(got.why, ErrTooLong) {
		t.Errorf("got %v, want ErrTooLong", got.why)
	}
}

func TestLongestRecordArrives(t *testing.T) {
	a, b, ab, _ := linked(t, nil)
	run := bytes.Repeat([]byte("0123456789abcdef"), 1<<20)
	a.Send(ab, []zab.Message{{Kind: zab.Proposal, Runs: [][]byte{run}}})
	if got := <-b.messages; !bytes.Equal(got.Runs[0], run) {
		t.Errorf("got %d bytes, want %d", len(got.Runs[0]), len(run))
	}
}

func TestBadFramesEndTheLink(t *testing.T) {
	good := AppendMessage(nil, 2, &zab.Message{Kind: zab.AskInfo})
	corrupt := appendFrame(nil, good)
	corrupt[len(corrupt)-1] ^= 1
	foreign := appendFrame(nil, AppendMessage(nil, 3, &zab.Message{Kind: zab.AskInfo}))
	tests := []struct {
		name  string
		bytes []byte
		want  error
	}{
		{"corrupt", corrupt, ErrChecksum},
		{"oversize", []byte{0x7f, 0xff, 0xff, 0xff, 0, 0, 0, 0}, ErrTooLong},
		{"empty", make([]byte, 8), ErrTooLong},
		{"malformed", appendFrame(nil, []byte{0xc1}), ErrMalformed},
		{"of another server", foreign, ErrMalformed},
		{"chunk without snapshot", appendFrame(nil, AppendMessage(nil, 2, &zab.Message{Kind: snapshotChunk, Payload: []byte("x")})), ErrProtocol},
		{"acknowledgement without snapshot", appendFrame(nil, AppendMessage(nil, 2, &zab.Message{Kind: snapshotAcknowledge})), ErrProtocol},
	}
	for _, test := range tests {
		s := cluster(t, 2)
		s[0].start(t)
		c := s[0].raw(t, 2)
		c.sendRaw(t, 2, zab.Message{Kind: zab.AskInfo})
		if got := <-s[0].messages; got.Kind != zab.AskInfo {
			t.Errorf("%s: got %v first", test.name, got.Kind)
		}
		_, err := c.Write(test.bytes)
		require.NoError(t, err)
		if got := <-s[0].downs; !errors.Is(got.why, test.want) {
			t.Errorf("%s: got %v, want %v", test.name, got.why, test.want)
		}
		if got := s[0].Counters.FramesBad.Load(); got != 1 {
			t.Errorf("%s: got %d bad frames, want 1", test.name, got)
		}
	}
}

func TestUnreadableMessagesAreLoggedAtALimitedRate(t *testing.T) {
	var log bytes.Buffer
	s := cluster(t, 2)[0]
	s.opt.Log = zerolog.New(zerolog.SyncWriter(&log)).Level(zerolog.WarnLevel)
	s.start(t)
	pongWithoutTime := []byte{0x97, byte(zab.Pong), 0xc0, 0, 0, 2, 1, 1}
	for range 3 * unreadableLinesMax {
		_, err := s.raw(t, 2).Write(appendFrame(nil, pongWithoutTime))
		require.NoError(t, err)
		require.ErrorIs(t, (<-s.downs).why, ErrMalformed)
	}
	require.NoError(t, s.Close())
	require.Equal(t, unreadableLinesMax, strings.Count(log.String(), "is unreadable"))
	require.Contains(t, log.String(), "pong of 7 elements, want 8")
}

// TestNewestLinkOfAPeerCounts: the older link is probably broken.
func TestNewestLinkOfAPeerCounts(t *testing.T) {
	s := cluster(t, 2)
	s[0].start(t)
	s[0].raw(t, 2)
	first := (<-s[0].ups).id
	s[0].raw(t, 2)
	second := (<-s[0].ups).id
	if got := <-s[0].downs; got.id != first || second == first || !errors.Is(got.why, ErrReplaced) {
		t.Errorf("got %+v, want link %d replaced", got, first)
	}
}

// TestSecondServerCannotTakeLink: only a server with the same data directory may replace an existing link,
// unless CheckHello allows it. Once, a server that was started twice disconnected the right one ten times a
// second.
func TestSecondServerCannotTakeLink(t *testing.T) {
	s := cluster(t, 3)
	right, second := zab.Incarnation{2}, zab.Incarnation{66}
	var mayReplace atomic.Bool
	s[0].opt.CheckHello = func(h *Hello) (bool, error) { return mayReplace.Load(), nil }
	s[2].opt.Self, s[2].opt.Incarnation = 2, second
	for _, x := range s {
		x.start(t)
	}
	s[1].Dial(1)
	first := <-s[0].ups
	<-s[1].ups
	if first.inc != right {
		t.Fatalf("the first link is of %v", first.inc)
	}
	s[2].Dial(1)
	<-s[2].ups
	select {
	case <-s[2].downs:
	case got := <-s[0].downs:
		t.Fatalf("the right server's link ended: %v", got.why)
	case got := <-s[0].ups:
		t.Fatalf("got a link of %v", got.inc)
	}
	mayReplace.Store(true)
	s[2].Dial(1)
	if got := <-s[0].downs; got.id != first.id || !errors.Is(got.why, ErrReplaced) {
		t.Errorf("got %+v, want the first link replaced", got)
	}
}

// TestHelloNamesPresentServer: a second server may connect to the port on which the right one is not
// connected at the moment.
func TestHelloNamesPresentServer(t *testing.T) {
	s := cluster(t, 3)
	seen := make(chan zab.Incarnation, 100)
	s[0].opt.CheckHello = func(h *Hello) (bool, error) {
		if h.Incarnation == (zab.Incarnation{66}) && h.port == portLeader {
			seen <- h.Present
		}
		return false, nil
	}
	s[0].start(t)
	s[1].start(t)
	s[0].await(2, true)
	s[2].opt.Self, s[2].opt.Incarnation = 2, zab.Incarnation{66}
	s[2].start(t)
	s[2].Dial(1)
	if got := <-seen; got != (zab.Incarnation{2}) {
		t.Errorf("present is %v, want the server that is connected", got)
	}
}

func TestDialFails(t *testing.T) {
	s := cluster(t, 2)
	_ = s[1].opt.LeaderListener.Close()
	s[0].start(t)
	s[0].Dial(2)
	if refused := <-s[0].failed; !refused {
		t.Errorf("closed port: got refused %v, want true", refused)
	}
	s[0].Dial(77)
	if refused := <-s[0].failed; refused {
		t.Errorf("unknown server: got refused %v, want false", refused)
	}
}

// TestHellosRefused: the accepting side reports the reason, the dialling side learns it, and there is no
// link.
func TestHellosRefused(t *testing.T) {
	tests := []struct {
		name   string
		change func(a, b *Options)
		want   string
	}{
		{"refused by Greet", func(_, b *Options) { b.CheckHello = func(*Hello) (bool, error) { return false, errors.New("no") } }, ": no"},
		{"unknown number", func(a, b *Options) { b.Peers = nil }, "not in the node table"},
		{"swapped ports", func(a, b *Options) { a.Peers[1].Addresses[0].LeaderAddress = a.Peers[1].Addresses[0].ElectionAddress }, "a connection for leader_port"},
	}
	for _, test := range tests {
		s := cluster(t, 2)
		test.change(&s[0].opt, &s[1].opt)
		s[0].opt.ServerListener = nil
		s[1].start(t)
		s[0].start(t)
		s[0].Dial(2)
		if refused := <-s[0].failed; refused {
			t.Errorf("%s: got refused %v, want false", test.name, refused)
		}
		for _, x := range s {
			late := time.After(10 * time.Second)
			var refused error
			for refused == nil || !strings.Contains(refused.Error(), test.want) {
				select {
				case h := <-x.hellos:
					refused = h.Refused
				case <-late:
					t.Fatalf("%s: server %d has not refused a hello with %q; the last error was %v", test.name, x.opt.Self, test.want, refused)
				}
			}
			if !errors.Is(refused, ErrHello) || x.Counters.HellosRefused.Load() == 0 {
				t.Errorf("%s: server %d: got %v", test.name, x.opt.Self, refused)
			}
		}
	}
}

// TestUnknownClusterIsAccepted: a server that belongs to no cluster yet may join.
func TestUnknownClusterIsAccepted(t *testing.T) {
	linked(t, func(a, _ *Options) { a.Cluster = func() [16]byte { return [16]byte{1} } })
}

func TestConnectionsWithoutAHelloAreClosed(t *testing.T) {
	s := cluster(t, 2)
	s[0].start(t)
	for _, hello := range []string{"GET / HTTP/1.1\r\n\r\n", string(appendFrame(nil, []byte{0x92, 1, 1})), "\x00\x00\x00\x01"} {
		c, err := net.Dial("tcp", s[0].server.Addr().String())
		require.NoError(t, err)
		_, err = io.WriteString(c, hello)
		require.NoError(t, err)
		_ = c.(*net.TCPConn).CloseWrite()
		if n, _ := io.Copy(io.Discard, c); n != 0 {
			t.Errorf("%q: got an answer of %d bytes", hello, n)
		}
		_ = c.Close()
	}
}

// TestSilentConnectionsDelayNoServer: silent connections do not accumulate. They are closed to make space for
// others, and other servers can still connect.
func TestSilentConnectionsDelayNoServer(t *testing.T) {
	s := cluster(t, 2)
	s[0].start(t)
	var silent []net.Conn
	for range handshakesMax + 10 {
		c, err := net.Dial("tcp", s[0].leader.Addr().String())
		require.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
		silent = append(silent, c)
	}
	s[1].start(t)
	s[1].Dial(1)
	if got := <-s[0].ups; got.peer != 2 {
		t.Errorf("got a link of %d, want 2", got.peer)
	}
	for _, c := range silent[:10] { // the oldest were closed to make space
		if n, err := c.Read(make([]byte, 1)); n != 0 || err == nil {
			t.Errorf("got %d, %v, want it closed", n, err)
		}
	}
}

// A silent connection must not push out another server's handshake.
func TestMostCommonAddressLosesConnection(t *testing.T) {
	h := handshakes{}
	from := func(host string) *silentConn { return &silentConn{from: host + ":5"} }
	other := from("10.0.0.2")
	h.addEvictingIfFull(from("10.0.0.3"))
	h.addEvictingIfFull(other)
	silentConns := make([]*silentConn, 2*handshakesMax)
	for i := range silentConns {
		silentConns[i] = from("10.0.0.1")
		h.addEvictingIfFull(silentConns[i])
	}
	if other.closed || !silentConns[0].closed || silentConns[len(silentConns)-1].closed || len(h.open) != handshakesMax {
		t.Errorf("closed: the other server's %v, the first silent one %v, the last one %v; %d are open", other.closed, silentConns[0].closed, silentConns[len(silentConns)-1].closed, len(h.open))
	}
	if h.remove(other); len(h.open) != handshakesMax-1 {
		t.Errorf("%d are open after one has ended", len(h.open))
	}
}

type silentConn struct {
	net.Conn
	from   string
	closed bool
}

func (c *silentConn) Close() error         { c.closed = true; return nil }
func (c *silentConn) RemoteAddr() net.Addr { return c }
func (c *silentConn) Network() string      { return "tcp" }
func (c *silentConn) String() string       { return c.from }

func TestElectionMessagesArrive(t *testing.T) {
	s := cluster(t, 3)
	for _, x := range s {
		x.start(t)
	}
	for i := range 20 {
		s[0].SendElection(2, &election.Message{Kind: election.Election, From: 1, Round: uint64(i), Heard: []zxid.ServerID{2, 3}})
		s[2].SendElection(2, &election.Message{Kind: election.HigherID, From: 3, Round: uint64(i)})
	}
	next := map[zxid.ServerID]uint64{}
	for range 40 {
		m := <-s[1].election
		if m.Round != next[m.From] {
			t.Fatalf("from %d: got round %d, want %d", m.From, m.Round, next[m.From])
		}
		next[m.From]++
	}
	s[0].SendElection(9, &election.Message{Kind: election.Heartbeat, From: 1})
}

// TestElectionReconnectsAfterRestart: a refused connection reveals the crash, and the restarted server gets
// messages again.
func TestElectionReconnectsAfterRestart(t *testing.T) {
	s := cluster(t, 2)
	s[0].start(t)
	s[1].start(t)
	s[0].SendElection(2, &election.Message{Kind: election.Election, From: 1, Round: 1})
	<-s[1].election
	address := s[1].server.Addr().String()
	require.NoError(t, s[1].Close())
	if got := <-s[0].refused; got != 2 {
		t.Errorf("refused: got %d, want 2", got)
	}
	l, err := net.Listen("tcp", address)
	require.NoError(t, err)
	s[1].opt.ServerListener, s[1].opt.LeaderListener = l, listenLoopback(t)
	s[1].start(t)
	for round := uint64(2); len(s[1].election) == 0; round++ { // what is sent too early is lost
		s[0].SendElection(2, &election.Message{Kind: election.Election, From: 1, Round: round})
	}
}

// TestElectionQueueDropsHeartbeatsFirst: when the queue is full, the other messages are kept.
func TestElectionQueueDropsHeartbeatsFirst(t *testing.T) {
	s := newElectionSender(&Transport{ctx: context.Background()}, addressing.Contact{ID: 2})
	s.enqueueDroppingOldest(&election.Message{Kind: election.Election, Round: 1})
	for i := range electionQueueMax + 10 {
		s.enqueueDroppingOldest(&election.Message{Kind: election.Heartbeat, Round: uint64(i)})
	}
	got := s.takeQueued(nil)
	if len(got) != electionQueueMax || got[0].Kind != election.Election || got[1].Round != 11 || s.t.Counters.ElectionDropped.Load() != 11 {
		t.Errorf("got %d messages, first %v, second of round %d, %d dropped", len(got), got[0].Kind, got[1].Round, s.t.Counters.ElectionDropped.Load())
	}
}

func TestElectionMessageOfAnotherServer(t *testing.T) {
	s := cluster(t, 3)
	_ = s[1].opt.ServerListener.Close() // so that s[0] gets hellos only from connections to it
	s[1].opt.ServerListener = nil
	s[0].start(t)
	s[1].start(t)
	<-s[0].hellos
	s[1].SendElection(1, &election.Message{Kind: election.Election, From: 3})
	<-s[0].hellos // the connection was closed and opened again
	s[1].SendElection(1, &election.Message{Kind: election.Election, From: 2})
	if got := <-s[0].election; got.From != 2 || s[0].Counters.FramesBad.Load() != 1 {
		t.Errorf("got a message from %d, %d bad frames, want 2, 1", got.From, s[0].Counters.FramesBad.Load())
	}
}

// TestSilentPeerIsDisconnected: a machine that lost power closes no connection, but its connection must not
// block its number forever.
func TestSilentPeerIsDisconnected(t *testing.T) {
	s := cluster(t, 2)
	s[0].opt.silenceTimeout = 20 * time.Millisecond
	s[0].start(t)
	s[1].start(t)
	s[0].await(2, true)
	s[0].await(2, false)
}

// Messages sent before a link is closed still arrive, because a follower must learn the reason.
func TestGoodbyeArrivesBeforeLinkEnds(t *testing.T) {
	a, b, ab, _ := linked(t, longCloseTimeout)
	for range 100 {
		a.Send(ab, []zab.Message{{Kind: zab.PassThrough, Payload: make([]byte, 10_000)}})
	}
	a.Send(ab, []zab.Message{{Kind: zab.Goodbye}})
	a.CloseLink(ab)
	<-b.downs
	close(b.messages)
	var last zab.Message
	n := 0
	for last = range b.messages {
		n++
	}
	if n != 101 || last.Kind != zab.Goodbye {
		t.Errorf("got %d messages, the last of kind %v; want 101 and a goodbye", n, last.Kind)
	}
}

// TestOneDialAtATime: the event loop repeats Dial while a connection is being opened.
func TestOneDialAtATime(t *testing.T) {
	s := cluster(t, 2)
	finishDial, dials := make(chan struct{}), make(chan string, 10)
	s[0].opt.Dial = func(_ context.Context, _, address string) (net.Conn, error) {
		if address == s[0].opt.Peers[1].Addresses[0].LeaderAddress {
			dials <- address
			<-finishDial
		}
		return nil, errors.New("no network")
	}
	s[0].start(t)
	for range 5 {
		s[0].Dial(2)
	}
	<-dials
	close(finishDial)
	<-s[0].failed
	if err := s[0].Close(); err != nil || len(dials) != 0 {
		t.Errorf("%d more dials, %v", len(dials), err)
	}
}

func TestStartReportsPortInUse(t *testing.T) {
	l := listenLoopback(t)
	_, err := Start(Options{Self: 1, ServerListen: "127.0.0.1:0", LeaderListen: l.Addr().String(), Handler: newInbox()})
	if err == nil || !strings.Contains(err.Error(), "leader_port "+l.Addr().String()) {
		t.Errorf("got %v, want the port and address", err)
	}
}

func TestCloseTwiceAndUse(t *testing.T) {
	a, b, ab, _ := linked(t, nil)
	for range 2 {
		if err := a.Close(); err != nil {
			t.Errorf("Close: %v", err)
		}
	}
	if got := <-a.downs; !errors.Is(got.why, ErrClosed) {
		t.Errorf("got %v, want ErrClosed", got.why)
	}
	<-b.downs
	a.Send(ab, []zab.Message{{Kind: zab.AskInfo}})
	a.Dial(2)
	a.SendElection(2, &election.Message{Kind: election.Heartbeat})
	a.CloseLink(ab)
	var got error
	a.SendSnapshot(ab, 1, strings.NewReader("x"), 1, func(err error) { got = err })
	if !errors.Is(got, ErrClosed) {
		t.Errorf("SendSnapshot: got %v, want ErrClosed", got)
	}
}
