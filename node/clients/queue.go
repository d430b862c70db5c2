package clients

import (
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// kind says what a queued request waits for.
type kind uint8

const (
	waitTurn   kind = iota // the requests before it
	waitCommit             // its transaction (a write)
	waitIndex              // a read index that covers it (a sync)
)

// request is a request that has not been answered yet.
type request struct {
	kind      kind
	mayBeLong bool // its reply can be long
	submitted bool // waitCommit: the event loop has its transaction
	xid       int32
	op        wire.OpCode
	code      wire.ErrorCode  // an error that is already known; OK to execute the request
	bodyBytes int32           // of a submitted write, which no longer has its body
	multi     tree.MultiShape // of a well-formed multi
	forbidden *forbiddenWrite // nil unless the access rules refuse it, in force or on trial
	sequence  uint64          // waitCommit: the number of its transaction
	round     uint64          // waitIndex: the read index that covers it
	at        int64           // arrival, for the latency
	body      []byte
	size      int // its share of the bytes in flight
	large     int // its share of the bytes of large requests
}

// queue holds a connection's unanswered requests.
//
// Writes are submitted to the event loop before earlier requests are answered; otherwise no batches would
// form. But the requests between two writes must be answered after the first write is applied and before the
// second, whatever they cost. So a write is submitted early only if the cost of the requests before it is
// limited, and all of them are sure to be answered in time: it is the first request in the queue, or the
// first request is a submitted write.
type queue struct {
	items         []request
	head          int
	submittedUpTo int // all writes before this index are submitted

	// Numbers of requests from head up to submittedUpTo:
	writes    int
	syncs     int
	reads     int
	longReads int // reads whose replies can be long
	// Totals of the queue:
	allSyncs int
	bytes    int // to limit what a client can queue

	sequence    uint64 // of the last write
	answerBytes int    // estimated maximum size of replies to reads
}

func (q *queue) len() int { return len(q.items) - q.head }

func (q *queue) first() *request { return &q.items[q.head] }

func (q *queue) push(r request) {
	q.items = append(q.items, r)
	q.bytes += len(r.body)
	if r.kind == waitIndex {
		q.allSyncs++
	}
}

// countNext counts the request at submittedUpTo, and moves on to the next.
func (q *queue) countNext() {
	q.count(&q.items[q.submittedUpTo], 1)
	q.submittedUpTo++
}

func (q *queue) count(r *request, n int) {
	switch r.kind {
	case waitCommit:
		q.writes += n
	case waitIndex:
		q.syncs += n
	case waitTurn:
		q.reads += n
	}
	if r.mayBeLong {
		q.longReads += n
	}
}

// pop removes the first request, which countNext has counted.
func (q *queue) pop() {
	r := q.first()
	q.count(r, -1)
	q.bytes -= len(r.body)
	if r.kind == waitIndex {
		q.allSyncs--
	}
	*r = request{}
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

// Limits for the requests between two submitted writes: their number, the number of those with long replies,
// and the expected bytes of all replies.
const (
	betweenReadsMax     = 1024
	betweenLongReadsMax = 4
	betweenBytesMax     = 1 << 20
	// answerBytesGuess is the expected size of a client's first replies.
	answerBytesGuess = 16 << 10
)

// maySubmit reports whether the write at submittedUpTo may be submitted now.
func (q *queue) maySubmit() bool {
	if q.submittedUpTo == q.head {
		return true
	}
	first := q.first()
	if first.kind != waitCommit || !first.submitted {
		return false
	}
	if q.syncs > 0 {
		return false // its answer may come after the write is applied
	}
	return q.reads <= betweenReadsMax && q.longReads <= betweenLongReadsMax && q.reads*q.answerBytes <= betweenBytesMax
}
