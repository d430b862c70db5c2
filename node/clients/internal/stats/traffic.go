package stats

import "sync"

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

// Total counts the traffic of all connections, including closed ones. The caller locks the Total before it lists or
// locks connections, so that a connection that is just closing is counted exactly once.
type Total struct {
	sync.Mutex
	base Traffic // what is not in the counters of open connections
}

// OfClosedConns returns the traffic that is in no open connection's counters. The caller adds the open connections with
// Conn.AddTo.
func (t *Total) OfClosedConns() Traffic { return t.base }

// MoveStatsFrom moves the counters of a connection to the total.
func (t *Total) MoveStatsFrom(c *Conn) {
	t.base.add(&c.latest.Traffic)
	c.latest = Latest{}
}

// Reset sets the total to zero. Call SubtractTrafficOf for each open connection afterwards.
func (t *Total) Reset() { t.base = Traffic{} }

// SubtractTrafficOf keeps a connection's traffic so far out of the total, but leaves its own counters.
func (t *Total) SubtractTrafficOf(c *Conn) {
	own := &c.latest.Traffic
	// The unsigned counters may wrap around here. The sum is right again once the connection's own counters are added.
	t.base.Received -= own.Received
	t.base.Sent -= own.Sent
	t.base.BytesReceived -= own.BytesReceived
	t.base.BytesSent -= own.BytesSent
	own.LastAnswer = 0
	own.LeastAnswer = 0
	own.LongestAnswer = 0
}
