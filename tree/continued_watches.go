package tree

import (
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ContinueWatches gives a connection the watches that another one had at req.RelativeZxid, and returns a cursor on all events that these
// have got since. The tree must have those events. req.Data also has the exists watches. A one-shot watch that has fired is not set,
// unless its znode is missing: only the cursor can tell whether that existed in between. It needs the same locks as MissedEvents.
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
