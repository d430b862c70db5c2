package tree

import (
	"container/heap"
	"iter"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/wire"
)

// One transaction can have 100,000 events, and each can have thousands of watchers. So Apply delivers events one by one
// only until it has made directEventsMax deliveries, where each watcher of an event counts as one. It encodes the
// events of the remaining steps once, as an EventBatch, and gives each watcher a cursor on that. The work is then the
// sum of events and watches, not their product.
const directEventsMax = 2000

// BatchSink is an EventSink that takes many events at once. It must send them after the events that it already has for the
// watcher, and before any later event or reply.
type BatchSink interface {
	EventSink
	WatchEvents(w WatcherID, events *Events)
}

// EventBatch holds encoded events of one transaction. It never changes, and does not refer to the tree's state.
type EventBatch struct {
	frames   []byte
	events   []batchedEvent
	settings Settings
}

type batchedEvent struct {
	acl        *acl
	start, end uint32 // the event's position in EventBatch.frames
	watches    int32  // how many watches the event has fired
	kind       wire.EventType
}

const batchedEventBytes = 24 + 4 // the size of a batchedEvent, plus one entry in a watcher group

// Bytes returns the memory of the batch.
func (b *EventBatch) Bytes() int { return cap(b.frames) + cap(b.events)*batchedEventBytes }

// All yields the type of each event and the number of watches that it fired.
func (b *EventBatch) All() iter.Seq2[wire.EventType, int] {
	return func(yield func(wire.EventType, int) bool) {
		for i := range b.events {
			if !yield(b.events[i].kind, int(b.events[i].watches)) {
				return
			}
		}
	}
}

// Events is one watcher's cursor on a batch. It needs no lock on the tree.
type Events struct {
	Batch *EventBatch
	// Bytes is an upper bound on the total length of the watcher's events.
	Bytes int
	// Guard applies the access rules in Append. It is nil if there are no rules.
	Guard *access.Guard

	lists eventLists // the remaining events of each group that the watcher belongs to
	next  int32      // events before this index are done, even if several lists contain them
}

// eventsCostMax bounds one call of Append, in the units of budget.go.
const eventsCostMax = 5000

// Done reports whether Append has passed all events.
func (e *Events) Done() bool { return len(e.lists) == 0 }

// Append appends the next events that a client with these identities may see, until dst has about bytesMax bytes or the
// budget is used up. It returns their number.
func (e *Events) Append(dst []byte, ids Identities, bytesMax int) (_ []byte, count int) {
	if e.next == 0 {
		heap.Init(&e.lists)
	}
	for cost := 0; !e.Done() && cost < eventsCostMax; cost++ {
		if i := e.lists[0][0]; i >= e.next {
			ev := &e.Batch.events[i]
			if count > 0 && len(dst)+int(ev.end-ev.start) > bytesMax {
				break
			}
			readable, compared := ev.acl.allows(wire.PermRead, ids, e.Batch.settings)
			if readable && e.Guard.Allows(e.Batch.frames[ev.start+eventBytes:ev.end], access.Read) {
				dst, count = append(dst, e.Batch.frames[ev.start:ev.end]...), count+1
			}
			e.next, cost = i+1, cost+compared
		}
		if e.lists[0] = e.lists[0][1:]; len(e.lists[0]) == 0 {
			heap.Pop(&e.lists)
		} else if len(e.lists) > 1 {
			heap.Fix(&e.lists, 0)
		}
	}
	return dst, count
}

// eventLists is a heap of ascending lists of events, none of them empty.
type eventLists [][]int32

func (l *eventLists) Len() int           { return len(*l) }
func (l *eventLists) Less(i, j int) bool { return (*l)[i][0] < (*l)[j][0] }
func (l *eventLists) Swap(i, j int)      { (*l)[i], (*l)[j] = (*l)[j], (*l)[i] }
func (l *eventLists) Push(list any)      { *l = append(*l, list.([]int32)) }

func (l *eventLists) Pop() any {
	*l = (*l)[:len(*l)-1]
	return nil
}
