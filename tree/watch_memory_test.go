package tree

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

// liveBytes returns the size of the heap after a garbage collection.
func liveBytes() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestMemoryOfWatches checks the figures in docs/reference/limits.md: 132 bytes for a watch on its own
// path, including 18 for the path, 88 bytes for the only watch of a client, and 28 for each further watcher of a path. The limits
// leave a margin for other Go releases.
func TestMemoryOfWatches(t *testing.T) {
	longtests.SkipUnderRace(t)
	const n = 100_000
	for _, test := range []struct {
		name     string
		add      func(w *WatchRegistry, i int)
		bytesMax int64
	}{
		{"paths of one watcher", func(w *WatchRegistry, i int) {
			w.Add(1, WatchData, []byte(fmt.Sprintf("/services/%08d", i)))
		}, 170},
		{"watchers of one path", func(w *WatchRegistry, i int) {
			w.Add(WatcherID(i+1), WatchData, []byte("/config"))
		}, 115},
		{"many watchers of the same paths", func(w *WatchRegistry, i int) {
			w.Add(WatcherID(i/300+1), WatchData, []byte(fmt.Sprintf("/services/%08d", i%300)))
		}, 32},
	} {
		before := liveBytes()
		w := NewWatchRegistry()
		for i := range n {
			test.add(w, i)
		}
		each := (liveBytes() - before) / n
		t.Logf("%s: %d bytes a watch", test.name, each)
		if each > test.bytesMax {
			t.Errorf("%s: %d bytes a watch, at most %d", test.name, each, test.bytesMax)
		}
		if counted := w.Bytes() / n; counted < each*3/4 || counted > each*5/4 {
			t.Errorf("%s: %d bytes a watch are counted, but it takes %d", test.name, counted, each)
		}
		for i := range n {
			w.RemoveWatcher(WatcherID(i + 1))
		}
		if w.Bytes() != 0 {
			t.Errorf("%s: %d bytes are counted without a watch", test.name, w.Bytes())
		}
	}
}
