package pipeline

import "unsafe"

// Queue holds a connection's unanswered requests.
//
// Writes are submitted to the event loop before earlier requests are answered; otherwise no batches would form. But the
// requests between two writes must be answered after the first write is applied and before the second, whatever they
// cost.
//
// So a write is submitted early only under two conditions. First, the cost of the requests before it must be limited.
// Second, it must be certain that these requests are answered before the write is applied. That is so if there are
// none, or if the first of them is a submitted write.
type Queue struct {
	items         []Request
	head          int
	submittedUpTo int // all writes before this index are submitted

	// These fields describe the requests from the index 'head' up to submittedUpTo.
	writes     int
	others     int
	unmeasured int    // how many of the non-writes, counted from the end, have replies of unknown length
	replyBytes int    // the total length of the replies whose length is known
	round      uint64 // the read index that covers all syncs

	// Totals of the queue:
	allSyncs int
	bytes    int // the total length of the requests' bodies

	sequence uint64 // the sequence number of the last transaction
}

// Len returns the number of requests.
func (q *Queue) Len() int { return len(q.items) - q.head }

// Bytes returns the total length of the requests' bodies. A submitted write has no body.
func (q *Queue) Bytes() int { return q.bytes }

// Memory returns the bytes that the queued requests use, not counting the writes in flight.
func (q *Queue) Memory() int { return q.bytes + (q.Len()-q.writes)*int(unsafe.Sizeof(Request{})) }

// WritesInFlight returns the number of writes in flight.
func (q *Queue) WritesInFlight() int { return q.writes }

// PendingSyncs returns the number of requests that wait for a read index.
func (q *Queue) PendingSyncs() int { return q.allSyncs }

// First returns the oldest request.
func (q *Queue) First() *Request { return &q.items[q.head] }

// IsHeadWrite reports whether the first request is the submitted write with this sequence number.
func (q *Queue) IsHeadWrite(sequence uint64) bool {
	return q.Len() > 0 && q.First().Submitted && q.First().Sequence == sequence
}

// All returns the requests, the oldest first.
func (q *Queue) All() []Request { return q.items[q.head:] }

// NextSequence returns the number of the connection's next transaction.
func (q *Queue) NextSequence() uint64 {
	q.sequence++
	return q.sequence
}

// Push adds a request, which owns its body by now.
func (q *Queue) Push(r *Request) {
	q.items = append(q.items, *r)
	q.bytes += len(r.Body)
	if r.Kind == AfterReadIndex {
		q.allSyncs++
	}
}

// PushSubmitted adds a write that was submitted at once, because AllSubmitted and MaySubmitNextWrite held.
func (q *Queue) PushSubmitted(r *Request) {
	q.items = append(q.items, *r)
	q.writes++
	q.submittedUpTo++
}

// AllSubmitted reports whether no write waits in the queue.
func (q *Queue) AllSubmitted() bool { return q.submittedUpTo == len(q.items) }

// AdvanceToUnsubmittedWrite returns the oldest write that is not submitted, or nil. Call it after Push and Pop.
func (q *Queue) AdvanceToUnsubmittedWrite() *Request {
	for ; q.submittedUpTo < len(q.items); q.submittedUpTo++ {
		r := &q.items[q.submittedUpTo]
		if r.Kind == AfterCommit && !r.Submitted {
			return r
		}
		q.adjustCounters(r, 1)
	}
	return nil
}

// DropBody frees the body of a write that has just been submitted.
func (q *Queue) DropBody(r *Request) {
	q.bytes -= len(r.Body)
	r.Body = nil
}

func (q *Queue) adjustCounters(r *Request, n int) {
	if r.Kind == AfterCommit {
		q.writes += n
		return
	}
	q.others += n
	q.round = max(q.round, r.Round)
	q.replyBytes += n * int(r.replyBytes)
	if r.replyBytes == 0 {
		q.unmeasured += n
	}
}

// Pop removes the first request. AdvanceToUnsubmittedWrite must have advanced past it.
func (q *Queue) Pop() {
	r := q.First()
	q.adjustCounters(r, -1)
	q.bytes -= len(r.Body)
	if r.Kind == AfterReadIndex {
		q.allSyncs--
	}
	*r = Request{}
	q.head++
	switch {
	case q.head == len(q.items):
		q.items = q.items[:0]
		if cap(q.items) > queueItemsKept {
			q.items = nil
		}
		q.head = 0
		q.submittedUpTo = 0
	case q.head > queueItemsKept && q.head*2 > len(q.items):
		n := copy(q.items, q.items[q.head:])
		clear(q.items[n:])
		q.items = q.items[:n]
		q.submittedUpTo -= q.head
		q.head = 0
	}
}

// queueItemsKept is how many unused items a queue may keep.
const queueItemsKept = 256

// Limits for the requests between submitted writes: their number, and the bytes of all replies.
const (
	betweenRequestsMax = 1024
	BetweenBytesMax    = 1 << 20
)

// MaySubmitNextWrite reports whether the order of the requests allows the next write to be submitted now. The argument is the
// last completed round of read indexes.
func (q *Queue) MaySubmitNextWrite(reached uint64) bool {
	if q.submittedUpTo == q.head {
		return true
	}
	if q.round > reached {
		return false // a sync still waits, and might be answered only after the write is applied
	}
	return q.unmeasured == 0 && q.mayWriteOvertakeReads()
}

// mayWriteOvertakeReads reports whether the next write may be submitted ahead of the requests before it, judging by the replies whose
// lengths are known.
func (q *Queue) mayWriteOvertakeReads() bool {
	return q.First().Submitted && q.others <= betweenRequestsMax && q.replyBytes <= BetweenBytesMax
}

// NeedsReplyLength reports whether the next write waits for the length of a reply.
func (q *Queue) NeedsReplyLength() bool {
	return q.unmeasured > 0 && !q.AllSubmitted() && q.mayWriteOvertakeReads()
}

// FirstWithUnknownReplyLength returns the first request whose reply's length must be looked up. Call it only if NeedsReplyLength is true.
func (q *Queue) FirstWithUnknownReplyLength() *Request { return &q.items[q.submittedUpTo-q.unmeasured] }

// SetReplyLength records the length of the reply to the request that FirstWithUnknownReplyLength returns. The length must be positive.
func (q *Queue) SetReplyLength(bytes int) {
	bytes = min(bytes, BetweenBytesMax+1)
	q.FirstWithUnknownReplyLength().replyBytes = int32(bytes)
	q.replyBytes += bytes
	q.unmeasured--
}
