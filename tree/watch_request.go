package tree

import (
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// WatchRequest answers the operations of wire.ClassWatch for a connection. It appends the reply's
// body to dst. For setWatches, missed events go to sink first.
func (t *Tree) WatchRequest(
	w *WatchRegistry, id WatcherID, op wire.OpCode, body []byte, sink EventSink, dst []byte,
) ([]byte, wire.ErrorCode) {
	r := wire.NewReader(body)
	switch op {
	case wire.OpSetWatches, wire.OpSetWatches2:
		var req wire.SetWatches
		if op == wire.OpSetWatches {
			req.Decode(&r)
		} else {
			req.DecodePersistent(&r)
		}
		if !r.OK() || !req.Whole() {
			return dst, wire.ErrMarshalling
		}
		t.setWatches(w, id, &req, sink)
		w.compareWithLargest(id)
		return dst, wire.OK
	case wire.OpAddWatch, wire.OpCheckWatches, wire.OpRemoveWatches:
		var req wire.PathModeRequest
		req.Decode(&r)
		if !r.OK() {
			return dst, wire.ErrMarshalling
		}
		if op == wire.OpAddWatch {
			return addWatch(w, id, &req, dst)
		}
		kind := wire.WatcherType(req.Mode)
		switch {
		case !kind.Valid(), req.Path == nil && op == wire.OpCheckWatches:
			return dst, wire.ErrMarshalling
		case op == wire.OpCheckWatches && !w.Has(id, kind, req.Path),
			op == wire.OpRemoveWatches && !w.Remove(id, kind, req.Path):
			return dst, wire.ErrNoWatcher
		}
		return dst, wire.OK
	}
	return dst, wire.ErrUnimplemented
}

func addWatch(w *WatchRegistry, id WatcherID, req *wire.PathModeRequest, dst []byte) ([]byte, wire.ErrorCode) {
	mode := wire.AddWatchMode(req.Mode)
	if mode != wire.WatchPersistent && mode != wire.WatchRecursive {
		return dst, wire.ErrMarshalling
	}
	if req.Path == nil {
		return dst, wire.ErrBadArguments
	}
	w.AddPersistent(id, mode, req.Path)
	return wire.AppendInt(dst, int32(wire.OK)), wire.OK
}

// setWatches registers the watches of a reconnected client again and sends it the events that it
// missed. It does so even for znodes that the client may no longer read, because the client's copy
// is outdated anyway. Paths are sent back as valid UTF-8, which strict clients require.
func (t *Tree) setWatches(w *WatchRegistry, id WatcherID, req *wire.SetWatches, sink EventSink) {
	notify := func(kind wire.EventType, path []byte) {
		sink.WatchEvent(id, &Event{Type: kind, Path: strings.ToValidUTF8(string(path), "\uFFFD"), Zxid: -1})
	}
	renew := func(paths wire.Strings, kind WatchKind, changed wire.EventType, last func(*znode) zxid.Zxid) {
		for path := range paths.All {
			switch n := t.node(path); {
			case n == nil:
				notify(wire.EventNodeDeleted, path)
			case int64(last(n)) > req.RelativeZxid:
				notify(changed, path)
			default:
				w.Add(id, kind, path)
			}
		}
	}
	renew(req.Data, WatchData, wire.EventNodeDataChanged, func(n *znode) zxid.Zxid { return n.revision().mzxid })
	for path := range req.Exist.All {
		if n := t.node(path); n != nil {
			notify(wire.EventNodeCreated, path)
		} else {
			w.Add(id, WatchData, path)
		}
	}
	renew(req.Child, WatchChild, wire.EventNodeChildrenChanged, (*znode).pzxid)
	w.addPersistent(id, req)
}

// addPersistent registers the persistent and the recursive watches of a setWatches request.
func (r *WatchRegistry) addPersistent(id WatcherID, req *wire.SetWatches) {
	for path := range req.Persistent.All {
		r.AddPersistent(id, wire.WatchPersistent, path)
	}
	for path := range req.Recursive.All {
		r.AddPersistent(id, wire.WatchRecursive, path)
	}
}
