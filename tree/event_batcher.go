package tree

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// watcherGroup stands for watchers that get the same events: those with a persistent watch on one path.
type watcherGroup struct {
	watchers int32
	events   []int32
	bytes    int
}

// subscriber is a watcher's part of a batch.
type subscriber struct {
	id            WatcherID
	oneShot       watcherGroup // the events of its one-shot watches
	watcherGroups []*watcherGroup
}

// batcher builds an EventBatch. It visits each watch once, however many events the watch gets.
type batcher struct {
	registry    *WatchRegistry
	zxid        zxid.Zxid
	batch       *EventBatch
	at, below   map[*pathWatches]*watcherGroup // for events at the watched path, and for those of its descendants
	subscribers map[WatcherID]*subscriber
	order       []*subscriber

	parent         string          // the parent of the last event's path
	ancestorGroups []*watcherGroup // the groups that watch that parent or one of its ancestors recursively
	recipients     []*watcherGroup // the groups that get the next event
}

// fireBatch has the same effect as fire.
func (r *WatchRegistry) fireBatch(z zxid.Zxid, settings Settings, steps []pendingEvent, sink BatchSink) {
	b := batcher{
		registry:    r,
		zxid:        z,
		batch:       &EventBatch{settings: settings},
		at:          make(map[*pathWatches]*watcherGroup),
		below:       make(map[*pathWatches]*watcherGroup),
		subscribers: make(map[WatcherID]*subscriber),
	}
	for i := range steps {
		s := &steps[i]
		b.addRecursiveWatchers(s.path)
		b.addWatchers(&r.data, s.path)
		if s.kind == wire.EventNodeDeleted {
			b.addWatchers(&r.child, s.path)
		}
		b.add(s.kind, s.path, s.acl)
		if changesList(s.kind, s.path) {
			b.addWatchers(&r.child, s.parent)
			b.add(wire.EventNodeChildrenChanged, s.parent, s.parentACL)
		}
	}
	for _, s := range b.order {
		events := &Events{Batch: b.batch}
		for _, group := range append(s.watcherGroups, &s.oneShot) {
			if len(group.events) > 0 {
				events.lists = append(events.lists, group.events)
				events.Bytes = min(events.Bytes+group.bytes, len(b.batch.frames))
			}
		}
		sink.WatchEvents(s.id, events)
	}
}

func (b *batcher) subscriber(id WatcherID) *subscriber {
	s := b.subscribers[id]
	if s == nil {
		s = &subscriber{id: id, oneShot: watcherGroup{watchers: 1}}
		b.subscribers[id], b.order = s, append(b.order, s)
	}
	return s
}

func (b *batcher) subscribe(id WatcherID, group *watcherGroup) {
	s := b.subscriber(id)
	s.watcherGroups = append(s.watcherGroups, group)
	group.watchers++
}

// addWatchers adds the watchers of path to those of the next event, and removes their one-shot watches.
func (b *batcher) addWatchers(table *watchTable, path string) {
	watches := table.paths[path]
	if watches == nil {
		return
	}
	if b.at[watches] == nil {
		group := &watcherGroup{}
		for e := range watches.all {
			if e.mode() == modeOneShot {
				b.recipients = append(b.recipients, &b.subscriber(e.id()).oneShot)
			} else {
				b.subscribe(e.id(), group)
			}
		}
		b.registry.scratch = table.take(path, b.registry.scratch[:0])
		if group.watchers == 0 {
			return
		}
		b.at[watches] = group
	}
	b.recipients = append(b.recipients, b.at[watches])
}

// addRecursiveWatchers adds the recursive watchers of path's ancestors.
func (b *batcher) addRecursiveWatchers(path string) {
	if len(b.registry.recursive.count) == 0 || isUnlisted(path) {
		return
	}
	if parent := wire.Parent(path); parent != b.parent {
		b.parent, b.ancestorGroups = parent, b.ancestorGroups[:0]
		for ancestor := range b.registry.recursive.candidates(parent) {
			if watches := b.registry.data.paths[ancestor]; watches != nil && b.recursive(watches).watchers > 0 {
				b.ancestorGroups = append(b.ancestorGroups, b.below[watches])
			}
		}
	}
	b.recipients = append(b.recipients, b.ancestorGroups...)
}

func (b *batcher) recursive(watches *pathWatches) *watcherGroup {
	if b.below[watches] == nil {
		b.below[watches] = &watcherGroup{}
		for _, e := range watches.entries {
			if e.mode()&modeRecursive != 0 {
				b.subscribe(e.id(), b.below[watches])
			}
		}
	}
	return b.below[watches]
}

// add adds an event for the groups in b.recipients.
func (b *batcher) add(kind wire.EventType, path string, acl *acl) {
	if len(b.recipients) == 0 {
		return
	}
	batch := b.batch
	ev := batchedEvent{acl: acl, kind: kind, start: uint32(len(batch.frames))}
	batch.frames = appendEvent(slices.Grow(batch.frames, eventBytes+len(path)), kind, path, int64(b.zxid))
	ev.end = uint32(len(batch.frames))
	for _, group := range b.recipients {
		group.events, group.bytes = append(group.events, int32(len(batch.events))), group.bytes+int(ev.end-ev.start)
		ev.watches += group.watchers
	}
	batch.events, b.recipients = append(batch.events, ev), b.recipients[:0]
}
