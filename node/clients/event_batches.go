package clients

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/tree"
)

// eventCost is what delivering an event to one connection costs the event loop, in the tree's units.
const eventCost = 2

// fewEventBytes is the length up to which a connection copies its events at once, and does not keep the whole batch
// alive.
const fewEventBytes = 1 << 10

// sharedBatch is a batch of events that connections hold.
type sharedBatch struct {
	sharedMemory
	batch *tree.EventBatch
}

// heldEvents is a part of a connection's output that is copied from a batch only when the socket is writable.
type heldEvents struct {
	*tree.Events
	ids tree.Identities // that the client had when the events happened
}

// WatchEvents implements tree.BatchSink.
func (s *Service) WatchEvents(w tree.WatcherID, events *tree.Events) {
	if s.batch == nil || s.batch.batch != events.Batch {
		s.batch = &sharedBatch{batch: events.Batch}
		s.batch.bytes = int64(events.Batch.Bytes())
		s.batch.eventBytes = s.batch.bytes
		for kind, watches := range events.Batch.All() {
			s.Counters.Watchers[kind].Add(watches)
			s.spent++
		}
	}
	s.spent += eventCost
	c := s.directory.find(uint64(w))
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	held := heldEvents{events, c.reader.Identities}
	switch {
	case !c.mayStillReply():
		return
	case events.Bytes > fewEventBytes:
		c.addShared(piece{events: &heldEvents{events, held.ids}, shared: &s.batch.sharedMemory}, events.Bytes)
	default:
		for !events.Done() {
			c.out.event(c.copyEvents(&held, nil))
		}
	}
	c.checkOutput()
	s.markDirty(c)
}

// eventsAreNext reports whether the output continues with held or missed events.
func (o *output) eventsAreNext() bool {
	return len(o.pieces) > 0 && (o.pieces[0].events != nil || o.pieces[0].replay != nil)
}

// nextEvents is output.next if eventsAreNext. The result is empty if the client may see none of the next events.
// mu is held.
func (c *Conn) nextEvents() []byte {
	o := &c.out
	if o.pieces[0].replay != nil {
		return c.nextMissedEvents()
	}
	held := o.pieces[0].events
	o.unsent = c.copyEvents(held, slices.Grow(takeBuffer(), reusedBufferBytesMax))
	if held.Done() {
		c.unpin(o.popPiece().shared)
	}
	return o.unsent
}

func (c *Conn) copyEvents(held *heldEvents, empty []byte) []byte {
	held.Guard = c.guard()
	b, count := held.Append(empty, held.ids, reusedBufferBytesMax)
	c.reportEvents()
	c.s.Counters.WatchBytes.Add(uint64(len(b)))
	c.stats.traffic.Sent += uint64(count)
	c.stats.traffic.BytesSent += uint64(len(b))
	return b
}
