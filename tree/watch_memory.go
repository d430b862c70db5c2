package tree

// These constants estimate the memory that watches take; see TestMemoryOfWatches.
const (
	watchedPathBytes = 102 // for each watched path, in addition to its length
	watcherBytes     = 64  // for each watcher, in each table
	watchEntryBytes  = 28  // per watcher and path, with its share of stale and removed entries
)

// WatchBytes returns the memory of a watch whose path has no other watch.
func WatchBytes(pathBytes int) int64 { return watchedPathBytes + watchEntryBytes + int64(pathBytes) }

// Bytes estimates the memory of all watches.
func (r *WatchRegistry) Bytes() int64 {
	return r.data.bytes() + r.child.bytes()
}

func (t *watchTable) bytes() int64 {
	return t.pathMemory + int64(len(t.watchers))*watcherBytes + int64(t.total)*watchEntryBytes
}

// Of returns how many watches a connection has, and the sum of their WatchBytes.
func (r *WatchRegistry) Of(id WatcherID) (count int, bytes int64) {
	for _, w := range [...]*watcherPaths{r.data.watchers[id], r.child.watchers[id]} {
		if w != nil {
			count, bytes = count+int(w.live), bytes+w.memory
		}
	}
	return count, bytes
}

// Admits reports whether a connection may add a watch, given a limit on the memory of all watches; 0 means no limit.
// Beyond the limit, it refuses a new watch only if the connection would then use more than half as much memory as the
// connection that uses the most. So a client that leaks watches does not block the others. A watch is always admitted
// if the connection already has one on the same path in the same table (data or child).
func (r *WatchRegistry) Admits(id WatcherID, kind WatchKind, path []byte, limit int64) bool {
	more := WatchBytes(len(path))
	total := r.Bytes() + more
	if limit == 0 || total <= limit/2 {
		return true
	}
	own, largestBytes := r.compareWithLargest(id)
	if total <= limit || own+more <= largestBytes/2 {
		return true
	}
	if kind == WatchChild {
		return r.child.has(id, path, modeAll)
	}
	return r.data.has(id, path, modeAll)
}

// compareWithLargest returns the bytes of a connection's watches, and those of the largest known watcher. If this
// connection has more, it becomes the largest known watcher.
func (r *WatchRegistry) compareWithLargest(id WatcherID) (own, largestBytes int64) {
	_, own = r.Of(id)
	_, largestBytes = r.Of(r.largest)
	if own > largestBytes {
		r.largest = id
	}
	return own, max(own, largestBytes)
}
