package admission

import "sync/atomic"

// queueUnit is the granularity with which the memory of queues is counted. It is coarse, so that short queues need not
// update the shared counter.
const queueUnit = 16 << 10

// QueueMemory counts the memory of the requests that wait behind earlier requests of the same connection.
type QueueMemory struct {
	bytesMax int64
	bytes    atomic.Int64
}

// NewQueueMemory returns a limit for this many bytes.
func NewQueueMemory(bytesMax int) *QueueMemory { return &QueueMemory{bytesMax: int64(bytesMax)} }

// Bytes returns the total memory of the queues. Queues shorter than queueUnit do not count.
func (q *QueueMemory) Bytes() int64 { return q.bytes.Load() }

// Full reports whether the queues of all connections together are beyond their limit.
func (q *QueueMemory) Full() bool { return q.Bytes() > q.bytesMax }

// QueueShare is one connection's part of QueueMemory. The caller guards it with a lock.
type QueueShare struct{ bytes int }

// CountsTowardLimit reports whether the connection's queue has at least queueUnit bytes, and so counts toward the limit.
func (s *QueueShare) CountsTowardLimit() bool { return s.bytes > 0 }

// Set counts the memory of the connection's queue.
func (s *QueueShare) Set(all *QueueMemory, bytes int) {
	bytes &^= queueUnit - 1
	if bytes != s.bytes {
		all.bytes.Add(int64(bytes - s.bytes))
		s.bytes = bytes
	}
}
