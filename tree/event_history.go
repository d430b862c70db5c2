package tree

import (
	"slices"
	"sort"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	// The history drops its oldest events a chunk at a time. A history with a small limit uses smaller chunks, so that
	// it still has at least eventChunksMin of them.
	eventChunkBytesMax = 64 << 10
	eventChunksMin     = 8

	pastEventBytes = 32
)

// pastEvent is one step of a transaction, with the ACLs of that moment. It has no pointers, so the garbage collector skips it.
type pastEvent struct {
	zxid           zxid.Zxid
	clock          int64  // see historyClock
	acl, parentACL uint32 // in eventChunk.acls
	pathEnd        uint32 // in eventChunk.paths; the path begins where the previous one ends
	kind           uint8
	settings       Settings
}

// eventChunk holds the events of whole transactions. It is only appended to, so a copy of the struct can be read without a lock.
type eventChunk struct {
	number   uint32
	events   []pastEvent
	paths    []byte
	acls     []*acl
	aclBytes int64 // the memory of the ACLs that it keeps alive
}

// bytes returns the memory of the chunk.
func (c *eventChunk) bytes() int64 {
	return int64(cap(c.events)*pastEventBytes+cap(c.paths)) + c.aclBytes
}

// usedBytes returns the part of its memory that is filled.
func (c *eventChunk) usedBytes() int64 {
	return int64(len(c.events)*pastEventBytes+len(c.paths)) + c.aclBytes
}

// allocateLike gives an empty chunk a little more capacity than its predecessor has used, so that it seldom has to grow.
func (c *eventChunk) allocateLike(previous *eventChunk) {
	c.events = make([]pastEvent, 0, len(previous.events)*17/16)
	c.paths = make([]byte, 0, len(previous.paths)*17/16)
}

func (c *eventChunk) pathStart(i int) uint32 {
	if i == 0 {
		return 0
	}
	return c.events[i-1].pathEnd
}

func (c *eventChunk) path(i int) []byte { return c.paths[c.pathStart(i):c.events[i].pathEnd] }

func (c *eventChunk) last() *pastEvent { return &c.events[len(c.events)-1] }

// slotOf returns the position of an ACL in the chunk, and adds it if necessary. The chunk cannot refer to an ACL by its
// id, because ids are reused.
func (c *eventChunk) slotOf(a *acl) uint32 {
	if a.chunk != c.number {
		a.chunk = c.number
		a.slot = uint32(len(c.acls))
		c.acls = append(c.acls, a)
		c.aclBytes += aclMemory(len(a.raw))
	}
	return a.slot
}

// historyClock measures the age of events. It adds up the milliseconds between transactions of the same epoch, so it
// never compares the clocks of two leaders. Like session timeouts, it stands still while there is no leader.
type historyClock struct {
	now    int64
	timeMs int64 // of the last transaction
	epoch  zxid.Epoch
}

func (c *historyClock) advance(z zxid.Zxid, timeMs int64) {
	if timeMs == 0 { // a configuration has no time
		return
	}
	if c.timeMs != 0 && z.Epoch() == c.epoch {
		c.now += max(0, timeMs-c.timeMs)
	}
	c.timeMs = timeMs
	c.epoch = z.Epoch()
}

// eventHistory holds the events of all recent transactions, watched or not, so that they can be replayed to clients
// that reconnect (design note "Servers remember recent events"). Like digestLog, it is not part of the replicated state
// or of snapshots.
type eventHistory struct {
	bytesMax   int64 // 0 if the tree keeps no events
	chunkBytes int64

	full            []*eventChunk
	fullBytes       int64
	open            eventChunk
	cursorsReadUpTo uint32 // a cursor may read the chunks up to this number, so their memory is not reused

	// The number of events and ACLs in the open chunk before the current transaction.
	committedEvents, committedACLs int

	floor pastEvent // the newest event that was dropped; only its zxid and clock matter
	clock historyClock
}

// KeepEvents makes the tree remember the events of later transactions, for MissedEvents. The tree drops the oldest
// events, so that the rest take at most bytesMax plus one chunk of about 64 KiB. A new or restored tree keeps no events
// until KeepEvents is called.
func (t *Tree) KeepEvents(bytesMax int64) {
	t.history.bytesMax = bytesMax
	t.history.chunkBytes = min(eventChunkBytesMax, bytesMax/eventChunksMin)
	t.history.forget(t.lastApplied)
}

// KeptEventBytes returns the memory of the events that the tree remembers, and its limit.
func (t *Tree) KeptEventBytes() (used, limit int64) {
	return t.history.fullBytes + t.history.open.bytes(), t.history.bytesMax
}

func (h *eventHistory) enabled() bool { return h.bytesMax > 0 }

// forget drops all events. The history begins again after record z.
func (h *eventHistory) forget(z zxid.Zxid) {
	h.full = nil
	h.fullBytes = 0
	h.floor = pastEvent{zxid: z, clock: h.clock.now}
	h.openNext()
}

func (h *eventHistory) openNext() {
	h.open = eventChunk{number: h.open.number + 1}
	h.committedEvents = 0
	h.committedACLs = 0
}

// add notes a step of the current transaction. parent is nil for a change of data.
func (h *eventHistory) add(c *change, kind wire.EventType, path []byte, own, parent *acl) {
	chunk := &h.open
	chunk.paths = append(chunk.paths, path...)

	// The event is filled in place, because copying a struct right after writing its small fields stalls the CPU.
	chunk.events = append(chunk.events, pastEvent{})
	e := chunk.last()
	e.zxid = c.zxid
	e.clock = h.clock.now
	e.pathEnd = uint32(len(chunk.paths))
	e.kind = uint8(kind)
	e.settings = c.settings
	e.acl = chunk.slotOf(own)
	if parent != nil {
		e.parentACL = chunk.slotOf(parent)
	}
}

// undo drops the events of the current transaction.
func (h *eventHistory) undo() {
	chunk := &h.open
	chunk.events = chunk.events[:h.committedEvents]
	chunk.paths = chunk.paths[:chunk.pathStart(h.committedEvents)]
	for _, a := range chunk.acls[h.committedACLs:] {
		a.chunk = 0
		chunk.aclBytes -= aclMemory(len(a.raw))
	}
	chunk.acls = slices.Delete(chunk.acls, h.committedACLs, len(chunk.acls))
	if h.oversized(chunk) {
		chunk.events = append([]pastEvent(nil), chunk.events...)
		chunk.paths = append([]byte(nil), chunk.paths...)
	}
}

// oversized reports whether a large transaction has made a chunk much larger than usual.
func (h *eventHistory) oversized(chunk *eventChunk) bool {
	return chunk.bytes()-chunk.aclBytes > 2*h.chunkBytes
}

// commit ends the current transaction.
func (h *eventHistory) commit() {
	h.committedEvents = len(h.open.events)
	h.committedACLs = len(h.open.acls)
	if h.committedEvents > 0 && h.open.usedBytes() >= h.chunkBytes {
		h.closeChunk()
	}
}

func (h *eventHistory) closeChunk() {
	closed := h.open
	h.full = append(h.full, &closed)
	h.fullBytes += closed.bytes()
	h.openNext()
	for h.fullBytes > h.bytesMax {
		oldest := h.full[0]
		h.full[0] = nil
		h.full = h.full[1:]
		h.fullBytes -= oldest.bytes()
		h.floor = *oldest.last()
		if oldest.number > h.cursorsReadUpTo && !h.oversized(oldest) {
			h.open.events = oldest.events[:0]
			h.open.paths = oldest.paths[:0]
		}
	}
	if h.open.events == nil && !h.oversized(&closed) {
		h.open.allocateLike(&closed)
	}
}

// oldestChunk returns the number of the oldest chunk that the history still has.
func (h *eventHistory) oldestChunk() uint32 { return h.open.number - uint32(len(h.full)) }

// eventRange selects the events whose zxid is greater than the field 'since', and that are not older than fromClock,
// which is a reading of the historyClock.
type eventRange struct {
	since     zxid.Zxid
	fromClock int64
}

func (r eventRange) has(e *pastEvent) bool { return e.zxid > r.since && e.clock >= r.fromClock }

// covers reports whether the history has all events of a range.
func (h *eventHistory) covers(r eventRange) bool { return !r.has(&h.floor) }

// chunksOf returns the chunks that have events of a range, and the position of the first such event in the first chunk.
func (h *eventHistory) chunksOf(r eventRange) (chunks []*eventChunk, first int) {
	from := sort.Search(len(h.full), func(i int) bool { return r.has(h.full[i].last()) })
	chunks = append(chunks, h.full[from:]...)
	if open := h.open; len(open.events) > 0 && r.has(open.last()) {
		chunks = append(chunks, &open)
	}
	if len(chunks) == 0 {
		return nil, 0
	}
	events := chunks[0].events
	return chunks, sort.Search(len(events), func(i int) bool { return r.has(&events[i]) })
}
