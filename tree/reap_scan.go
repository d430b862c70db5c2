package tree

import "slices"

// reapScanBlocks is how many blocks of nodes one call of ReapScan.Step visits. That takes a few milliseconds even if
// every node in them is due for deletion.
const reapScanBlocks = 4

// ReapScan finds the znodes that the leader may propose to delete (reap), in steps of bounded work. There are three
// kinds: empty containers that once had children, expired TTL nodes without children, and containers that have never
// had a child and are older than maxNeverUsedMs. If maxNeverUsedMs is 0, the last kind is kept.
//
// The tree may change between two steps. That is safe, because Apply checks each node again, and the next scan finds
// what this one has missed. The zero value starts at the beginning.
type ReapScan struct {
	block int
	made  int64 // the value of Tree.reapableMade up to which the steps have kept pace
}

// madePerStep is how many new containers and TTL nodes call for one more step. A scan thus visits nodes four times as fast as
// clients add them, so the idle ones cannot grow beyond the size of the remaining tree.
const madePerStep = reapScanBlocks * blockNodes / 4

// Lags reports whether clients have added so many candidates during the scan that it needs another step to keep pace.
func (s *ReapScan) Lags(t *Tree) bool { return s.Running() && t.reapableMade-s.made >= madePerStep }

// Running reports whether the scan has begun and not reached the end. After the end, the next step begins again.
func (s *ReapScan) Running() bool { return s.block > 0 }

// Step returns the paths of the next candidates, which may be none.
func (s *ReapScan) Step(t *Tree, nowMs, maxNeverUsedMs int64) []string {
	if s.Lags(t) {
		s.made += madePerStep
	} else {
		s.made = t.reapableMade
	}
	blocks := t.nodes.blocks
	if t.reapable == 0 {
		blocks = nil
	}
	var paths []string
	for end := min(s.block+reapScanBlocks, len(blocks)); s.block < end; s.block++ {
		b := blocks[s.block]
		for i := 0; b != nil && i < blockNodes; i++ {
			n := &b.nodes[i]
			if n.kind != kindContainer && n.kind != kindTTL {
				continue
			}
			unused := n.kind == kindContainer && n.created() == 0 && n.childCount() == 0 &&
				maxNeverUsedMs > 0 && nowMs-n.ctime > maxNeverUsedMs
			if unused || n.isIdle(nowMs) {
				paths = append(paths, n.path())
			}
		}
	}
	if s.block >= len(blocks) {
		s.block = 0
	}
	slices.Sort(paths)
	return paths
}
