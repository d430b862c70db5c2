package client

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
	"github.com/zabkeeper/zabkeeper/wire"
)

// EventType says what happened to a watched path.
type EventType = wire.EventType

// The event types.
const (
	EventCreated         = wire.EventNodeCreated
	EventDeleted         = wire.EventNodeDeleted
	EventDataChanged     = wire.EventNodeDataChanged
	EventChildrenChanged = wire.EventNodeChildrenChanged
	// EventRemoved is the last event of a watch that RemoveWatches removed.
	EventRemoved = wire.EventPersistentWatchRemoved
	// EventEnded is the last event of a watch whose session ended; Event.Err says why.
	EventEnded = wire.EventNone
	// EventResync means that events may be missing at this point, because the client
	// reconnected or the program read the channel too slowly. Read the watched data
	// again. Only a Watch receives it. WatchOptions.Replay makes it rare.
	EventResync EventType = -2
)

// Event is what a watch delivers.
type Event struct {
	Type EventType
	Path string
	// Zxid is the transaction that caused the event, or -1 if the server does not say.
	Zxid int64
	Err  error
}

// watchKind is the index of a table in the registry.
type watchKind uint8

const (
	watchData watchKind = iota
	watchExist
	watchChild
	watchPersistent
	watchRecursive
	watchKinds
)

// watchIntent is a watch that a request asks for. The client registers it if the
// request succeeds.
type watchIntent struct {
	kind watchKind
	path string // as the server knows it
	sink *sink
}

// sink delivers events to one channel. It never blocks, so that a slow program does
// not stop the reader of the connection.
type sink struct {
	events chan Event // the last slot is reserved for EventResync
	path   string     // as the program knows it
	ended  bool

	replays bool // see WatchOptions.Replay
	repeats repeats
	backlog *backlog // usually nil
}

func newSink(path string, eventsMax int) *sink {
	return &sink{path: path, events: make(chan Event, eventsMax+1)}
}

// send puts e into the channel. If only the last slot is free, it puts EventResync there instead of e, and if the
// channel is full, it drops e. So the program always learns of an overflow, after it has read the earlier events.
func (s *sink) send(e Event) {
	switch free := cap(s.events) - len(s.events); {
	case s.ended || free == 0:
	case free == 1:
		s.events <- s.resync()
	default:
		s.events <- e
	}
}

func (s *sink) resync() Event { return Event{Type: EventResync, Path: s.path, Zxid: -1} }

// end closes the channel. It first sends e, unless that is nil or the channel is full.
func (s *sink) end(e *Event) {
	if s.ended {
		return
	}
	s.endBacklog()
	if e != nil && len(s.events) < cap(s.events) {
		s.events <- *e
	}
	s.ended = true
	close(s.events)
}

// registry holds the watches of a client. Client.mu guards it.
type registry struct {
	tables    [watchKinds]map[string][]*sink
	eventsMax int
	position
}

func (r *registry) init(eventsMax int) {
	r.eventsMax = eventsMax
	for k := range r.tables {
		r.tables[k] = map[string][]*sink{}
	}
}

// register adds a watch if the server has set it. The server sets a watch if the request succeeds. For an exists
// request, it also does so if the znode does not exist.
func (r *registry) register(w *watchIntent, err error) {
	kind := w.kind
	missing := kind == watchExist && errors.Is(err, ErrNoNode)
	if kind == watchExist && err == nil {
		kind = watchData
	}
	if err == nil || missing {
		r.tables[kind][w.path] = append(r.tables[kind][w.path], w.sink)
	}
}

// kindsOf returns the kinds of one-shot watches that an event triggers.
func kindsOf(t EventType) []watchKind {
	switch t {
	case EventCreated, EventDataChanged:
		return []watchKind{watchData, watchExist}
	case EventDeleted:
		return []watchKind{watchData, watchExist, watchChild}
	case EventChildrenChanged:
		return []watchKind{watchChild}
	default: // servers send no other types
		return nil
	}
}

// fire delivers an event. serverPath is its path as the server knows it.
func (r *registry) fire(e Event, serverPath string) {
	for _, k := range kindsOf(e.Type) {
		for _, s := range r.tables[k][serverPath] {
			s.end(&e)
		}
		delete(r.tables[k], serverPath)
	}
	r.advanceToEvent(e.Zxid)
	for _, s := range r.tables[watchPersistent][serverPath] {
		r.deliver(s, e)
	}
	if e.Type == EventChildrenChanged || len(r.tables[watchRecursive]) == 0 {
		return
	}
	for p := serverPath; p != ""; p = wire.Parent(p) {
		for _, s := range r.tables[watchRecursive][p] {
			r.deliver(s, e)
		}
	}
}

// end ends every watch of these kinds, because the session ended with err.
func (r *registry) end(err error, kinds ...watchKind) {
	for _, k := range kinds {
		for path := range r.tables[k] {
			r.remove(k, path, &Event{Type: EventEnded, Zxid: -1, Err: err})
		}
	}
}

// remove ends all watches of one kind on one path.
func (r *registry) remove(kind watchKind, path string, last *Event) {
	for _, s := range r.tables[kind][path] {
		e := *last
		e.Path = s.path
		s.end(&e)
	}
	delete(r.tables[kind], path)
}

// drop ends one sink, and removes it.
func (r *registry) drop(kind watchKind, path string, s *sink) {
	s.end(nil)
	rest := slices.DeleteFunc(r.tables[kind][path], func(o *sink) bool { return o == s })
	if len(rest) == 0 {
		delete(r.tables[kind], path)
		return
	}
	r.tables[kind][path] = rest
}

// setWatchesBytesMax bounds the paths of one setWatches frame.
const setWatchesBytesMax = 128 << 10

// batches returns all watched paths as setWatches records of bounded size.
func (r *registry) batches(relativeZxid int64) []wire.SetWatches {
	var out []wire.SetWatches
	var lists [watchKinds][]string
	size := 0
	flush := func() {
		if size > 0 {
			out = append(out, wire.SetWatches{
				RelativeZxid: relativeZxid,
				Data:         wire.NewStrings(lists[watchData]...),
				Exist:        wire.NewStrings(lists[watchExist]...),
				Child:        wire.NewStrings(lists[watchChild]...),
				Persistent:   wire.NewStrings(lists[watchPersistent]...),
				Recursive:    wire.NewStrings(lists[watchRecursive]...),
			})
		}
		lists, size = [watchKinds][]string{}, 0
	}
	for k, table := range r.tables {
		for _, path := range slices.Sorted(maps.Keys(table)) {
			if size+len(path)+4 > setWatchesBytesMax {
				flush()
			}
			lists[k] = append(lists[k], path)
			size += len(path) + 4
		}
	}
	flush()
	return out
}

// initialRequests returns the requests that start every new connection: credentials, then watches.
// The caller holds c.mu.
func (c *Client) initialRequests(server string) []*request {
	var requests []*request
	for _, a := range c.credentials {
		req := c.newAuthRequest(a)
		req.onFinish = func(_ []byte, err error) {
			if errors.Is(err, ErrAuthFailed) && c.final == nil {
				c.endByRefusal(server, fmt.Errorf("scheme %s: %w; check that the server accepts this scheme", a.scheme, errortext.InWords(err)))
			}
		}
		requests = append(requests, c.finishFrame(req))
	}
	persistent := len(c.watches.tables[watchPersistent])+len(c.watches.tables[watchRecursive]) > 0
	batches := c.watches.batches(c.lastZxid)
	suffix := c.watches.beginRenewal(len(batches))
	for i := range batches {
		op := wire.OpSetWatches
		if persistent {
			op = wire.OpSetWatches2
		}
		req := c.newRequest(op)
		if persistent {
			req.frame = batches[i].AppendPersistent(req.frame)
		} else {
			req.frame = batches[i].Append(req.frame)
		}
		req.frame = append(req.frame, suffix...)
		if last := i == len(batches)-1; last && persistent {
			req.onFinish = func(reply []byte, err error) {
				if err == nil {
					c.watches.endRenewal(reply)
				}
			}
		}
		requests = append(requests, c.finishFrame(req))
	}
	return requests
}

// finishFrame fills in the length of req's frame. It is needed only for requests that bypass Client.do.
func (c *Client) finishFrame(req *request) *request {
	req.frame = wire.EndFrame(req.frame, 0)
	return req
}
