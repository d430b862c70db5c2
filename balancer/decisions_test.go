package balancer

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/wire"
)

// newIdleBalancer returns a balancer without goroutines: it only does what the test calls.
func newIdleBalancer(servers ...Server) *Balancer {
	b := &Balancer{ctx: context.Background(), log: zerolog.Nop(), changed: make(chan struct{}), started: time.Now()}
	b.random = rand.New(rand.NewPCG(1, 1))
	for _, s := range servers {
		b.backends = append(b.backends, b.newBackend(s))
	}
	return b
}

// addConnection adds a connection to a server, and returns the client's end.
func addConnection(t *testing.T, s *backend) (*relay, net.Conn) {
	t.Helper()
	routerClientEnd, client := net.Pipe()
	server, serverEnd := net.Pipe()
	t.Cleanup(func() { _, _ = client.Close(), serverEnd.Close() })
	r := &relay{client: routerClientEnd, server: server}
	s.conns[r] = struct{}{}
	return r, client
}

func isClosed(c net.Conn) bool {
	_ = c.SetReadDeadline(time.Now().Add(-time.Second))
	_, err := c.Read(make([]byte, 1))
	return errors.Is(err, io.EOF)
}

// TestServerGoesDown: a single unanswered probe may be a short pause, but a refused one is
// certain. No probe ends a connection.
func TestServerGoesDown(t *testing.T) {
	for _, c := range []struct {
		name   string
		err    error
		probes int
	}{
		{"timeout", errTimeout, 2},
		{"no answer", errNoReply, 2},
		{"refused", syscall.ECONNREFUSED, 1},
		{"without a leader", errNotServing, 1},
		{"wrong number", errWrongNumber, 1},
	} {
		b := newIdleBalancer(Server{ID: 1})
		s := b.backends[0]
		b.update(s, health{role: "follower"})
		_, client := addConnection(t, s)
		for i := 1; i <= c.probes; i++ {
			if !s.healthy || isClosed(client) {
				t.Errorf("%s: down before probe %d", c.name, i)
			}
			b.update(s, health{err: c.err})
		}
		if s.healthy || isClosed(client) {
			t.Errorf("%s: not down after %d probes", c.name, c.probes)
		}
	}
	if h := parseServer("Mode: read-only\n"); h.role != "" {
		t.Error("a read-only server counts as healthy")
	}
}

// TestMarkedConnections: only ZooKeeper gets no mark, because it would take it for the length of a
// request. A server that does not tell its version gets the mark, unless it hangs up on the word self.
func TestMarkedConnections(t *testing.T) {
	refused := "srvr is not executed because it is not in the whitelist.\n"
	zabkeeper := "Zookeeper version: 3.9.4-zabkeeper-1.0, built on 2026-12-01 10:00 UTC\nMode: follower\n"
	zooKeeper := "Zookeeper version: 3.9.4-7246445ec, built on 2025-08-19 19:53 UTC\nMode: follower\n"
	for _, c := range []struct {
		srvr, self string
		marked     bool
	}{
		{zabkeeper, `{"number":1}`, true}, {zooKeeper, "", false},
		{zabkeeper, "", true}, // it is at its connection limit
		{refused, `{"number":1}`, true}, {refused, refused, true}, {refused, "", false},
	} {
		server := clienttest.New()
		address, stop, err := server.Listen()
		require.NoError(t, err)
		defer stop()
		for word, answer := range map[string]string{"srvr": c.srvr, "self": c.self, "isro": "rw", "conf": "serverId=1"} {
			server.Word(word, answer)
		}
		b := newIdleBalancer(Server{ID: 1, Address: address})
		b.o.ProbeTimeout = time.Minute
		for range 2 { // the second probe asks less
			h := b.probe(b.backends[0])
			if b.update(b.backends[0], h); h.err != nil || b.backends[0].isZooKeeper == c.marked {
				t.Errorf("%q, %q: marked %v, %v, want %v", c.srvr, c.self, !c.marked, h.err, c.marked)
			}
		}
		r, _ := b.connect(nil, hello{}, map[*backend]bool{})
		if r == nil {
			t.Fatalf("%q, %q: no connection", c.srvr, c.self)
		}
		if _ = r.server.Close(); r.marked != c.marked {
			t.Errorf("%q, %q: a client's connection is marked: %v", c.srvr, c.self, r.marked)
		}
	}
}

// TestOldConfigurationIsIgnored: a server that was down may report one.
func TestOldConfigurationIsIgnored(t *testing.T) {
	b := newIdleBalancer(Server{ID: 1}, Server{ID: 2})
	b.o.Follow, b.version = true, 7
	for _, version := range []uint64{6, 7} {
		b.follow(&health{version: version, members: []Server{{ID: 1}}})
	}
	if len(b.backends) != 2 {
		t.Errorf("got %d servers, want 2", len(b.backends))
	}
}

// TestDrainClosesIdleConnectionsFirst: a busy connection may be in the middle of an answer.
func TestDrainClosesIdleConnectionsFirst(t *testing.T) {
	b := newIdleBalancer(Server{ID: 1})
	busy, busyClient := addConnection(t, b.backends[0])
	_, quietClient := addConnection(t, b.backends[0])
	busy.lastActive.Store(time.Now().Add(time.Hour).UnixNano())
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := b.Drain(ended, 1); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if isClosed(busyClient) || !isClosed(quietClient) {
		t.Errorf("closed: busy %v, quiet %v; want only the quiet one closed", isClosed(busyClient),
			isClosed(quietClient))
	}
}

func TestDrainWaitsForAMoveToGetItsSession(t *testing.T) {
	b := newIdleBalancer(Server{ID: 1})
	moving, _ := addConnection(t, b.backends[0])
	moving.movable = true
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, b.Drain(ended, 1), context.Canceled)
	require.NoError(t, moving.server.SetDeadline(time.Time{}), "the connection to the server is closed")
}

func TestOrderOfServersForAMove(t *testing.T) {
	b := newIdleBalancer(Server{ID: 1}, Server{ID: 2}, Server{ID: 3}, Server{ID: 4}, Server{ID: 5}, Server{ID: 6}, Server{ID: 7})
	for _, s := range b.backends {
		s.healthy, s.keepsResults = true, true
	}
	lost := b.backends[0]
	b.markDown(b.backends[1], errNotServing)
	b.markDown(b.backends[2], errTimeout)
	b.backends[3].keepsResults = false
	addConnection(t, b.backends[4])
	addConnection(t, b.backends[6])
	b.update(b.backends[6], health{err: errTimeout})

	var order []uint32
	tried := map[*backend]bool{}
	for s := b.chooseForMove(lost, nil, tried, nil); s != nil; s = b.chooseForMove(lost, nil, tried, nil) {
		tried[s] = true
		order = append(order, s.id)
	}
	require.Equal(t, []uint32{6, 5, 2, 7, 1}, order)
}

// TestTheNewerLeaderCounts: an old leader that was partitioned may not know yet that it was replaced.
func TestTheNewerLeaderCounts(t *testing.T) {
	b := newIdleBalancer(Server{ID: 1}, Server{ID: 2}, Server{ID: 3})
	for i, zxid := range []int64{5, 9, 7} {
		b.update(b.backends[i], health{role: "leader", zxid: zxid})
	}
	if st := b.Status(); st.Leader != 2 {
		t.Errorf("server %d leads, want 2", st.Leader)
	}
}

// TestSimultaneousClientsAreSpread: connections count while they are still being opened.
func TestSimultaneousClientsAreSpread(t *testing.T) {
	b := newIdleBalancer(Server{ID: 1}, Server{ID: 2})
	for _, s := range b.backends {
		s.healthy = true
	}
	if one, two := b.choose(wire.ConnectRequest{}, nil), b.choose(wire.ConnectRequest{}, nil); one == two {
		t.Errorf("both clients go to server %d", one.id)
	}
}

func TestCommandsAlsoReachBusyServers(t *testing.T) {
	b := newIdleBalancer(Server{ID: 1}, Server{ID: 2})
	for _, s := range b.backends {
		s.healthy = true
	}
	busy := b.backends[0]
	busy.dialing = 1000
	for range 100 {
		if b.choose(wire.ConnectRequest{Operator: true}, nil) == busy {
			return
		}
	}
	t.Error("all commands go to the idle server")
}
