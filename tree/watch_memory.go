package tree

// What watches take in memory; see TestMemoryOfWatches.
const (
	watchedPathBytes = 50 // and the path
	watchEntryBytes  = 80
)

// WatchBytes returns what a watch takes that shares its path with no other.
func WatchBytes(pathBytes int) int64 { return watchedPathBytes + watchEntryBytes + int64(pathBytes) }

// Bytes estimates the memory of all watches.
func (r *WatchRegistry) Bytes() int64 {
	return r.data.pathMemory + r.child.pathMemory + int64(r.Count())*watchEntryBytes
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
