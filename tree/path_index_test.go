package tree

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

// TestPathIndex compares the index with a map while nodes are added, removed and added again.
func TestPathIndex(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 1))
		index, reference := newPathIndex(), map[string]*znode{}
		paths := make([]string, 3000)
		for i := range paths {
			paths[i] = fmt.Sprintf("/p/%d", i)
		}
		for range 20_000 {
			path := paths[r.IntN(len(paths))]
			if n := reference[path]; n == nil {
				n = index.allocate()
				setText(n, n.initialRevision(), path, nil)
				index.insert(n)
				reference[path] = n
			} else if r.IntN(3) > 0 {
				index.remove(n)
				index.free(n)
				delete(reference, path)
			}
		}
		if index.len() != len(reference) {
			t.Fatalf("seed %d: %d nodes, want %d", seed, index.len(), len(reference))
		}
		for _, path := range paths {
			if got := index.find(path); got != reference[path] || index.findBytes([]byte(path)) != got {
				t.Fatalf("seed %d: %s: got %p, want %p", seed, path, got, reference[path])
			}
		}
		for _, n := range reference {
			index.remove(n)
		}
		if index.len() != 0 || index.find(paths[0]) != nil {
			t.Errorf("seed %d: the index is not empty after all nodes were removed", seed)
		}
	}
}

// TestPathIndexClosesGaps removes nodes from tables at their maximum load, where closing a gap
// moves the most entries.
func TestPathIndexClosesGaps(t *testing.T) {
	longtests.SkipUnderRace(t)
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 2))
		index := newPathIndex()
		var inserted []*znode
		for len(inserted) < 13*indexShards/2 {
			n := index.allocate()
			setText(n, n.initialRevision(), fmt.Sprintf("/%d/%d", seed, len(inserted)), nil)
			index.insert(n)
			inserted = append(inserted, n)
		}
		r.Shuffle(len(inserted), func(i, j int) { inserted[i], inserted[j] = inserted[j], inserted[i] })
		for i, n := range inserted {
			index.remove(n)
			for _, remaining := range inserted[i+1 : min(i+20, len(inserted))] {
				if index.find(remaining.path()) != remaining {
					t.Fatalf("seed %d: removing %s also lost %s", seed, n.path(), remaining.path())
				}
			}
		}
	}
}
