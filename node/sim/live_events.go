package sim

import (
	"slices"
	"sort"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// liveEvents holds the events that a watcher would get if it were never disconnected. Every server has such a watcher in its
// registry, and the first server to apply a record adds its events.
type liveEvents struct {
	list []tree.Event

	through zxid.Zxid // the last record that has added events, or that a start has replayed
	by      *server   // the server that has added the events of that record; the field 'run' says in which of its runs
	run     uint64

	unknown [][2]zxid.Zxid // ranges of records that no server has applied with watches, so their events are unknown
}

// liveWatcher is the id of the watcher that fills liveEvents. No connection has this id.
const liveWatcher tree.WatcherID = 1 << 59

// installWatcher adds the watcher to a server that has replayed its log.
func (l *liveEvents) installWatcher(watches *tree.WatchRegistry, applied zxid.Zxid) {
	watches.AddPersistent(liveWatcher, wire.WatchRecursive, []byte("/"))
	for _, t := range topics {
		watches.AddPersistent(liveWatcher, t.mode, []byte(t.path))
	}
	if applied > l.through {
		l.unknown = append(l.unknown, [2]zxid.Zxid{l.through + 1, applied})
		l.through = applied
		l.by = nil
	}
}

// WatchEvent implements tree.EventSink.
func (h recordingClients) WatchEvent(id tree.WatcherID, ev *tree.Event) {
	if id != liveWatcher {
		h.Service.WatchEvent(id, ev)
		return
	}
	l, z := &h.s.w.live, zxid.Zxid(ev.Zxid)
	if z > l.through {
		l.through, l.by, l.run = z, h.s, h.s.run
	}
	if z == l.through && l.by == h.s && l.run == h.s.run {
		l.list = append(l.list, *ev)
	}
}

// firstIndexAfter returns the index of the first event after record z.
func (l *liveEvents) firstIndexAfter(z zxid.Zxid) int {
	return sort.Search(len(l.list), func(i int) bool { return zxid.Zxid(l.list[i].Zxid) > z })
}

func (l *liveEvents) covers(z zxid.Zxid) bool {
	return !slices.ContainsFunc(l.unknown, func(span [2]zxid.Zxid) bool { return span[0] <= z && z <= span[1] })
}
