package clients

import (
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/node/latency"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Info is what operators see about a connection.
type Info struct {
	Remote         string // address and port
	Session        uint64 // 0 before there is one
	TimeoutMs      int32
	OpenedMs       int64 // since the Unix epoch
	Queued         int   // unanswered requests
	Received, Sent uint64
	WithTLS        bool
	Certified      bool // the client sent a certificate
	LastOp         wire.OpCode
	LastXid        int32
	LastZxid       zxid.Zxid
	LastResponse   time.Duration // of the server's clock
	LastLatency    time.Duration
	Latency        latency.Sum
}

// ID returns the number of c in those of its requests.
func (c *Conn) ID() uint64 { return c.id }

// Info returns what operators see about c.
func (c *Conn) Info() Info {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.stats
	return Info{Remote: c.remote, Session: c.session.Load(), TimeoutMs: c.timeoutMs, OpenedMs: c.opened,
		Queued: c.queue.len(), Received: s.traffic.Received, Sent: s.traffic.Sent, WithTLS: c.from.TLS != nil,
		Certified: c.from.TLS != nil && len(c.from.TLS.PeerCertificates) > 0, LastOp: s.lastOp, LastXid: s.lastXid,
		LastZxid: s.lastZxid, LastResponse: time.Duration(s.lastResponse), LastLatency: s.lastLatency, Latency: s.latency}
}

// Connections returns the connections in order of creation.
func (s *Service) Connections() []*Conn { return s.directory.all() }

// Count returns the number of connections.
func (s *Service) Count() int { return s.directory.count() }

// SessionOf returns the session of the connection with this number, or 0.
func (s *Service) SessionOf(id tree.WatcherID) uint64 {
	if c := s.directory.find(uint64(id)); c != nil {
		return c.session.Load()
	}
	return 0
}

// Traffic counts requests, replies and events.
type Traffic struct {
	Received, Sent           uint64
	BytesReceived, BytesSent uint64
	// The lengths of replies in bytes; 0 before the first one.
	LastAnswer, LeastAnswer, LongestAnswer int
	lastAt                                 int64 // monotonic, ns
}

// answered counts a reply of this many bytes.
func (t *Traffic) answered(bytes int, at int64) {
	t.Sent++
	t.BytesSent += uint64(bytes)
	if t.LeastAnswer == 0 || bytes < t.LeastAnswer {
		t.LeastAnswer = bytes
	}
	t.LongestAnswer = max(t.LongestAnswer, bytes)
	t.LastAnswer, t.lastAt = bytes, at
}

func (t *Traffic) add(o *Traffic) {
	t.Received += o.Received
	t.Sent += o.Sent
	t.BytesReceived += o.BytesReceived
	t.BytesSent += o.BytesSent
	if t.LeastAnswer == 0 || o.LeastAnswer > 0 && o.LeastAnswer < t.LeastAnswer {
		t.LeastAnswer = o.LeastAnswer
	}
	t.LongestAnswer = max(t.LongestAnswer, o.LongestAnswer)
	if o.lastAt > t.lastAt {
		t.LastAnswer, t.lastAt = o.LastAnswer, o.lastAt
	}
}

// packets counts the traffic of closed connections. Its lock is taken before those of the directory and of
// connections, so that a connection that is just closing is counted exactly once.
type packets struct {
	sync.Mutex
	traffic Traffic
}

// take adds c's counters to those of closed connections and resets c's. The lock is held.
func (p *packets) take(c *Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p.traffic.add(&c.stats.traffic)
	c.stats = stats{}
}

// Traffic returns the traffic since the start or the last ResetTraffic, and the number of unanswered
// requests.
func (s *Service) Traffic() (t Traffic, outstanding int) {
	s.packets.Lock()
	defer s.packets.Unlock()
	t = s.packets.traffic
	for _, c := range s.directory.all() {
		c.mu.Lock()
		t.add(&c.stats.traffic)
		outstanding += c.queue.len()
		c.mu.Unlock()
	}
	return t, outstanding
}

// ResetTraffic resets the server's counters, but not those of single connections.
func (s *Service) ResetTraffic() {
	s.packets.Lock()
	defer s.packets.Unlock()
	s.packets.traffic = Traffic{}
	for _, c := range s.directory.all() {
		c.mu.Lock()
		t := &c.stats.traffic
		// This wraps around, until the connection's own counters are added.
		s.packets.traffic.Received -= t.Received
		s.packets.traffic.Sent -= t.Sent
		s.packets.traffic.BytesReceived -= t.BytesReceived
		s.packets.traffic.BytesSent -= t.BytesSent
		t.LastAnswer, t.LeastAnswer, t.LongestAnswer = 0, 0, 0
		c.mu.Unlock()
	}
}

// ResetConnections resets the counters of all connections.
func (s *Service) ResetConnections() {
	s.packets.Lock()
	defer s.packets.Unlock()
	for _, c := range s.directory.all() {
		s.packets.take(c)
	}
}

// Latency returns the combined latencies of reads and writes.
func (s *Service) Latency() latency.Sum {
	l := s.Counters.Reads.Get().Sum
	l.Merge(s.Counters.Writes.Get().Sum)
	return l
}

// LocalSessions returns the sessions known only to this server, in order.
func (s *Service) LocalSessions() []tree.Session { return s.locals.list() }

// LocalSessionCount returns the number of sessions known only to this server.
func (s *Service) LocalSessionCount() int { return s.locals.count() }

// TokenDeficit returns the state of the limit on new connections.
func (s *Service) TokenDeficit() TokenDeficit { return s.bucket.deficit() }
