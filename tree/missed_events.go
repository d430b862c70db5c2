package tree

import (
	"iter"
	"math"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Absence says which events a client that has reconnected may have missed.
type Absence struct {
	Since    zxid.Zxid // the client has the events up to this transaction
	AgeMsMax int64     // older events are left out; 0 means no limit
	Exists   bool      // also fire "exists" watches for znodes that were created and deleted again
}

// MissedEvents is a cursor on the events that a client's watches have missed. It needs no lock on the tree.
type MissedEvents struct {
	chunks []*eventChunk
	first  int // the first event in the first chunk

	// The cursor makes two passes over the events. The first pass serves the watches that "exists" requests have set:
	// it finds the creation of each vanished znode, which is one that was created and deleted again. The second pass
	// serves the other watches. The order matters because clients pass every event to all watchers of its path. If such
	// a creation came last, a recursive watcher would believe that the deleted znode exists.
	vanished map[string]bool
	chunk    int
	at       int

	data, child           map[string]bool // one-shot watches that may have fired; see ContinueWatches
	persistent, recursive map[string]bool
	recursiveLengths      []int // the lengths of the recursively watched paths, in ascending order

	bytes int
	cost  int   // the cost of the current call of Step
	event Event // reused, with its frame
}

const (
	cursorBytes     = 1 << 10 // the memory of a cursor, without its paths and its list of chunks
	cursorPathBytes = 40      // the memory for each path, in addition to its length
)

// SessionBeginning returns the zxid at which a session began, for replaying events: all remembered events after it
// happened during the session. It is 0 if the session came from a snapshot or from another cluster.
func (t *Tree) SessionBeginning(id uint64) (z zxid.Zxid, exists bool) {
	s := t.sessions[id]
	if s == nil {
		return 0, false
	}
	return s.began, true
}

// HasEvents reports whether the tree remembers all the events that the Absence describes.
func (t *Tree) HasEvents(a Absence) bool {
	return t.replaysSince(a.Since) && t.history.covers(t.rangeOf(a))
}

// replaysSince reports whether events can be replayed from the zxid z on. They cannot while the tree is a copy, because
// its events then have the zxids of another cluster.
func (t *Tree) replaysSince(z zxid.Zxid) bool {
	return t.history.enabled() && t.mirror.phase == wire.MirrorNone && z <= t.lastApplied
}

func (t *Tree) rangeOf(a Absence) eventRange {
	if a.AgeMsMax == 0 {
		return eventRange{since: a.Since, fromClock: math.MinInt64}
	}
	return eventRange{since: a.Since, fromClock: t.history.clock.now - a.AgeMsMax}
}

// MissedEvents returns a cursor on the remembered events that the Absence describes, for the watches that req has just
// set again. It returns nil if there cannot be any. Like WatchRequest, it needs the lock of the watches as well as read
// access to the tree.
func (t *Tree) MissedEvents(req *wire.SetWatches, a Absence) *MissedEvents {
	if !t.replaysSince(a.Since) {
		return nil
	}
	m := t.newCursor(req, a)
	if a.Exists && len(m.chunks) > 0 {
		m.vanished = m.setOf(req.Exist, func(path []byte) bool { return t.mayHaveVanished(path, a.Since) })
	}
	if m.Done() {
		return nil
	}
	t.protectChunks(m)
	return m
}

// newCursor returns a cursor for the persistent and recursive watches of req.
func (t *Tree) newCursor(req *wire.SetWatches, a Absence) *MissedEvents {
	m := &MissedEvents{}
	m.chunks, m.first = t.history.chunksOf(t.rangeOf(a))
	m.at = m.first
	m.bytes = cursorBytes + 8*cap(m.chunks)
	if len(m.chunks) == 0 {
		return m
	}
	m.persistent = m.setOf(req.Persistent, nil)
	m.recursive = m.setOf(req.Recursive, nil)
	for path := range req.Recursive.All {
		m.recursiveLengths = append(m.recursiveLengths, len(path))
	}
	slices.Sort(m.recursiveLengths)
	m.recursiveLengths = slices.Compact(m.recursiveLengths)
	return m
}

// protectChunks keeps the history from reusing the memory that a cursor has yet to read.
func (t *Tree) protectChunks(m *MissedEvents) {
	if !m.Done() {
		t.history.cursorsReadUpTo = t.history.open.number
	}
}

// setOf returns the set of the paths for which the function 'wanted' returns true. If that function is nil, the set has
// all paths.
func (m *MissedEvents) setOf(paths wire.Strings, wanted func([]byte) bool) map[string]bool {
	set := map[string]bool{}
	for path := range paths.All {
		if wanted == nil || wanted(path) {
			set[string(path)] = true
			m.bytes += cursorPathBytes + len(path)
		}
	}
	return set
}

// mayHaveVanished reports whether a znode is missing, but may have existed after z.
func (t *Tree) mayHaveVanished(path []byte, z zxid.Zxid) bool {
	if t.node(path) != nil {
		return false
	}
	parent := t.parentOf(path)
	return parent == nil || parent.pzxid() > z
}

// Bytes returns the memory of the cursor itself.
func (m *MissedEvents) Bytes() int { return m.bytes }

// Dropped yields the chunks that t's history has dropped, but that this cursor still keeps in memory, the oldest first.
// It yields each chunk's number, which is the same for all cursors, and its size in bytes. The caller needs read access
// to t.
func (m *MissedEvents) Dropped(t *Tree) iter.Seq2[uint32, int64] {
	return func(yield func(uint32, int64) bool) {
		for _, chunk := range m.chunks {
			if chunk.number >= t.history.oldestChunk() || !yield(chunk.number, chunk.bytes()) {
				return
			}
		}
	}
}

// Done reports whether the cursor has passed all events.
func (m *MissedEvents) Done() bool {
	watches := len(m.data) + len(m.child) + len(m.persistent) + len(m.recursive)
	return len(m.vanished) == 0 && (m.chunk == len(m.chunks) || watches == 0)
}

// Step passes the next events to the function 'send', until they total about bytesMax bytes or the budget of one call
// is used up. An event is valid only until that function returns. Like an EventSink, the function must drop the events
// that the client may not see.
func (m *MissedEvents) Step(bytesMax int, send func(*Event)) {
	m.cost = 0
	counted := func(ev *Event) {
		bytesMax -= len(ev.frame)
		send(ev)
	}
	for !m.Done() && m.cost < eventsCostMax && bytesMax > 0 {
		if len(m.vanished) > 0 {
			m.stepVanished(counted)
		} else {
			m.stepWatched(counted)
		}
	}
}

// next returns the event at the cursor, and advances.
func (m *MissedEvents) next() (chunk *eventChunk, e *pastEvent, path string) {
	chunk = m.chunks[m.chunk]
	e, path = &chunk.events[m.at], alias(chunk.path(m.at))
	m.at++
	if m.at == len(chunk.events) {
		m.chunk++
		m.at = 0
	}
	m.cost += 1 + pathCost(len(path))
	return chunk, e, path
}

// stepVanished fires an "exists" watch if the next event created the watched znode. The watch stays in the
// WatchRegistry, because the cursor runs without the lock that is needed to remove it. That does no harm, because
// clients ignore an event for which they have no watcher.
func (m *MissedEvents) stepVanished(send func(*Event)) {
	chunk, e, path := m.next()
	if wire.EventType(e.kind) == wire.EventNodeCreated && m.vanished[path] {
		delete(m.vanished, path)
		send(m.eventOf(wire.EventNodeCreated, path, -1, chunk.acls[e.acl], e.settings))
	}
	if len(m.vanished) == 0 || m.chunk == len(m.chunks) {
		m.vanished = nil
		m.chunk = 0
		m.at = m.first
	}
}

// stepWatched replays the next event: it sends what WatchRegistry.fire would have sent for this client's watches.
func (m *MissedEvents) stepWatched(send func(*Event)) {
	chunk, e, path := m.next()
	kind := wire.EventType(e.kind)
	fired := takeOneShot(m.data, path)
	if kind == wire.EventNodeDeleted && takeOneShot(m.child, path) {
		fired = true
	}
	if fired || m.persistent[path] || m.watchedFromAbove(path) {
		send(m.eventOf(kind, path, int64(e.zxid), chunk.acls[e.acl], e.settings))
	}
	if !changesList(kind, path) || len(m.child)+len(m.persistent) == 0 {
		return
	}
	if parent := wire.Parent(path); takeOneShot(m.child, parent) || m.persistent[parent] {
		send(m.eventOf(wire.EventNodeChildrenChanged, parent, int64(e.zxid), chunk.acls[e.parentACL], e.settings))
	}
}

// takeOneShot removes a watch, and reports whether there was one.
func takeOneShot(watches map[string]bool, path string) bool {
	had := watches[path]
	if had {
		delete(watches, path)
	}
	return had
}

// watchedFromAbove reports whether there is a recursive watch on path or on one of its ancestors.
func (m *MissedEvents) watchedFromAbove(path string) bool {
	if isUnlisted(path) {
		return m.recursive[path]
	}
	for _, n := range m.recursiveLengths {
		if n > len(path) {
			break
		}
		m.cost++
		if endsAtName := n == 1 || n == len(path) || path[n] == '/'; n == 0 || !endsAtName {
			continue
		}
		m.cost += pathCost(n)
		if m.recursive[path[:n]] {
			return true
		}
	}
	return false
}

// aclCheckCost is the assumed cost of checking a client's identities against an ACL, because the cursor does not know
// them.
const aclCheckCost = 8

func (m *MissedEvents) eventOf(kind wire.EventType, path string, z int64, a *acl, settings Settings) *Event {
	if a.world&wire.PermRead == 0 {
		m.cost += aclCheckCost + len(a.networks)
	}
	frame := appendEvent(m.event.frame[:0], kind, path, z)
	m.event = Event{Type: kind, Path: path, Zxid: z, acl: a, settings: settings, frame: frame}
	return &m.event
}
