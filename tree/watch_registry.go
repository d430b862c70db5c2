package tree

import (
	"cmp"
	"hash/maphash"
	"iter"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/wire"
)

// WatchKind says to which table a one-shot watch belongs.
type WatchKind uint8

// The kinds of one-shot watches.
const (
	WatchNone  WatchKind = iota
	WatchData            // getData, exists
	WatchChild           // getChildren
)

// watchMode is a bit set, because a client can watch a path in several modes.
type watchMode uint8

const (
	modeOneShot watchMode = 1 << iota
	modePersistent
	modeRecursive
	modeAll = modeOneShot | modePersistent | modeRecursive
)

// watchEntry packs a WatcherID, its modes and a bit for watcherPaths into eight bytes.
type watchEntry uint64

const (
	entryRound = 1 << 3 // says in which round of sweeping the entry was listed; see watcherPaths
	entryBits  = 4      // the bits below the WatcherID
)

func (e watchEntry) id() WatcherID   { return WatcherID(e >> entryBits) }
func (e watchEntry) mode() watchMode { return watchMode(e) & modeAll }

// pathWatches are the watches on one path in one table, sorted by watcher.
type pathWatches struct {
	path    string
	entries []watchEntry

	// removed counts the entries without a mode. They stay until they are the majority, because deleting each one
	// immediately would take quadratic time when all watchers leave.
	removed int
}

// count returns the number of watchers.
func (p *pathWatches) count() int { return len(p.entries) - p.removed }

// all yields the entries that were not removed.
func (p *pathWatches) all(yield func(watchEntry) bool) {
	for _, e := range p.entries {
		if e.mode() != 0 && !yield(e) {
			return
		}
	}
}

// insert adds an entry at the position that find has returned.
func (p *pathWatches) insert(i int, e watchEntry) {
	if i < len(p.entries) && p.entries[i].mode() == 0 {
		p.entries[i] = e
		p.removed--
		return
	}
	p.entries = slices.Insert(p.entries, i, e)
}

// noteRemoved counts an entry that has lost its last mode.
func (p *pathWatches) noteRemoved() {
	p.removed++
	if 2*p.removed > len(p.entries) {
		p.entries = slices.DeleteFunc(p.entries, func(e watchEntry) bool { return e.mode() == 0 })
		p.removed = 0
	}
}

// find returns the position of a watcher's entry, or where to insert it; p may be nil.
func (p *pathWatches) find(id WatcherID) (int, bool) {
	if p == nil {
		return 0, false
	}
	i, found := slices.BinarySearchFunc(p.entries, id, func(e watchEntry, id WatcherID) int { return cmp.Compare(e.id(), id) })
	return i, found && p.entries[i].mode() != 0
}

// watchTable holds the data watches or the child watches, with a reverse index.
type watchTable struct {
	paths    map[string]*pathWatches
	watchers map[WatcherID]*watcherPaths
	oldLists map[WatcherID][]*pathWatches // the lists that are being swept, by watcher
	total    int
	// pathMemory is what the paths take, without their entries.
	pathMemory int64
}

// watcherPaths lists the paths that one client watches. A one-shot watch that fires leaves a stale element in the list.
// Once the stale elements outnumber the live ones, a round of sweeping begins, which moves the live elements to a new
// list. Each new watch sweeps only a few elements, because a client can have millions.
type watcherPaths struct {
	list   []*pathWatches // the paths of entries with this round's bit; watchTable.oldLists has the others
	memory int64
	live   int32
	round  uint8 // entryRound or 0
}

const (
	sweepSlack  = 16 // stale elements that are tolerated before a round of sweeping begins
	sweepAtOnce = 4  // the elements that each new watch sweeps
)

func newWatchTable() watchTable {
	return watchTable{paths: make(map[string]*pathWatches), watchers: make(map[WatcherID]*watcherPaths),
		oldLists: make(map[WatcherID][]*pathWatches)}
}

// add adds modes to a watch and returns those that are new.
func (t *watchTable) add(id WatcherID, path []byte, mode watchMode) watchMode {
	invariant.Assert(id < 1<<(64-entryBits), "a watcher id is too large")
	p := t.paths[string(path)]
	if p == nil {
		p = &pathWatches{path: string(path)}
		t.paths[p.path] = p
		t.pathMemory += watchedPathBytes + int64(len(path))
	}
	i, found := p.find(id)
	if found {
		added := mode &^ p.entries[i].mode()
		p.entries[i] |= watchEntry(mode)
		return added
	}
	w := t.watchers[id]
	if w == nil {
		w = &watcherPaths{}
		t.watchers[id] = w
	}
	t.sweep(id, w)
	p.insert(i, watchEntry(id)<<entryBits|watchEntry(w.round)|watchEntry(mode))
	t.total++
	w.list = append(w.list, p)
	w.live++
	w.memory += WatchBytes(len(path))
	return mode
}

// sweep drops some stale elements, and duplicates of paths that were watched again after their watch had fired.
func (t *watchTable) sweep(id WatcherID, w *watcherPaths) {
	old := t.oldLists[id]
	if len(old) == 0 {
		if len(w.list) <= 2*int(w.live)+sweepSlack {
			return
		}
		old, w.list, w.round = w.list, nil, w.round^entryRound
	}
	for range min(sweepAtOnce, len(old)) {
		p := old[len(old)-1]
		old = old[:len(old)-1]
		if i, found := p.find(id); found && uint8(p.entries[i])&entryRound != w.round {
			p.entries[i] ^= entryRound
			w.list = append(w.list, p)
		}
	}
	if t.oldLists[id] = old; len(old) == 0 {
		delete(t.oldLists, id)
	}
}

// forget notes that a watcher's entry was removed from p.
func (t *watchTable) forget(id WatcherID, p *pathWatches) {
	t.total--
	w := t.watchers[id]
	w.live--
	w.memory -= WatchBytes(len(p.path))
	if w.live == 0 {
		delete(t.watchers, id)
		delete(t.oldLists, id)
	}
}

// drop removes modes from a watcher's entry and returns those that it had; p may be nil.
func (t *watchTable) drop(id WatcherID, p *pathWatches, mode watchMode) watchMode {
	i, found := p.find(id)
	if !found {
		return 0
	}
	had := p.entries[i].mode() & mode
	p.entries[i] &^= watchEntry(mode)
	if p.entries[i].mode() == 0 {
		p.noteRemoved()
		t.forget(id, p)
		t.dropEmpty(p)
	}
	return had
}

func (t *watchTable) dropEmpty(p *pathWatches) {
	if len(p.entries) == 0 {
		delete(t.paths, p.path)
		t.pathMemory -= watchedPathBytes + int64(len(p.path))
		*p = pathWatches{} // stale elements of watchers' lists must not keep its memory
	}
}

// take appends the watchers of path to ids and removes their one-shot watches.
func (t *watchTable) take(path string, ids []WatcherID) []WatcherID {
	p := t.paths[path]
	if p == nil {
		return ids
	}
	kept := p.entries[:0]
	for e := range p.all {
		ids = append(ids, e.id())
		if e &^= watchEntry(modeOneShot); e.mode() != 0 {
			kept = append(kept, e)
		} else {
			t.forget(e.id(), p)
		}
	}
	p.entries = kept
	p.removed = 0
	t.dropEmpty(p)
	return ids
}

// remove looks at no more than 'limit' of a watcher's paths, and removes its watches on them. It returns the paths on
// which it has removed a recursive watch, and whether the watcher has more watches.
func (t *watchTable) remove(id WatcherID, limit int) (recursive []string, more bool) {
	w := t.watchers[id]
	for ; w != nil && w.live > 0; limit-- {
		if limit == 0 {
			return recursive, true
		}
		if len(w.list) == 0 {
			w.list = t.oldLists[id]
			delete(t.oldLists, id)
		}
		last := len(w.list) - 1
		p := w.list[last]
		w.list = w.list[:last]
		if path := p.path; t.drop(id, p, modeAll)&modeRecursive != 0 {
			recursive = append(recursive, path)
		}
	}
	return recursive, false
}

// WatchRegistry holds the watches of one server's connections. It is not part of the replicated state.
type WatchRegistry struct {
	data, child watchTable
	recursive   recursivePaths
	scratch     []WatcherID
	largest     WatcherID // the connection with the most watch memory; see Admits
}

// recursivePaths counts the recursive watches by a hash of their path. For an event, the registry scans the parent's
// path once to find the ancestors that may be watched. The result is cached for further events with the same parent.
type recursivePaths struct {
	seed     maphash.Seed
	count    map[uint64]int
	parent   string
	watchers []WatcherID // recursive watchers of parent and its ancestors
}

func (r *recursivePaths) add(path string, n int) {
	h := maphash.String(r.seed, path)
	if r.count[h] += n; r.count[h] == 0 {
		delete(r.count, h)
	}
	r.parent, r.watchers = "", r.watchers[:0]
}

// candidates yields those paths, among the given path and its ancestors, that may have a recursive watch.
func (r *recursivePaths) candidates(path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if len(path) > 1 && !yield(pathRoot) {
			return
		}
		var h maphash.Hash
		h.SetSeed(r.seed)
		for from, to := 0, 1; to <= len(path); to++ {
			if to < len(path) && path[to] != '/' {
				continue
			}
			h.WriteString(path[from:to])
			if from = to; r.count[h.Sum64()] > 0 && !yield(path[:to]) {
				return
			}
		}
	}
}

// NewWatchRegistry returns an empty registry.
func NewWatchRegistry() *WatchRegistry {
	recursive := recursivePaths{seed: maphash.MakeSeed(), count: make(map[uint64]int)}
	return &WatchRegistry{data: newWatchTable(), child: newWatchTable(), recursive: recursive}
}

func (r *WatchRegistry) empty() bool { return r.data.total == 0 && r.child.total == 0 }

// Add registers a one-shot watch from a ReadResult.
func (r *WatchRegistry) Add(id WatcherID, kind WatchKind, path []byte) {
	switch kind {
	case WatchData:
		r.data.add(id, path, modeOneShot)
	case WatchChild:
		r.child.add(id, path, modeOneShot)
	}
}

// AddPersistent registers a watch of addWatch.
func (r *WatchRegistry) AddPersistent(id WatcherID, mode wire.AddWatchMode, path []byte) {
	if mode == wire.WatchPersistent {
		r.data.add(id, path, modePersistent)
		r.child.add(id, path, modePersistent)
	} else if r.data.add(id, path, modeRecursive) != 0 {
		r.recursive.add(string(path), 1)
	}
}

// watchesAtOnce is how many watches are removed or listed at once, which takes less than a millisecond.
const watchesAtOnce = 1000

// RemoveWatcher removes all watches of a connection.
func (r *WatchRegistry) RemoveWatcher(id WatcherID) {
	for r.RemoveSome(id) {
	}
}

// RemoveSome removes some watches of a connection, and reports whether there are more.
func (r *WatchRegistry) RemoveSome(id WatcherID) (more bool) {
	recursive, more := r.data.remove(id, watchesAtOnce)
	for _, path := range recursive {
		r.recursive.add(path, -1)
	}
	if !more {
		_, more = r.child.remove(id, watchesAtOnce)
	}
	return more
}

// watcherModes returns the modes that a WatcherType covers in each table.
func watcherModes(kind wire.WatcherType) (data, child watchMode) {
	switch kind {
	case wire.WatcherChildren:
		return 0, modeOneShot
	case wire.WatcherData:
		return modeOneShot, 0
	case wire.WatcherPersistent:
		return modePersistent, modePersistent
	case wire.WatcherPersistentRecursive:
		return modeRecursive, 0
	}
	return modeAll, modeAll
}

// Has reports whether a connection has a watch of the type on exactly this path.
func (r *WatchRegistry) Has(id WatcherID, kind wire.WatcherType, path []byte) bool {
	data, child := watcherModes(kind)
	return r.data.has(id, path, data) || r.child.has(id, path, child)
}

func (t *watchTable) has(id WatcherID, path []byte, mode watchMode) bool {
	p := t.paths[string(path)]
	i, found := p.find(id)
	return found && p.entries[i].mode()&mode != 0
}

// Remove removes a connection's watches of the type on exactly this path and reports whether there were any.
func (r *WatchRegistry) Remove(id WatcherID, kind wire.WatcherType, path []byte) bool {
	dataMode, childMode := watcherModes(kind)
	had := r.data.drop(id, r.data.paths[string(path)], dataMode)
	if had&modeRecursive != 0 {
		r.recursive.add(string(path), -1)
	}
	return had|r.child.drop(id, r.child.paths[string(path)], childMode) != 0
}

// takeData collects the watchers of a data event at path.
func (r *WatchRegistry) takeData(path string, ids []WatcherID) []WatcherID {
	ids = r.data.take(path, ids)
	if len(r.recursive.count) == 0 || isUnlisted(path) {
		return ids
	}
	above := &r.recursive
	if parent := wire.Parent(path); parent != above.parent {
		above.parent, above.watchers = parent, above.watchers[:0]
		for ancestor := range above.candidates(parent) {
			above.watchers = r.data.appendRecursive(above.watchers, ancestor)
		}
	}
	return append(ids, above.watchers...)
}

func (t *watchTable) appendRecursive(ids []WatcherID, path string) []WatcherID {
	p := t.paths[path]
	if p == nil {
		return ids
	}
	for _, e := range p.entries {
		if e.mode()&modeRecursive != 0 {
			ids = append(ids, e.id())
		}
	}
	return ids
}

func sortedUnique(ids []WatcherID) []WatcherID {
	slices.Sort(ids)
	return slices.Compact(ids)
}

// DataWatchCounts returns the connections, paths and watches of the data table, for the four-letter word wchs.
func (r *WatchRegistry) DataWatchCounts() (connections, paths, total int) {
	return len(r.data.watchers), len(r.data.paths), r.data.total
}

// Count returns the number of watches in both tables.
func (r *WatchRegistry) Count() int { return r.data.total + r.child.total }

// ForEachDataWatch calls fn for every data watch, in any order. From time to time it calls the function 'pause'. The
// registry may change during that call.
func (r *WatchRegistry) ForEachDataWatch(fn func(path string, id WatcherID), pause func()) {
	n := 0
	for path, p := range r.data.paths {
		for e := range p.all {
			fn(path, e.id())
		}
		if n += len(p.entries); n >= watchesAtOnce {
			n = 0
			pause()
		}
	}
}

// WatchesOf yields the paths that a connection watches, each with its kind: data, children or recursive. They come in
// any order, and one may come twice. It calls the function 'pause' as ForEachDataWatch does.
func (r *WatchRegistry) WatchesOf(id WatcherID, pause func()) iter.Seq2[string, string] {
	return func(yield func(path, kind string) bool) {
		_ = r.data.watchesOf(id, "data", pause, yield) && r.child.watchesOf(id, "children", pause, yield)
	}
}

func (t *watchTable) watchesOf(id WatcherID, kind string, pause func(), yield func(path, kind string) bool) bool {
	w := t.watchers[id]
	if w == nil {
		return true
	}
	// These slices keep their elements during a pause, because a sweep copies the live ones to a new list.
	for _, list := range [][]*pathWatches{w.list, t.oldLists[id]} {
		for n, p := range list {
			if n%watchesAtOnce == watchesAtOnce-1 {
				pause()
			}
			i, found := p.find(id)
			if !found {
				continue
			}
			mode := p.entries[i].mode()
			if mode&^modeRecursive != 0 && !yield(p.path, kind) || mode&modeRecursive != 0 && !yield(p.path, "recursive") {
				return false
			}
		}
	}
	return true
}
