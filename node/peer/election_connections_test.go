package peer

import (
	"context"
	"net"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// socketPair returns the two ends of a connection on loopback.
func socketPair(t *testing.T) (near, far net.Conn) {
	t.Helper()
	listener := listenLoopback(t)
	near, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", listener.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { near.Close() })
	far, err = listener.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { far.Close() })
	return near, far
}

// expectRounds reads election messages, which must have the rounds from 1 to last.
func expectRounds(t *testing.T, c net.Conn, last uint64) {
	t.Helper()
	frames := newFrameReader(c, ElectionFrameBytesMax)
	for want := uint64(1); want <= last; {
		p, err := frames.next()
		require.NoError(t, err)
		err = decodeElection(p, func(m *election.Message) error {
			if m.Round != want {
				t.Fatalf("got round %d, want %d", m.Round, want)
			}
			want++
			return nil
		})
		require.NoError(t, err)
	}
}

func TestHeartbeatWakesNoSender(t *testing.T) {
	near, far := socketPair(t)
	s := newElectionSender(&Transport{ctx: context.Background()}, addressing.Contact{ID: 2})
	s.allowDirectWrites(socket.NewSender(near))
	s.send(&election.Message{Kind: election.Heartbeat, From: 1, Round: 1})
	if len(s.wake) > 0 {
		t.Fatal("the sender's goroutine was woken")
	}
	expectRounds(t, far, 1)

	s.send(&election.Message{Kind: election.Election, From: 1, Round: 2})
	s.send(&election.Message{Kind: election.Heartbeat, From: 1, Round: 3})
	if queued := s.takeQueued(nil); len(queued) != 2 {
		t.Errorf("%d messages are queued, want 2: a heartbeat must not overtake", len(queued))
	}
}

func TestHeartbeatsKeepTheirOrderWhenTheSocketIsFull(t *testing.T) {
	near, far := socketPair(t)
	s := newElectionSender(&Transport{ctx: t.Context()}, addressing.Contact{ID: 2})
	near.(*net.TCPConn).SetWriteBuffer(64 << 10)
	s.allowDirectWrites(socket.NewSender(near))
	var heard []zxid.ServerID
	for id := range zxid.ServerID(heardMax) { // so many that the socket takes only a part of the last heartbeat
		heard = append(heard, 100_000+id)
	}
	var round uint64
	for len(s.queue) == 0 {
		round++
		s.send(&election.Message{Kind: election.Heartbeat, From: 1, Round: round, Heard: heard})
	}

	var wg sync.WaitGroup
	defer wg.Wait()
	defer s.cancel()
	wg.Go(func() { s.sendUntilDisconnected(&connection{Conn: near}) })
	expectRounds(t, far, round)
}
