package clients

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// outBytesMax is the limit for a client's pending output; above it the connection is closed. Only watch
// events can reach it, because the server stops reading requests earlier.
const outBytesMax = 64 << 20

// reusedBufferBytesMax is the largest output buffer that is reused.
const reusedBufferBytesMax = 64 << 10

var outBuffers = sync.Pool{New: func() any { b := make([]byte, 0, 4096); return &b }}

func takeBuffer() []byte { return (*outBuffers.Get().(*[]byte))[:0] }

func recycle(b []byte) {
	if b != nil && cap(b) <= reusedBufferBytesMax {
		b = b[:0]
		outBuffers.Put(&b)
	}
}

// output is what the client has not received yet. Conn.mu guards it.
type output struct {
	unsent      []byte        // passed to the socket, but not accepted yet
	unsentOwner *sharedMemory // nil if unsent is the connection's own
	pieces      []piece       // follow unsent
	buf         []byte        // follows the pieces

	piecesBytes  int          // at least their length
	ownBytes     int          // the length of those that are not shared
	eventBytes   int          // the part of ownBytes that is events
	unread       atomic.Int64 // this connection's part of Service.unread
	unreadEvents int64        // its part of Service.unreadEvents
	pinned       atomic.Int64 // the shared memory that it keeps alive

	// countsAll is set if even a small buffer counts as unread, because a pipeline has filled it. That ends when all is sent.
	countsAll bool

	replays      atomic.Int32 // how many of the pieces are replays
	replayPermit *permit      // see addReplay; usually nil

	sending   bool    // a goroutine is sending it
	scheduled bool    // in the sender's queue or the event loop's list of connections to flush
	permit    *permit // for a queued read that waits for memory; usually nil

	sendCount  uint64        // counts the buffers that were passed to the socket
	progress   readProgress  // see Conn.observeReading
	progressAt time.Duration // when progress last changed
}

// piece is a part of the output: a full buffer, the body of a shared reply, or events that are copied once the socket is writable.
type piece struct {
	bytes  []byte
	events *heldEvents
	replay *replay
	shared *sharedMemory // nil for a buffer of the connection's own
	length int           // at least that of the bytes or the events

	eventBytes int // its part of output.eventBytes
}

// sharedMemory counts as unread output once, while any connection holds it.
type sharedMemory struct {
	bytes      int64
	eventBytes int64 // all of the bytes, or none
	holders    atomic.Int32
}

func (o *output) len() int { return len(o.unsent) + o.piecesBytes + len(o.buf) }

// grow makes sure that there is a buffer.
func (o *output) grow() {
	if o.buf == nil {
		o.buf = takeBuffer()
	}
}

// writeReplyBytes is the length of the reply to a setData, and about that of most other writes.
const writeReplyBytes = 88

// growForWrites is grow for a connection with this many writes in flight. It doubles a full buffer if their replies can fill it,
// because append would enlarge it by only a quarter at a time.
func (o *output) growForWrites(writes int) {
	o.grow()
	if cap(o.buf)-len(o.buf) < writeReplyBytes {
		o.buf = slices.Grow(o.buf, min(len(o.buf), writes*writeReplyBytes))
	}
}

// event adds an event. It starts a new buffer rather than enlarge a long one. Many clients can get the same events, and
// the event loop would have to copy all their buffers at once.
func (o *output) event(frame []byte) {
	if len(o.buf) > 0 && len(o.buf)+len(frame) > reusedBufferBytesMax {
		o.closeEvents()
	}
	o.grow()
	o.buf = append(o.buf, frame...)
}

func (o *output) closeBuffer() {
	o.pieces = append(o.pieces, piece{bytes: o.buf, length: len(o.buf)})
	o.piecesBytes += len(o.buf)
	o.ownBytes += len(o.buf)
	o.buf = nil
}

// closeEvents is closeBuffer for a buffer that events have filled. A longer one has replies.
func (o *output) closeEvents() {
	o.closeBuffer()
	if last := &o.pieces[len(o.pieces)-1]; last.length <= reusedBufferBytesMax {
		last.eventBytes = last.length
		o.eventBytes += last.length
	}
}

// addShared appends a piece of this length that other connections may hold, too. mu is held.
func (c *Conn) addShared(p piece, length int) {
	o := &c.out
	if len(o.buf) > 0 {
		o.closeBuffer()
	}
	p.length = length
	o.pieces = append(o.pieces, p)
	o.piecesBytes += length
	c.pin(p.shared)
}

// pin begins the connection's hold on shared memory. mu is held.
func (c *Conn) pin(shared *sharedMemory) {
	c.out.pinned.Add(shared.bytes)
	holders := shared.holders.Add(1)
	if holders == 1 {
		c.s.countUnread(shared.bytes, shared.eventBytes)
	}
}

// unpin ends the connection's hold on shared memory, unless that is nil. mu is held.
func (c *Conn) unpin(shared *sharedMemory) {
	if shared == nil {
		return
	}
	c.out.pinned.Add(-shared.bytes)
	holders := shared.holders.Add(-1)
	if holders == 0 {
		c.s.countUnread(-shared.bytes, -shared.eventBytes)
	}
}

// popPiece removes the first piece. The caller unpins its shared memory when it is done with it.
func (o *output) popPiece() piece {
	p := o.pieces[0]
	o.pieces[0] = piece{}
	o.pieces = o.pieces[1:]
	o.piecesBytes -= p.length
	o.eventBytes -= p.eventBytes
	if p.shared == nil {
		o.ownBytes -= p.length
	}
	return p
}

// endUnsent drops the bytes that were passed to the socket. mu is held.
func (c *Conn) endUnsent() {
	c.unpin(c.out.unsentOwner)
	c.out.unsentOwner = nil
	c.out.unsent = nil
}

// dropOutput discards what was not sent. A goroutine that is sending notices that unsent is nil. mu is held.
func (c *Conn) dropOutput() {
	o := &c.out
	c.endUnsent()
	for len(o.pieces) > 0 {
		p := o.popPiece()
		c.unpin(p.shared)
		c.endReplay(p.replay)
	}
	o.buf = nil
	if o.permit != nil {
		o.permit.release()
		o.permit = nil
	}
	c.countOutput()
}

// memory returns the bytes that the output keeps alive. Small buffers do not count.
func (o *output) memory() int64 { return o.unread.Load() + o.pinned.Load() }

// next moves the next buffer to unsent, and returns it. It is empty if there is nothing to send.
func (o *output) next() []byte {
	switch {
	case len(o.pieces) > 0:
		p := o.popPiece()
		o.unsent = p.bytes
		o.unsentOwner = p.shared
	case len(o.buf) > 0:
		o.unsent = o.buf
		o.buf = nil
	default:
		return nil
	}
	return o.unsent
}

// outputFull reports whether the client must read some output before it gets more replies. While memory is scarce, it gets only as
// much as a small buffer holds. mu is held.
func (c *Conn) outputFull() bool {
	n := c.out.len()
	return n >= c.s.opt.StepBytes || n >= reusedBufferBytesMax/4 && c.s.replyMemoryIsLow()
}

// countOutput updates Service.unread and asks the sender to close connections if there is too much. Small buffers do not
// count. mu is held.
func (c *Conn) countOutput() {
	n := int64(c.out.ownBytes + cap(c.out.buf))
	if c.out.unsentOwner == nil {
		n += int64(cap(c.out.unsent))
	}
	eventBytes := int64(c.out.eventBytes)
	if n <= reusedBufferBytesMax && !c.out.countsAll {
		n = 0
		eventBytes = 0
	}
	delta := n - c.out.unread.Load()
	eventsDelta := eventBytes - c.out.unreadEvents
	if delta == 0 && eventsDelta == 0 {
		return
	}
	c.out.unread.Store(n)
	c.out.unreadEvents = eventBytes
	c.s.countUnread(delta, eventsDelta)
}

func (s *Service) countUnread(delta, eventsDelta int64) {
	s.unreadEvents.Add(eventsDelta)
	unread := s.unread.Add(delta)
	s.replyPermits.grant()
	s.pipelinePermits.grant()
	if delta > 0 && s.opt.UnreadBytesMax > 0 && unread > s.opt.UnreadBytesMax {
		s.sender.mustShed.Store(true)
		s.sender.wake()
	}
}

// shedOutput closes the connections with the most unread output until the rest is within the limit. Replies stop well
// below it, so this is for output that cannot wait.
func (s *Service) shedOutput() {
	if s.opt.UnreadBytesMax == 0 || s.unread.Load() <= s.opt.UnreadBytesMax {
		return
	}
	list := slices.DeleteFunc(s.directory.all(), func(c *Conn) bool { return c.out.memory() == 0 })
	slices.SortStableFunc(list, func(a, b *Conn) int { return cmp.Compare(b.out.memory(), a.out.memory()) })
	for _, c := range list {
		if s.unread.Load() <= s.opt.UnreadBytesMax {
			return
		}
		s.Counters.SlowClosed.Add(1)
		s.refused("a client was disconnected, because clients read too slowly and it had the most unread output", refusal{
			client: c.remote, size: c.out.memory(), limit: s.opt.UnreadBytesMax, setting: "the machine's memory, GOMEMLIMIT",
			metric: "slow_connections_closed"})
		c.abort()
	}
}

// checkOutput counts the output and closes the connection of a client that does not read it. mu is held.
func (c *Conn) checkOutput() {
	if c.out.len() > reusedBufferBytesMax || c.out.countsAll {
		c.checkLongOutput()
	}
}

func (c *Conn) checkLongOutput() {
	c.countOutput()
	if c.out.len() > outBytesMax && c.stage != closed {
		c.s.Counters.SlowClosed.Add(1)
		c.s.refused("a client was disconnected, because it did not read its watch events", refusal{client: c.remote,
			size: int64(c.out.len()), limit: outBytesMax, metric: "slow_connections_closed"})
		c.abortLocked()
	}
}

// send sends pending output as far as the socket accepts it.
func (c *Conn) send() {
	c.mu.Lock()
	c.out.scheduled = false
	if !c.out.sending {
		c.out.sending = true
		c.sendAll()
	}
	c.mu.Unlock()
}

// Sent reports the result of Socket.SendRest and continues sending.
func (c *Conn) Sent(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.out.unsent == nil: // the connection was aborted
	case err != nil:
		c.abortLocked()
	default:
		c.endUnsent()
		c.sendAll()
	}
}

// sendAll sends the output. The caller has set sending. mu is held, except while the socket is used.
func (c *Conn) sendAll() {
	copied := false // whether shared events were copied in this call
	for c.out.len() > 0 {
		var b []byte
		switch {
		case !c.out.eventsAreNext():
			b = c.out.next()
		case copied: // other clients must not wait until a thousand watchers have got a megabyte each
			c.countOutput()
			c.out.sending = false
			c.out.scheduled = true
			c.s.sender.add(c)
			return
		default:
			b = c.nextEvents()
			copied = true
		}
		if len(b) == 0 {
			c.out.unsent = nil
			recycle(b)
			continue
		}
		c.out.sendCount++
		c.countOutput()
		c.mu.Unlock()
		n, err := c.socket.Send(b)
		c.mu.Lock()
		switch {
		case c.out.unsent == nil:
			return // the connection was aborted; sending stays set, because nothing more will be sent
		case err != nil:
			c.abortLocked()
			return
		case n < len(b):
			c.out.unsent = b[n:]
			c.out.releaseReplayPermit()
			c.socket.SendRest(c.out.unsent)
			return
		}
		if c.out.unsentOwner == nil {
			recycle(b)
		}
		c.endUnsent()
	}
	c.out.countsAll = false
	c.countOutput()
	c.out.sending = false
	if c.stage >= draining {
		c.closeSendingSide()
		return
	}
	c.flow.NoteSent(c.queue.len() > 0)
	c.noteProgress()
	if c.flow.Deferred() && c.out.permit == nil { // a permit calls the sender when it is granted
		c.s.sender.add(c)
	}
}
