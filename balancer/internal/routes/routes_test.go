package routes

import (
	"math/rand/v2"
	"slices"
	"testing"
)

const timeoutMs = 10_000

// simulation simulates the servers and clients around the choice.
type simulation struct {
	t           *testing.T
	random      *rand.Rand
	sessions    Sessions
	servers     []Server
	clients     [20]testClient
	nowMs       int64
	lastSession int64  // newest session
	joined      uint32 // servers that joined so far
}

type testClient struct {
	session        int64
	lastServer     uint32   // the server that last accepted the session
	open           []uint32 // the servers of its connections, oldest first
	disconnectedMs int64
}

// TestChoice starts, stops and drains servers and reconnects clients at random. A session must
// return to its last server while that server takes clients. A server that is drained or down
// must get no clients. Every client must get a server as long as one takes clients.
func TestChoice(t *testing.T) {
	for seed := range uint64(300) {
		w := &simulation{t: t, random: rand.New(rand.NewPCG(seed, 1))}
		for i := range 1 + w.random.IntN(5) {
			w.servers = append(w.servers, Server{ID: uint32(i), Serving: true})
		}
		for range 500 {
			w.nowMs += w.random.Int64N(200)
			w.randomEvent()
			if t.Failed() {
				t.Fatalf("seed %d", seed)
			}
		}
	}
}

func (w *simulation) randomEvent() {
	s := &w.servers[w.random.IntN(len(w.servers))]
	c := &w.clients[w.random.IntN(len(w.clients))]
	switch w.random.IntN(16) {
	case 0:
		s.Serving = false
		w.hangUp(s)
	case 1:
		s.Drained = true
		w.hangUp(s)
	case 2, 3:
		s.Serving = true
	case 4, 5:
		s.Drained = false
	case 6: // the server leaves the cluster, and another one joins
		w.hangUp(s)
		w.joined++
		*s = Server{ID: 5 + w.joined, Serving: true}
	case 7, 8, 9:
		if len(c.open) > 0 {
			w.close(c, 0)
		}
	default:
		w.connect(c)
	}
}

// hangUp ends the connections to a server.
func (w *simulation) hangUp(s *Server) {
	for i := range w.clients {
		c := &w.clients[i]
		for j, v := range slices.Backward(c.open) {
			if v == s.ID {
				w.close(c, j)
			}
		}
	}
}

func (w *simulation) close(c *testClient, i int) {
	if j := slices.IndexFunc(w.servers, func(s Server) bool { return s.ID == c.open[i] }); j >= 0 {
		w.servers[j].Connections--
	}
	c.open, c.disconnectedMs = slices.Delete(c.open, i, i+1), w.nowMs
	w.sessions.Closed(c.session, w.nowMs)
}

func (w *simulation) connect(c *testClient) {
	if len(c.open) == 0 && w.nowMs-c.disconnectedMs > timeoutMs {
		*c = testClient{} // its session has expired
	}
	chosen := w.choose(c)
	if chosen != nil && w.random.IntN(8) == 0 { // the server does not accept, so the session moves
		chosen.Serving = false
		next := w.choose(c)
		chosen.Serving = true
		chosen = next
	}
	if chosen == nil {
		return
	}
	if c.session == 0 {
		w.lastSession++
		c.session = w.lastSession
	}
	chosen.Connections++
	c.lastServer, c.open = chosen.ID, append(c.open, chosen.ID)
	w.sessions.Opened(c.session, chosen.ID, timeoutMs, w.nowMs)
}

// choose calls Choose and checks the result against the rules.
func (w *simulation) choose(c *testClient) *Server {
	var previous, leastLoaded, chosen *Server
	for i := range w.servers {
		s := &w.servers[i]
		if !s.Serving || s.Drained {
			continue
		}
		if c.session != 0 && s.ID == c.lastServer {
			previous = s
		}
		if leastLoaded == nil || s.Connections < leastLoaded.Connections {
			leastLoaded = s
		}
	}
	if i := w.sessions.Choose(c.session, w.servers); i >= 0 {
		chosen = &w.servers[i]
	}
	want := leastLoaded
	if previous != nil {
		want = previous
	}
	if chosen != want {
		w.t.Errorf("client %+v goes to %+v, want %+v of %+v", *c, chosen, want, w.servers)
	}
	return chosen
}

func TestExpiredSessionsAreForgotten(t *testing.T) {
	var s Sessions
	s.Opened(1, 1, timeoutMs, 0)
	s.Opened(2, 1, timeoutMs, 0)
	s.Opened(2, 1, timeoutMs, 0) // the new connection opens before the old one has ended
	s.Closed(1, 0)
	s.Closed(2, 0)
	s.Opened(3, 1, timeoutMs, timeoutMs+1)
	if s.Count() != 2 || s.byID[1] != nil {
		t.Errorf("got %v, want sessions 2 and 3", s.byID)
	}
}
