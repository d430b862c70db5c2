package clients

import (
	"github.com/zabkeeper/zabkeeper/node/internal/output"
	"github.com/zabkeeper/zabkeeper/tree"
)

// eventCost is what delivering an event to one connection costs the event loop, in the tree's units.
const eventCost = 2

// fewEventBytes is the length up to which a connection copies its events at once, and does not keep the whole batch
// alive.
const fewEventBytes = 1 << 10

// sharedBatch is a batch of events that connections hold.
type sharedBatch struct {
	batch  *tree.EventBatch
	memory *output.Shared
}

// heldEvents is a part of a connection's output that is copied from a batch only when the socket is writable.
type heldEvents struct {
	*tree.Events
	c   *Conn
	ids tree.Identities // that the client had when the events happened
}

// WatchEvents implements tree.BatchSink.
func (s *Service) WatchEvents(w tree.WatcherID, events *tree.Events) {
	if s.batch == nil || s.batch.batch != events.Batch {
		s.batch = &sharedBatch{batch: events.Batch, memory: output.SharedEvents(int64(events.Batch.Bytes()))}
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
	held := heldEvents{events, c, c.reader.Identities}
	switch {
	case !c.mayStillReply():
		return
	case events.Bytes > fewEventBytes:
		c.out.AddSource(new(held), events.Bytes, s.batch.memory)
	default:
		for !events.Done() {
			frames, _ := held.Next(nil)
			c.out.AddEvents(frames)
		}
	}
	c.checkOutput()
	s.markDirty(c)
}

// Next implements output.Source. mu is held.
func (held *heldEvents) Next(empty []byte) ([]byte, bool) {
	c := held.c
	held.Guard = c.guard()
	b, count := held.Append(empty, held.ids, output.BufferBytesMax)
	c.reportEvents()
	c.s.Counters.WatchBytes.Add(uint64(len(b)))
	c.stats.traffic.Sent += uint64(count)
	c.stats.traffic.BytesSent += uint64(len(b))
	return b, held.Done()
}
