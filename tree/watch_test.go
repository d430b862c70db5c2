package tree

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/zabkeeper/zabkeeper/wire"
)

// eventStrings formats each event as one word, without its zxid.
func eventStrings(events []firedEvent) []string {
	var words []string
	for _, e := range events {
		words = append(words, fmt.Sprintf("%d:%s(%s)", e.watcher, map[wire.EventType]string{
			wire.EventNodeCreated: "Created", wire.EventNodeDeleted: "Deleted",
			wire.EventNodeDataChanged: "Data", wire.EventNodeChildrenChanged: "Children",
		}[e.kind], e.path))
	}
	return words
}

func (f *fixture) wantEvents(name string, want ...string) {
	f.t.Helper()
	for _, e := range f.events {
		if e.zxid != int64(f.lastZxid) {
			f.t.Errorf("%s: event zxid %x, want %x", name, e.zxid, uint64(f.lastZxid))
		}
	}
	if got := eventStrings(f.takeEvents()); !reflect.DeepEqual(got, want) {
		f.t.Errorf("%s: got %v, want %v", name, got, want)
	}
}

func (f *fixture) request(w WatcherID, op wire.OpCode, body []byte) wire.ErrorCode {
	f.t.Helper()
	_, code := f.tree.WatchRequest(f.watches, w, op, body, f, nil)
	return code
}

func pathMode(path string, mode int32) []byte {
	return (&wire.PathModeRequest{Path: []byte(path), Mode: mode}).Append(nil)
}

func TestOneShotWatches(t *testing.T) {
	f := newFixture(t)
	f.mustCreate("/w", "", 0)
	f.watch(1, wire.OpGetData, "/w")
	f.watch(2, wire.OpExists, "/w")
	f.set("/w", "x", -1)
	f.wantEvents("set", "1:Data(/w)", "2:Data(/w)")
	f.set("/w", "x", -1)
	f.wantEvents("set again")
	f.watch(1, wire.OpExists, "/w/c")
	f.watch(1, wire.OpGetChildren, "/w")
	f.mustCreate("/w/c", "", 0)
	f.wantEvents("create", "1:Created(/w/c)", "1:Children(/w)")
	f.watch(1, wire.OpGetChildren2, "/w")
	f.set("/w/c", "", -1)
	f.mustCreate("/w/c/d", "", 0)
	f.delete("/w/c/d", -1)
	f.wantEvents("child data and grandchildren")
	f.watch(1, wire.OpGetData, "/w/c")
	f.watch(1, wire.OpGetChildren, "/w/c")
	f.watch(3, wire.OpGetChildren, "/w/c")
	f.delete("/w/c", -1)
	f.wantEvents("delete", "1:Deleted(/w/c)", "3:Deleted(/w/c)", "1:Children(/w)")
	f.watch(1, wire.OpGetData, "/gone")
	f.watch(1, wire.OpGetChildren, "/gone")
	f.mustCreate("/gone", "", 0)
	f.wantEvents("failed reads register nothing")
	f.watch(1, wire.OpGetData, "/gone")
	f.setACL("/gone", openACL, -1)
	f.wantEvents("setACL")
	f.watches.RemoveWatcher(1)
	f.set("/gone", "", -1)
	f.wantEvents("connection closed")
	if got := f.watches.Count(); got != 0 {
		t.Errorf("watches left: got %d, want 0", got)
	}
}

func TestPersistentAndRecursiveWatches(t *testing.T) {
	f := newFixture(t)
	f.mustCreate("/w", "", 0)
	for mode, code := range map[int32]wire.ErrorCode{2: wire.ErrMarshalling, -1: wire.ErrMarshalling} {
		if got := f.request(1, wire.OpAddWatch, pathMode("/w", mode)); got != code {
			t.Errorf("addWatch mode %d: got %v, want %v", mode, got, code)
		}
	}
	// A path that no znode can have is accepted, as in ZooKeeper, although the watch never fires.
	if got := f.request(3, wire.OpAddWatch, pathMode("/w/", 0)); got != wire.OK {
		t.Errorf("addWatch of a bad path: got %v", got)
	}
	f.watches.RemoveWatcher(3)
	f.request(1, wire.OpAddWatch, pathMode("/w", 0))
	f.request(1, wire.OpAddWatch, pathMode("/w", 1))
	f.request(2, wire.OpAddWatch, pathMode("/", 1))
	f.watch(1, wire.OpGetData, "/w")
	f.watch(1, wire.OpGetChildren, "/w")
	f.mustCreate("/w/x", "", 0)
	f.wantEvents("create", "1:Created(/w/x)", "2:Created(/w/x)", "1:Children(/w)")
	for range 2 {
		f.set("/w", "", -1)
		f.wantEvents("set", "1:Data(/w)", "2:Data(/w)")
	}
	f.mustCreate("/w/x/y", "", 0)
	f.wantEvents("grandchild", "1:Created(/w/x/y)", "2:Created(/w/x/y)")
	f.apply(OpMulti, multiBody(
		subOp{wire.OpDelete, pathVersion("/w/x/y", -1)}, subOp{wire.OpDelete, pathVersion("/w/x", -1)},
		subOp{wire.OpDelete, pathVersion("/w", -1)},
	))
	f.wantEvents("multi", "1:Deleted(/w/x/y)", "2:Deleted(/w/x/y)", "1:Deleted(/w/x)", "2:Deleted(/w/x)",
		"1:Children(/w)",
		"1:Deleted(/w)", "2:Deleted(/w)")
	if got := f.request(1, wire.OpRemoveWatches, pathMode("/w", 5)); got != wire.OK {
		t.Errorf("remove recursive: got %v", got)
	}
	f.mustCreate("/w", "", 0)
	f.mustCreate("/w/x", "", 0)
	f.events = f.events[2:] // of /w, as before
	f.wantEvents("persistent stays", "2:Created(/w/x)", "1:Children(/w)")
	for _, test := range []struct {
		op   wire.OpCode
		kind int32
		want wire.ErrorCode
	}{
		{wire.OpCheckWatches, 4, wire.OK}, {wire.OpCheckWatches, 5, wire.ErrNoWatcher},
		{wire.OpCheckWatches, 1, wire.ErrNoWatcher},
		{wire.OpCheckWatches, 2, wire.ErrNoWatcher}, {wire.OpCheckWatches, 3, wire.OK},
		{wire.OpCheckWatches, 6, wire.ErrMarshalling},
		{wire.OpRemoveWatches, 0, wire.ErrMarshalling}, {wire.OpRemoveWatches, 4, wire.OK},
		{wire.OpRemoveWatches, 3, wire.ErrNoWatcher},
	} {
		if got := f.request(1, test.op, pathMode("/w", test.kind)); got != test.want {
			t.Errorf("%v type %d: got %v, want %v", test.op, test.kind, got, test.want)
		}
	}
	f.watches.RemoveWatcher(2)
	if len(f.watches.recursive.count) != 0 || f.watches.Count() != 0 {
		t.Errorf("left: %d recursive, %d in all", len(f.watches.recursive.count), f.watches.Count())
	}
}

func TestSetWatchesCatchUp(t *testing.T) {
	f := newFixture(t)
	for _, path := range []string{"/same", "/set", "/kids", "/gone"} {
		f.mustCreate(path, "", 0)
	}
	seen := int64(f.lastZxid)
	f.set("/set", "", -1)
	f.mustCreate("/kids/k", "", 0)
	f.mustCreate("/new", "", 0)
	f.delete("/gone", -1)
	req := wire.SetWatches{
		RelativeZxid: seen,
		Data:         wire.NewStrings("/same", "/set", "/gone", "/kids"),
		Exist:        wire.NewStrings("/new", "/later"),
		Child:        wire.NewStrings("/same", "/set", "/gone", "/kids"),
		Persistent:   wire.NewStrings("/set"),
		Recursive:    wire.NewStrings("/new"),
	}
	if code := f.request(1, wire.OpSetWatches2, req.AppendPersistent(nil)); code != wire.OK {
		t.Fatalf("setWatches2: %v", code)
	}
	for _, e := range f.events {
		if e.zxid != -1 {
			t.Errorf("catch-up zxid: got %d, want -1", e.zxid)
		}
	}
	got, want := eventStrings(f.takeEvents()), []string{"1:Data(/set)", "1:Deleted(/gone)", "1:Created(/new)",
		"1:Deleted(/gone)", "1:Children(/kids)"}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("catch-up: got %v, want %v", got, want)
	}
	f.set("/same", "", -1)
	f.wantEvents("data registered", "1:Data(/same)")
	f.mustCreate("/later", "", 0)
	f.wantEvents("exist registered", "1:Created(/later)")
	f.mustCreate("/same/k", "", 0)
	f.wantEvents("child registered", "1:Children(/same)")
	f.set("/set", "", -1)
	f.wantEvents("persistent registered", "1:Data(/set)")
	f.mustCreate("/new/k", "", 0)
	f.wantEvents("recursive registered", "1:Created(/new/k)")
	if code := f.request(1, wire.OpSetWatches, req.AppendPersistent(nil)[:20]); code != wire.ErrMarshalling {
		t.Errorf("cut setWatches: got %v", code)
	}
}

// A client that reconnects is also notified about outdated nodes that it may no longer read. It
// gets the path as valid UTF-8, which every client accepts.
func TestSetWatchesReportsUnreadableNodes(t *testing.T) {
	f := newFixture(t)
	f.apply(OpCreate, createBody("/secret", "", 0, wire.NewACLs(aclOf(wire.PermAll, "digest", "u:h"))))
	sink := &readSink{}
	req := wire.SetWatches{Data: wire.NewStrings("/secret", "/\xd5x"), Exist: wire.NewStrings("/secret"),
		Child: wire.NewStrings("/secret")}
	f.tree.WatchRequest(f.watches, 1, wire.OpSetWatches, req.Append(nil), sink, nil)
	if want := []string{"/secret", "/\uFFFDx", "/secret", "/secret"}; !reflect.DeepEqual(sink.paths, want) {
		t.Errorf("got %q, want %q", sink.paths, want)
	}
}

// readSink collects the events that a client without identities may read.
type readSink struct{ paths []string }

func (s *readSink) WatchEvent(_ WatcherID, ev *Event) {
	if ev.Readable(Identities{}) {
		s.paths = append(s.paths, ev.Path)
	}
}

func TestEventsAreFilteredByACL(t *testing.T) {
	f := newFixture(t)
	w, sink := NewWatchRegistry(), &readSink{}
	w.AddPersistent(1, wire.WatchRecursive, []byte("/"))
	w.AddPersistent(1, wire.WatchPersistent, []byte("/"))
	private := wire.NewACLs(wire.WorldAnyone(wire.PermCreate | wire.PermWrite))
	for i, body := range [][]byte{createBody("/p", "", 0, private), createBody("/p/c", "", 0, openACL)} {
		txn := f.transaction(OpCreate, body)
		f.tree.Apply(f.lastZxid+1, &txn, w, sink, &f.res)
		if f.res.Err != wire.OK {
			t.Fatalf("create %d: %v", i, f.res.Err)
		}
	}
	if want := []string{"/", "/p/c"}; !reflect.DeepEqual(sink.paths, want) {
		t.Errorf("got %v, want %v", sink.paths, want)
	}
	ev := Event{Path: "/p", acl: f.tree.acls.byID[f.tree.nodes.find("/p").acl]}
	if !ev.Readable(NewIdentities([]Identity{Super})) {
		t.Error("super may read everything")
	}
}

func TestEventFrame(t *testing.T) {
	ev := &Event{Type: wire.EventNodeDataChanged, Path: "/a", Zxid: 3}
	want := []byte("\x00\x00\x00\x1e\xff\xff\xff\xff\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x03\x00\x00\x00\x02/a")
	if got := ev.Frame(); !bytes.Equal(got, want) || &got[0] != &ev.Frame()[0] {
		t.Errorf("got %x, want %x", got, want)
	}
}

func TestManyWatchersOfOnePath(t *testing.T) {
	f := newFixture(t)
	f.mustCreate("/w", "", 0)
	for w := WatcherID(10_000); w > 0; w-- {
		f.watch(w, wire.OpGetData, "/w")
	}
	f.set("/w", "", -1)
	if len(f.events) != 10_000 || f.events[0].watcher != 1 || f.events[9999].watcher != 10_000 {
		t.Errorf("got %d events", len(f.events))
	}
}

// TestLeavingWatchersAreRemovedTogether: moving the remaining entries for each watcher that leaves would take quadratic time.
func TestLeavingWatchersAreRemovedTogether(t *testing.T) {
	const watchers = 1000
	registry := NewWatchRegistry()
	for id := range WatcherID(watchers) {
		registry.Add(id, WatchData, []byte("/w"))
	}
	p := registry.data.paths["/w"]
	moves := 0
	for id := range WatcherID(watchers - 1) {
		before := len(p.entries)
		registry.RemoveWatcher(id)
		if len(p.entries) != before {
			moves += before
		}
		if p.count() != registry.Count() || len(p.entries) > 2*p.count() {
			t.Fatalf("%d entries stand for %d of %d watches", len(p.entries), p.count(), registry.Count())
		}
	}
	if moves > 2*watchers {
		t.Errorf("%d entries were visited to remove %d", moves, watchers)
	}
}

// watchModel is a simple reference implementation of a registry: a set of (table, path, watcher, mode).
type watchModel map[watchKey]bool

type watchKey struct {
	child bool
	path  string
	w     WatcherID
	mode  watchMode
}

func TestWatchRegistryAgainstModel(t *testing.T) {
	paths := []string{"/", "/a", "/a/b", "/c"}
	rapid.Check(t, func(rt *rapid.T) {
		registry, m := NewWatchRegistry(), watchModel{}
		for range rapid.IntRange(1, 200).Draw(rt, "steps") {
			path := rapid.SampledFrom(paths).Draw(rt, "path")
			w := WatcherID(rapid.IntRange(1, 3).Draw(rt, "watcher"))
			switch rapid.IntRange(0, 6).Draw(rt, "step") {
			case 0:
				registry.Add(w, WatchData, []byte(path))
				m[watchKey{false, path, w, modeOneShot}] = true
			case 1:
				registry.Add(w, WatchChild, []byte(path))
				m[watchKey{true, path, w, modeOneShot}] = true
			case 2:
				registry.AddPersistent(w, wire.WatchPersistent, []byte(path))
				m[watchKey{false, path, w, modePersistent}] = true
				m[watchKey{true, path, w, modePersistent}] = true
			case 3:
				registry.AddPersistent(w, wire.WatchRecursive, []byte(path))
				m[watchKey{false, path, w, modeRecursive}] = true
			case 4:
				registry.RemoveWatcher(w)
				for key := range m {
					if key.w == w {
						delete(m, key)
					}
				}
			case 5:
				kind := wire.WatcherType(rapid.IntRange(1, 5).Draw(rt, "kind"))
				if got, want := registry.Remove(w, kind, []byte(path)), m.remove(w, kind, path); got != want {
					rt.Fatalf("remove %d of %d on %s: got %v, want %v", kind, w, path, got, want)
				}
			case 6:
				got, want := sortedUnique(registry.takeData(path, nil)), m.take(path)
				if fmt.Sprint(got) != fmt.Sprint(want) {
					rt.Fatalf("data event on %s: got %v, want %v", path, got, want)
				}
			}
			recursive := 0
			for key := range m {
				if key.mode == modeRecursive {
					recursive++
				}
			}
			for _, n := range registry.recursive.count {
				recursive -= n
			}
			if recursive != 0 {
				rt.Fatalf("recursive watches: %d more than counted", recursive)
			}
			for id, list := range registry.data.watchers {
				if len(list.list) > 2*int(list.live)+sweepSlack+1 {
					rt.Fatalf("watcher %d: %d elements in the reverse index for %d watches", id, len(list.list), list.live)
				}
			}
		}
		for w := range WatcherID(4) {
			registry.RemoveWatcher(w)
		}
		if len(registry.data.paths)+len(registry.child.paths)+len(registry.data.watchers)+len(registry.child.watchers)+registry.Count() != 0 {
			rt.Fatalf("the registry is not empty after all watches were removed")
		}
	})
}

func (m watchModel) remove(w WatcherID, kind wire.WatcherType, path string) bool {
	had := false
	for key := range m {
		match := kind == wire.WatcherAny ||
			kind == wire.WatcherChildren && key.child && key.mode == modeOneShot ||
			kind == wire.WatcherData && !key.child && key.mode == modeOneShot ||
			kind == wire.WatcherPersistent && key.mode == modePersistent ||
			kind == wire.WatcherPersistentRecursive && key.mode == modeRecursive
		if key.w == w && key.path == path && match {
			delete(m, key)
			had = true
		}
	}
	return had
}

func (m watchModel) take(path string) []WatcherID {
	var ids []WatcherID
	for key := range m {
		if key.child {
			continue
		}
		above := key.path == "/" || len(path) > len(key.path) && path[:len(key.path)] == key.path && path[len(key.path)] == '/'
		if key.path == path || key.mode == modeRecursive && above {
			ids = append(ids, key.w)
		}
		if key.path == path && key.mode == modeOneShot {
			delete(m, key)
		}
	}
	return sortedUnique(ids)
}

// A connection that keeps renewing its watches must not use more and more memory.
func TestFiredWatchesAreSwept(t *testing.T) {
	registry := NewWatchRegistry()
	registry.Add(1, WatchData, []byte("/stays"))
	registry.Add(2, WatchData, []byte("/busy"))
	for i := range 1000 {
		path := "/busy"
		if i%2 == 0 {
			path = fmt.Sprintf("/once%d", i)
		}
		registry.Add(1, WatchData, []byte(path))
		registry.takeData(path, nil)
	}
	registry.Add(1, WatchData, []byte("/busy"))
	if w := registry.data.watchers[1]; len(w.list)+len(registry.data.oldLists[1]) > 3*sweepSlack {
		t.Errorf("reverse index: got %d elements for 2 watches", len(w.list)+len(registry.data.oldLists[1]))
	}
	var got []string
	registry.ForEachDataWatch(func(path string, id WatcherID) { got = append(got, fmt.Sprint(path, id)) }, func() {})
	slices.Sort(got)
	if want := []string{"/busy1", "/stays1"}; !reflect.DeepEqual(got, want) {
		t.Errorf("left: got %v, want %v", got, want)
	}
	if connections, paths, total := registry.DataWatchCounts(); connections != 1 || paths != 2 || total != 2 {
		t.Errorf("counts: got %d, %d, %d, want 1, 2, 2", connections, paths, total)
	}
	registry.RemoveWatcher(1)
	if registry.Count() != 0 || len(registry.data.paths) != 0 {
		t.Errorf("left over: %d watches on %d paths", registry.Count(), len(registry.data.paths))
	}
}

// TestManyWatches: a client's watches are listed and removed in pieces, and the registry can change in between.
func TestManyWatches(t *testing.T) {
	const pieces = 5
	registry := NewWatchRegistry()
	for i := range pieces * watchesAtOnce {
		registry.Add(1, WatchData, fmt.Appendf(nil, "/old%d", i))
		registry.Add(1, WatchChild, fmt.Appendf(nil, "/old%d", i))
	}
	registry.Add(2, WatchData, []byte("/stays"))
	paused, listed := 0, 0
	registry.ForEachDataWatch(func(path string, _ WatcherID) {
		if !strings.HasPrefix(path, "/new") {
			listed++
		}
	}, func() {
		registry.Add(2, WatchData, fmt.Appendf(nil, "/new%d", paused))
		paused++
	})
	if paused < pieces || listed != pieces*watchesAtOnce+1 {
		t.Errorf("%d watches were listed with %d pauses", listed, paused)
	}
	for more := true; more; {
		before := registry.Count()
		more = registry.RemoveSome(1)
		if removed := before - registry.Count(); removed > 2*watchesAtOnce {
			t.Errorf("%d watches were removed at once", removed)
		}
	}
	if left := registry.Count(); left != 1+paused {
		t.Errorf("%d watches are left, want %d", left, 1+paused)
	}
}

// TestWatchedPathsAreSwept: whatever clients watch and whatever fires, the list of a client's paths stays complete, and
// not much longer than necessary.
func TestWatchedPathsAreSwept(t *testing.T) {
	registry := NewWatchRegistry()
	random := rand.New(rand.NewPCG(1, 2))
	for range 200_000 {
		id, path := WatcherID(1+random.IntN(3)), fmt.Sprintf("/%d", random.IntN(300))
		switch random.IntN(8) {
		case 0:
			registry.takeData(path, nil)
		case 1:
			registry.Remove(id, wire.WatcherAny, []byte(path))
		default:
			registry.Add(id, WatchData, []byte(path))
		}
		if w := registry.data.watchers[id]; w != nil && len(w.list)+len(registry.data.oldLists[id]) > 5*int(w.live)+5*sweepSlack {
			t.Fatalf("%d and %d elements for %d watches", len(w.list), len(registry.data.oldLists[id]), w.live)
		}
	}
	for id := WatcherID(1); id <= 3; id++ {
		registry.RemoveWatcher(id)
	}
	if registry.Count() != 0 || len(registry.data.paths) != 0 {
		t.Errorf("%d watches on %d paths are left", registry.Count(), len(registry.data.paths))
	}
}

func TestWatchRequestsWithNulls(t *testing.T) {
	f := newFixture(t)
	null := nullPath()
	for _, test := range []struct {
		op   wire.OpCode
		body []byte
		want wire.ErrorCode
	}{
		{wire.OpSetWatches, append(make([]byte, 8), "\xff\xff\xff\xff\x00\x00\x00\x00\x00\x00\x00\x00"...),
			wire.ErrMarshalling},
		{wire.OpSetWatches, append(make([]byte, 8),
			"\x00\x00\x00\x01\xff\xff\xff\xff\x00\x00\x00\x00\x00\x00\x00\x00"...), wire.ErrMarshalling},
		{wire.OpSetWatches, make([]byte, 20), wire.OK},
		{wire.OpCheckWatches, append(null, 0, 0, 0, 3), wire.ErrMarshalling},
		{wire.OpRemoveWatches, append(null, 0, 0, 0, 3), wire.ErrNoWatcher},
		{wire.OpAddWatch, append(null, 0, 0, 0, 0), wire.ErrBadArguments},
	} {
		_, got := f.tree.WatchRequest(f.watches, 3, test.op, test.body, f, nil)
		if got != test.want || len(f.takeEvents()) != 0 || f.watches.Count() != 0 {
			t.Errorf("%v %q: got %v, %d watches; want %v and none", test.op, test.body, got, f.watches.Count(), test.want)
		}
	}
}

func TestWatchesOfOneConnection(t *testing.T) {
	r := NewWatchRegistry()
	r.Add(1, WatchData, []byte("/data"))
	r.Add(1, WatchData, []byte("/fired"))
	r.Add(2, WatchData, []byte("/other"))
	r.AddPersistent(1, wire.WatchPersistent, []byte("/both"))
	r.AddPersistent(1, wire.WatchRecursive, []byte("/deep"))
	r.takeData("/fired", nil)
	var got []string
	for path, kind := range r.WatchesOf(1, func() {}) {
		got = append(got, path+" "+kind)
	}
	require.ElementsMatch(t, []string{"/data data", "/both data", "/both children", "/deep recursive"}, got)
}
