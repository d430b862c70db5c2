package admission

import "sync/atomic"

// queueUnit is the granularity with which the memory of queues is counted. It is coarse, so that short queues need not
// update the shared counter.
const queueUnit = 16 << 10

// Queues counts the memory of the requests that wait behind earlier requests of the same connection.
type Queues struct {
	bytesMax int64
	bytes    atomic.Int64
}

// NewQueues returns a limit for this many bytes.
func NewQueues(bytesMax int) *Queues { return &Queues{bytesMax: int64(bytesMax)} }

// Bytes returns the total memory of the queues. Queues shorter than queueUnit do not count.
func (q *Queues) Bytes() int64 { return q.bytes.Load() }

// Full reports whether the queues of all connections together are beyond their limit.
func (q *Queues) Full() bool { return q.Bytes() > q.bytesMax }

// QueueShare is one connection's part of Queues. The caller guards it with a lock.
type QueueShare struct{ bytes int }

// IsLong reports whether the connection's queue has at least queueUnit bytes, and so counts toward the limit.
func (s *QueueShare) IsLong() bool { return s.bytes > 0 }

// Set counts the memory of the connection's queue.
func (s *QueueShare) Set(all *Queues, bytes int) {
	bytes &^= queueUnit - 1
	if bytes != s.bytes {
		all.bytes.Add(int64(bytes - s.bytes))
		s.bytes = bytes
	}
}
