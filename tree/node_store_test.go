package tree

import (
	"math/rand/v2"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
)

// countNodes counts the nodes of a store and checks the counters of its blocks.
func (s *nodeStore) countNodes() (used int) {
	open, vacant, idle := 0, 0, 0
	for number, b := range s.blocks {
		space := s.blockSpaces[number]
		if b == nil {
			vacant++
			continue
		}
		live := 0
		for i := range b.nodes {
			if b.nodes[i].id != 0 {
				live++
			}
		}
		invariant.Assert(live == space.used && int(space.slotsEverUsed) == live+len(space.freeSlots),
			"a block has %d nodes and %d free slots, counts %d of %d",
			live, len(space.freeSlots), space.used, space.slotsEverUsed)
		if space.used < blockNodes {
			open++
		}
		if space.used == 0 {
			idle++
		}
		used += space.used
	}
	invariant.Assert(open == len(s.openBlocks) && vacant == len(s.releasedBlocks) && idle == s.emptyBlocks,
		"%d blocks with a free slot, %d vacant, %d idle; noted are %d, %d, %d",
		open, vacant, idle, len(s.openBlocks), len(s.releasedBlocks), s.emptyBlocks)
	return used
}

// TestNodeStore allocates and frees nodes at random. A node must keep its address and content until
// it is freed, and empty blocks must be released.
func TestNodeStore(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 3))
		var store nodeStore
		var live []*znode
		value := map[*znode]int64{}
		for step := range 30_000 {
			grow := step/5000%2 == 0 // alternate between growing and shrinking
			if len(live) == 0 || r.IntN(10) < 3 != grow {
				n := store.allocate()
				if n.ctime != 0 || value[n] != 0 || store.at(n.id) != n {
					t.Fatalf("seed %d: got a node that is not empty, or whose id is wrong", seed)
				}
				n.ctime = int64(step) + 1
				live, value[n] = append(live, n), n.ctime
				continue
			}
			i := r.IntN(len(live))
			n := live[i]
			live[i] = live[len(live)-1]
			live = live[:len(live)-1]
			if n.ctime != value[n] {
				t.Fatalf("seed %d: got %d in a node, want %d", seed, n.ctime, value[n])
			}
			delete(value, n)
			store.free(n)
		}
		if got := store.countNodes(); got != len(live) {
			t.Fatalf("seed %d: %d nodes are allocated, want %d", seed, got, len(live))
		}
		for _, n := range live {
			store.free(n)
		}
		if store.countNodes() != 0 || len(store.blocks)-len(store.releasedBlocks) != 1 {
			t.Fatalf("seed %d: %d empty blocks are kept, want 1", seed, len(store.blocks)-len(store.releasedBlocks))
		}
	}
}
