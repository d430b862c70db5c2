package tree

import (
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ContinueWatches sets the watches of a connection that a sidecar has moved to this server. req lists the watches that
// the connection had at req.RelativeZxid; req.Data also includes the watches that "exists" requests have set. The
// result is a cursor on all events for these watches since then. The tree must still have those events.
//
// A one-shot watch that has fired since then is not set again. The exception is a data watch on a missing znode. It is
// always set, because only the cursor can tell whether the znode existed in between. ContinueWatches needs the same
// locks as MissedEvents.
func (t *Tree) ContinueWatches(w *WatchRegistry, id WatcherID, req *wire.SetWatches) *MissedEvents {
	since := zxid.Zxid(req.RelativeZxid)
	m := t.newCursor(req, Absence{Since: since})
	m.data = m.setOf(req.Data, func(path []byte) (mayHaveFired bool) {
		n := t.node(path)
		if n != nil && n.revision().mzxid > since {
			return true
		}
		w.Add(id, WatchData, path)
		return t.mayHaveVanished(path, since)
	})
	m.child = m.setOf(req.Child, func(path []byte) (hasFired bool) {
		if n := t.node(path); n == nil || n.pzxid() > since {
			return true
		}
		w.Add(id, WatchChild, path)
		return false
	})
	w.addPersistent(id, req)
	w.compareWithLargest(id)
	t.protectChunks(m)
	return m
}
