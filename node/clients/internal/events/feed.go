// Package events puts watch events into a connection's output: single ones, the batches of large transactions, and those that a client
// has missed while it was disconnected.
//
// Contract.
//
//   - A client gets only the events that it may see, live or replayed, in the order of their transactions.
//   - Batches and replays are encoded only when the socket is writable, so the event loop does little for each watcher.
//   - The caller guards a Feed with the same lock as the connection's output. Only the event loop calls the methods of
//     Hub.
package events

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/stats"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Hub is what the feeds of a server share.
type Hub struct {
	state       *state.Shared
	log         *clientlog.Log
	replayToAll bool // clients get missed events even if they do not ask for them
	replayStep  int  // how many bytes of missed events are encoded at a time

	// dropped has the parts that the history of events has dropped, but that are still being replayed to clients.
	dropped map[uint32]*output.Shared

	// These fields are used while the event loop applies a batch of records.
	event       *tree.Event // the latest event
	notified    int         // how many clients have got it
	batch       *tree.EventBatch
	batchMemory *output.Shared
}

// NewHub returns the hub of a server.
func NewHub(shared *state.Shared, log *clientlog.Log, replayToAll bool, replayStep int) *Hub {
	return &Hub{
		state:       shared,
		log:         log,
		replayToAll: replayToAll,
		replayStep:  replayStep,
		dropped:     map[uint32]*output.Shared{},
	}
}

// CountEvent counts one watcher of an event.
func (h *Hub) CountEvent(ev *tree.Event) {
	if h.event != ev {
		h.flushEvent()
		h.event = ev
	}
	h.notified++
}

func (h *Hub) flushEvent() {
	if h.event != nil {
		h.log.Counters().Watchers[h.event.Type].Add(h.notified)
		h.event = nil
		h.notified = 0
	}
}

// BeginEventBatch adds a batch to the metrics, and returns how many events it has counted. If it is called again for the
// same batch, it counts nothing. It must be called before any feed gets events of that batch.
func (h *Hub) BeginEventBatch(batch *tree.EventBatch) (counted int) {
	if h.batch == batch {
		return 0
	}
	h.batch = batch
	h.batchMemory = output.SharedEvents(int64(batch.Bytes()))
	for kind, watches := range batch.All() {
		h.log.Counters().Watchers[kind].Add(watches)
		counted++
	}
	return counted
}

// Flush ends a batch of records.
func (h *Hub) Flush() {
	h.flushEvent()
	h.batch = nil
	h.batchMemory = nil
}

// Feed adds watch events to the output of one connection.
type Feed struct {
	hub   *Hub
	out   *output.Output
	who   *identity.Client
	stats *stats.Conn
}

// NewFeed returns the feed of a connection.
func NewFeed(hub *Hub, out *output.Output, who *identity.Client, s *stats.Conn) Feed {
	return Feed{hub, out, who, s}
}

// AddIfVisible adds an event if the client may see it.
func (f *Feed) AddIfVisible(ev *tree.Event) {
	if f.who.MaySee(ev) {
		frame := ev.Frame()
		f.out.AddEvents(frame)
		f.stats.CountEvent(ev.Path, len(frame))
	}
}

// fewEventBytes is the length up to which a connection copies its events out of a batch at once, instead of keeping the
// whole batch in memory until they are sent.
const fewEventBytes = 1 << 10

// AddBatch adds the connection's events of the batch that the hub has last counted.
func (f *Feed) AddBatch(events *tree.Events) {
	held := batchEventSource{events, f, f.who.TreeReader().Identities}
	if events.Bytes > fewEventBytes {
		f.out.AddSource(new(held), events.Bytes, f.hub.batchMemory)
		return
	}
	for !events.Done() {
		frames, _ := held.Next(nil)
		f.out.AddEvents(frames)
	}
}

// batchEventSource is an output.Source that copies from a batch.
type batchEventSource struct {
	*tree.Events
	feed *Feed
	ids  tree.Identities // the client's identities when the events happened
}

func (h *batchEventSource) Next(empty []byte) ([]byte, bool) {
	h.Guard = h.feed.who.RefreshAccessGuard()
	b, count := h.Append(empty, h.ids, output.BufferBytesMax)
	h.feed.who.LogWithheldEvents()
	h.feed.stats.CountEvents(count, len(b))
	return b, h.Done()
}
