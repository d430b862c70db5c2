package clients

import (
	"sync"

	"github.com/zabkeeper/zabkeeper/node/latency"
)

// Traffic counts requests, replies and events.
type Traffic struct {
	Received, Sent           uint64
	BytesReceived, BytesSent uint64
	// The lengths of replies in bytes; 0 before the first one.
	LastAnswer, LeastAnswer, LongestAnswer int
	lastAt                                 int64 // monotonic, ns
}

// addReply counts a reply of this many bytes.
func (t *Traffic) addReply(bytes int, at int64) {
	t.Sent++
	t.BytesSent += uint64(bytes)
	if t.LeastAnswer == 0 || bytes < t.LeastAnswer {
		t.LeastAnswer = bytes
	}
	t.LongestAnswer = max(t.LongestAnswer, bytes)
	t.LastAnswer = bytes
	t.lastAt = at
}

func (t *Traffic) add(o *Traffic) {
	t.Received += o.Received
	t.Sent += o.Sent
	t.BytesReceived += o.BytesReceived
	t.BytesSent += o.BytesSent
	if t.LeastAnswer == 0 || (o.LeastAnswer > 0 && o.LeastAnswer < t.LeastAnswer) {
		t.LeastAnswer = o.LeastAnswer
	}
	t.LongestAnswer = max(t.LongestAnswer, o.LongestAnswer)
	if o.lastAt > t.lastAt {
		t.LastAnswer = o.LastAnswer
		t.lastAt = o.lastAt
	}
}

// closedTraffic counts the traffic of closed connections. Its lock is taken before those of the directory and of
// connections, so that a connection that is just closing is counted exactly once.
type closedTraffic struct {
	sync.Mutex
	traffic Traffic
}

// take adds c's counters to those of closed connections and resets c's. The lock is held.
func (p *closedTraffic) take(c *Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p.traffic.add(&c.stats.traffic)
	c.stats = stats{}
}

// Traffic returns the traffic since the start or the last ResetTraffic, and the number of unanswered
// requests.
func (s *Service) Traffic() (t Traffic, outstanding int) {
	s.closedTraffic.Lock()
	defer s.closedTraffic.Unlock()
	t = s.closedTraffic.traffic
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
	s.closedTraffic.Lock()
	defer s.closedTraffic.Unlock()
	s.closedTraffic.traffic = Traffic{}
	for _, c := range s.directory.all() {
		c.mu.Lock()
		t := &c.stats.traffic
		// This wraps around, until the connection's own counters are added.
		s.closedTraffic.traffic.Received -= t.Received
		s.closedTraffic.traffic.Sent -= t.Sent
		s.closedTraffic.traffic.BytesReceived -= t.BytesReceived
		s.closedTraffic.traffic.BytesSent -= t.BytesSent
		t.LastAnswer = 0
		t.LeastAnswer = 0
		t.LongestAnswer = 0
		c.mu.Unlock()
	}
}

// ResetConnections resets the counters of all connections.
func (s *Service) ResetConnections() {
	s.closedTraffic.Lock()
	defer s.closedTraffic.Unlock()
	for _, c := range s.directory.all() {
		s.closedTraffic.take(c)
	}
}

// unreportedReads are a connection's reads that the Counters do not have yet. They get them at each sweep, so that a read takes none
// of their locks. Conn.mu guards it.
type unreportedReads struct {
	latency latency.Sum
	bytes   tally
}

// reportReads adds the connection's reads to the Counters. mu is held.
func (c *Conn) reportReads() {
	u := &c.unreported
	if u.latency.Count > 0 {
		c.s.Counters.Reads.Merge(u.latency)
		u.latency = latency.Sum{}
	}
	u.bytes.flush()
}

// UpdateCounters adds the reads since the last sweep to Counters.Reads and Counters.Namespaces.
func (s *Service) UpdateCounters() {
	for _, c := range s.directory.all() {
		c.mu.Lock()
		c.reportReads()
		c.mu.Unlock()
	}
}

// Latency returns the combined latencies of reads and writes.
func (s *Service) Latency() latency.Sum {
	s.UpdateCounters()
	l := s.Counters.Reads.Get().Sum
	l.Merge(s.Counters.Writes.Get().Sum)
	return l
}
