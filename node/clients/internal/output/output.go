package output

import (
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/budget"
)

// Output holds the bytes that one client has not received yet. In order, they are: the piece that the socket is
// sending, further complete pieces, and the open buffer, to which new output is appended.
type Output struct {
	memory *Memory

	sending   piece // its bytes are nil if the socket has nothing
	pieces    []piece
	buf       []byte
	bufEvents int // how much of buf is events

	closed  sizes // the total of all pieces, including the one being sent
	sources atomic.Int32

	sends      uint64 // pieces that were passed to the socket
	progress   progress
	progressAt time.Duration // when progress last changed

	// longestWithPermit is the length of the longest reply that was encoded with a permit of the budget.
	// It is reset when all replies are sent. While it is set, even small buffers are counted.
	longestWithPermit int

	pool    budget.Pool
	charged int64        // the bytes that are charged to that pool
	counted atomic.Int64 // its own part of Memory.total
	pinned  atomic.Int64 // the shared memory that it keeps alive
}

// sizes are numbers of bytes.
type sizes struct {
	length  int // what the client will get; for a Source, an estimate
	replies int // how much of that is replies
	own     int // the memory that no other connection holds
	events  int // how much of that memory is events
}

func (s *sizes) add(other sizes, sign int) {
	s.length += sign * other.length
	s.replies += sign * other.replies
	s.own += sign * other.own
	s.events += sign * other.events
}

// piece is a closed buffer, the body of a shared reply, or a Source.
type piece struct {
	sizes
	bytes  []byte
	source Source
	pins   []*Shared
}

// Source makes events, which are encoded only when the socket is writable.
type Source interface {
	// Next appends some events to an empty buffer, perhaps none, and reports whether they were the last.
	Next(dst []byte) (events []byte, done bool)
}

// Init prepares an empty output.
func (o *Output) Init(m *Memory) { o.memory = m }

// Len returns the bytes that the socket has not accepted yet.
func (o *Output) Len() int { return o.closed.length + len(o.buf) }

// ReplyBytes returns the part of Len that is replies.
func (o *Output) ReplyBytes() int { return o.closed.replies + len(o.buf) - o.bufEvents }

// RetainedBytes returns the bytes that the output keeps alive, as of the last UpdateMemoryUsage.
func (o *Output) RetainedBytes() int64 { return o.counted.Load() + o.pinned.Load() }

// Write adds the reply to a four-letter word or to a connect request.
func (o *Output) Write(b []byte) {
	o.openBuffer()
	o.buf = append(o.buf, b...)
}

// AddEvents adds the frames of events. It starts a new buffer rather than enlarge a long one, because enlarging copies
// the buffer. If many clients get the same events, the event loop would have to copy all their buffers at once.
func (o *Output) AddEvents(frames []byte) {
	if len(o.buf)+len(frames) > BufferBytesMax {
		o.queueOpenBuffer()
	}
	o.Write(frames)
	o.bufEvents += len(frames)
}

// AddSource adds a source whose events have about the given length in bytes. If a Shared is passed, the source keeps
// that memory alive. Otherwise the length counts as the connection's own memory.
func (o *Output) AddSource(s Source, length int, shared *Shared) {
	p := piece{length: length, source: s}
	if shared == nil {
		p.own, p.events = length, length
	} else {
		o.pin(&p, shared)
	}
	o.sources.Add(1)
	o.push(p)
}

// HasSources reports whether a Source waits in the output.
func (o *Output) HasSources() bool { return o.sources.Load() > 0 }

// Sources returns the waiting sources, each with a function that makes it keep further shared memory alive.
func (o *Output) Sources() iter.Seq2[Source, func(*Shared)] {
	return func(yield func(Source, func(*Shared)) bool) {
		for i := range o.pieces {
			p := &o.pieces[i]
			if p.source != nil && !yield(p.source, func(s *Shared) { o.pin(p, s) }) {
				return
			}
		}
	}
}

func (o *Output) openBuffer() {
	if o.buf == nil {
		o.buf = TakeBuffer()
	}
}

func (o *Output) push(p piece) {
	o.queueOpenBuffer()
	o.pieces = append(o.pieces, p)
	o.closed.add(p.sizes, 1)
}

func (o *Output) queueOpenBuffer() {
	if len(o.buf) > 0 {
		o.pieces = append(o.pieces, o.sealBuffer())
	}
}

// sealBuffer turns the open buffer into a piece.
func (o *Output) sealBuffer() piece {
	n := len(o.buf)
	p := piece{length: n, replies: n - o.bufEvents, own: n, events: o.bufEvents, bytes: o.buf}
	o.closed.add(p.sizes, 1)
	o.buf = nil
	o.bufEvents = 0
	return p
}

// pop removes the first piece, but not its sizes.
func (o *Output) pop() piece {
	p := o.pieces[0]
	o.pieces[0] = piece{}
	o.pieces = o.pieces[1:]
	return p
}

// releasePiece releases what a piece has counted and pinned.
func (o *Output) releasePiece(p piece) {
	o.closed.add(p.sizes, -1)
	if p.source != nil {
		o.sources.Add(-1)
	}
	for _, s := range p.pins {
		o.pinned.Add(-s.bytes)
		if s.holders.Add(-1) == 0 {
			o.memory.addShared(s, -1)
		}
	}
}

func (o *Output) pin(p *piece, s *Shared) {
	p.pins = append(p.pins, s)
	o.pinned.Add(s.bytes)
	if s.holders.Add(1) == 1 {
		o.memory.addShared(s, 1)
	}
}

// SourceIsNext reports whether Next must encode events.
func (o *Output) SourceIsNext() bool { return len(o.pieces) > 0 && o.pieces[0].source != nil }

// NextBytesToSend returns the next bytes for the socket. They may be empty if they come from a Source. Call Next only if Len is
// positive. Then call NoteSent with the number of bytes that the socket has taken at once. If those were not all, call
// NoteRestSent when it has taken the rest.
func (o *Output) NextBytesToSend() []byte {
	switch {
	case o.SourceIsNext():
		b, done := o.pieces[0].source.Next(slices.Grow(TakeBuffer(), BufferBytesMax))
		if done {
			o.releasePiece(o.pop())
		}
		o.sending = piece{length: len(b), own: len(b), events: len(b), bytes: b}
		o.closed.add(o.sending.sizes, 1)
	case len(o.pieces) > 0:
		o.sending = o.pop()
	default:
		o.sending = o.sealBuffer()
	}
	if len(o.sending.bytes) > 0 {
		o.sends++
	}
	return o.sending.bytes
}

// Prepend inserts frames before the bytes that Next has just returned, and returns the combined bytes. It inserts
// nothing if those bytes are the shared body of a reply.
func (o *Output) Prepend(frames []byte) (next []byte, inserted bool) {
	p := &o.sending
	if p.pins != nil {
		return p.bytes, false
	}
	more := sizes{length: len(frames), own: len(frames), events: len(frames)}
	p.add(more, 1)
	o.closed.add(more, 1)
	p.bytes = slices.Insert(p.bytes, 0, frames...)
	return p.bytes, true
}

// Sending reports whether the socket is still sending bytes from Next. It becomes false at once if the output is
// dropped.
func (o *Output) Sending() bool { return o.sending.bytes != nil }

// NoteSent notes that the socket has taken the first n bytes from Next at once, and reports whether those were all.
func (o *Output) NoteSent(n int) (all bool) {
	p := &o.sending
	if n < p.length {
		taken := sizes{length: n, replies: max(0, p.replies-(p.length-n))}
		p.add(taken, -1)
		o.closed.add(taken, -1)
		return false
	}
	if p.pins == nil {
		RecycleBuffer(p.bytes)
	}
	o.NoteRestSent()
	return true
}

// NoteRestSent notes that the socket has taken the rest of the bytes from Next.
func (o *Output) NoteRestSent() {
	o.releasePiece(o.sending)
	o.sending = piece{}
}

// StalledFor returns for how long the client has read nothing, as observed by successive calls of StalledFor. inSocket is the
// number of bytes that the socket has yet to deliver.
func (o *Output) StalledFor(inSocket int, now time.Duration) time.Duration {
	if seen := (progress{o.sends, inSocket}); seen != o.progress || !o.Sending() {
		o.progress = seen
		o.progressAt = now
	}
	return now - o.progressAt
}

// progress changes whenever a client reads.
type progress struct {
	sends    uint64
	inSocket int
}

// Drop discards everything.
func (o *Output) Drop() {
	o.NoteRestSent()
	for len(o.pieces) > 0 {
		o.releasePiece(o.pop())
	}
	o.buf = nil
	o.bufEvents = 0
	o.UpdateMemoryUsage()
}

// ChargeTo notes that a reply of this length was added with a permit, and makes the given pool pay for the output's
// replies.
func (o *Output) ChargeTo(pool budget.Pool, replyBytes int) {
	o.moveChargeTo(pool)
	o.longestWithPermit = max(o.longestWithPermit, replyBytes)
}

func (o *Output) moveChargeTo(pool budget.Pool) {
	if pool != o.pool {
		o.setChargedBytes(0)
		o.pool = pool
	}
}

// NeedsEagerAccounting reports whether the output is so large that the caller must call UpdateMemoryUsage after each addition.
// Otherwise one call before each send is enough.
func (o *Output) NeedsEagerAccounting() bool { return o.Len() > BufferBytesMax }

// UpdateMemoryUsage updates the Memory and its budget.
func (o *Output) UpdateMemoryUsage() {
	own := o.closed.own + cap(o.buf)
	if o.sending.pins == nil {
		own += cap(o.sending.bytes) - len(o.sending.bytes)
	}
	if o.longestWithPermit > 0 && o.ReplyBytes() == 0 {
		o.moveChargeTo(budget.Main)
		o.longestWithPermit = 0
	}
	hadTurn := o.longestWithPermit > 0
	if own <= BufferBytesMax && !hadTurn {
		own = 0
	}
	counted := o.counted.Load()
	if own == 0 && counted == 0 {
		return // the usual case
	}
	o.counted.Store(int64(own))
	o.memory.add(int64(own) - counted)

	replies := max(0, own-o.closed.events-o.bufEvents)
	if !hadTurn {
		// Charge only the actual replies. The free space in a watcher's buffers is no reason to make other clients
		// wait.
		replies = min(replies, o.ReplyBytes())
	}
	o.setChargedBytes(min(int64(replies), int64(o.longestWithPermit)+o.memory.maxChargePerConn()))
}

func (o *Output) setChargedBytes(bytes int64) {
	if bytes != o.charged {
		o.memory.budget.Charge(o.pool, bytes-o.charged)
		o.charged = bytes
	}
}
