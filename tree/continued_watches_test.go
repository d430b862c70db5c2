package tree

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestContinuedWatchesEqualLiveWatches(t *testing.T) {
	paths := []string{"/a", "/a/b", "/a/b/c", "/ab", "/b", "/b/c"}
	f, r := newFixtureWithHistory(t, 8000), rand.New(rand.NewPCG(3, 4))
	for range 500 {
		var data, child []string
		for _, path := range paths {
			if r.IntN(2) == 0 {
				data = append(data, path)
				f.watches.Add(1, WatchData, []byte(path))
			}
			if f.tree.node([]byte(path)) != nil && r.IntN(2) == 0 {
				child = append(child, path)
				f.watches.Add(1, WatchChild, []byte(path))
			}
		}
		req := &wire.SetWatches{RelativeZxid: int64(f.lastZxid), Data: wire.NewStrings(data...), Child: wire.NewStrings(child...)}
		if r.IntN(4) == 0 {
			req.Persistent = wire.NewStrings("/a")
			f.watches.addPersistent(1, req)
		}
		for range r.IntN(10) {
			f.changeAtRandom(r)
		}

		continued := NewWatchRegistry()
		live, replayed := f.takeEvents(), drain(f.tree.ContinueWatches(continued, 1, req))
		require.True(t, slices.Equal(live, replayed), "replayed %v, want %v", replayed, live)
		for _, path := range paths {
			p := []byte(path)
			require.Equal(t, f.watches.Has(1, wire.WatcherChildren, p), continued.Has(1, wire.WatcherChildren, p), "child watch on %s", path)
			if left := f.watches.Has(1, wire.WatcherData, p); left || f.tree.node(p) != nil {
				require.Equal(t, left, continued.Has(1, wire.WatcherData, p), "data watch on %s", path)
			}
		}
		f.watches.RemoveWatcher(1)
	}
}
