package tree

import (
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// WatcherID identifies one client connection of this server. Ids are below 1<<61 and are never reused.
type WatcherID uint64

// EventSink receives events in the order in which clients must see them. It must drop an event that is not Readable
// with the watcher's identities. It must queue every other event before any reply that shows the change that the event
// reports.
type EventSink interface {
	WatchEvent(w WatcherID, ev *Event)
}

// Event is one change as reported to its watchers, which all share the same Event.
type Event struct {
	Type wire.EventType
	Path string
	Zxid int64 // -1 for events that setWatches replays

	acl      *acl // nil when the node was deleted: then every watcher is notified
	settings Settings
	frame    []byte
}

// Readable reports whether a client with these identities may learn of the event.
func (ev *Event) Readable(ids Identities) bool {
	if ev.acl == nil {
		return true
	}
	ok, _ := ev.acl.allows(wire.PermRead, ids, ev.settings)
	return ok
}

// Frame returns the encoded event, including the frame length. It is built once, and
// callers must not modify it.
func (ev *Event) Frame() []byte {
	if ev.frame == nil {
		ev.frame = appendEvent(make([]byte, 0, eventBytes+len(ev.Path)), ev.Type, ev.Path, ev.Zxid)
	}
	return ev.frame
}

// eventBytes is the length of an event's frame without its path.
const eventBytes = wire.FrameHeaderBytes + wire.ReplyHeaderBytes + 12

func appendEvent(dst []byte, kind wire.EventType, path string, z int64) []byte {
	b := wire.ReplyHeader{Xid: wire.XidEvent, Zxid: z}.Append(wire.BeginFrame(dst))
	b = wire.AppendInt(wire.AppendInt(b, int32(kind)), int32(wire.StateSyncConnected))
	return wire.EndFrame(wire.AppendString(b, path), len(dst))
}

// pendingEvent is one step of a transaction that may fire watches. It stores the ACLs that the node and its parent had
// at that step, because a later step may delete either.
type pendingEvent struct {
	kind      wire.EventType
	path      string
	acl       *acl
	parent    string // for creates and deletes
	parentACL *acl
}

// addEvents notes that n was created, or is about to be deleted.
func (t *Tree) addEvents(c *change, kind wire.EventType, n *znode) {
	own := t.acls.byID[n.acl]
	parent := t.acls.byID[n.parent().acl]
	if c.keptInHistory {
		var buffer [pathStackBytes]byte
		t.history.add(c, kind, n.appendPath(buffer[:0]), own, parent)
	}
	if c.watched {
		path := n.path()
		t.events = append(t.events, pendingEvent{kind: kind, path: path, acl: own, parent: wire.Parent(path), parentACL: parent})
	}
}

// addDataEvent notes that the data of n, which has this path, has changed.
func (t *Tree) addDataEvent(c *change, n *znode, path []byte) {
	own := t.acls.byID[n.acl]
	if c.keptInHistory {
		t.history.add(c, wire.EventNodeDataChanged, path, own, nil)
	}
	if c.watched {
		t.events = append(t.events, pendingEvent{kind: wire.EventNodeDataChanged, path: string(path), acl: own})
	}
}

// fire notifies watchers of a transaction's steps in order. For each step, it fires the data watches on the node. If
// the step is a delete, it also fires the child watches on the node. If the step is a create or a delete, it then fires
// the child watches on the parent.
func (r *WatchRegistry) fire(z zxid.Zxid, settings Settings, steps []pendingEvent, sink EventSink) {
	delivered := 0
	for i := range steps {
		if delivered >= directEventsMax {
			if batches, ok := sink.(BatchSink); ok {
				r.fireBatch(z, settings, steps[i:], batches)
				return
			}
		}
		s := &steps[i]
		ids := r.takeData(s.path, r.scratch[:0])
		if s.kind == wire.EventNodeDeleted {
			ids = r.child.take(s.path, ids)
		}
		delivered += len(ids)
		ids = sortedUnique(ids)
		r.deliver(ids, Event{Type: s.kind, Path: s.path, Zxid: int64(z), acl: s.acl, settings: settings}, sink)
		if changesList(s.kind, s.path) {
			ids = r.child.take(s.parent, ids[:0])
			delivered += len(ids)
			r.deliver(ids, Event{
				Type: wire.EventNodeChildrenChanged, Path: s.parent, Zxid: int64(z), acl: s.parentACL,
				settings: settings,
			}, sink)
		}
		r.scratch = ids[:0]
	}
}

func (r *WatchRegistry) deliver(ids []WatcherID, ev Event, sink EventSink) {
	if len(ids) == 0 {
		return
	}
	shared := ev // allocated only if there are watchers
	for _, id := range ids {
		sink.WatchEvent(id, &shared)
	}
}
