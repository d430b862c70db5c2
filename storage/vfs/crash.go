package vfs

import (
	"maps"
	"math/rand/v2"
	"path"
	"slices"
)

// CloneAfterPowerCut returns what remains of m after a power cut. Everything that Sync and SyncDir have covered survives. The random
// generator decides about the rest: each unsynced sector has its old, its current or an intermediate content, and each
// unsynced creation, rename or removal of a file either survives or is lost. All locks are released. m itself does not
// change.
func (m *Memory) CloneAfterPowerCut(rng *rand.Rand) *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	after := NewMemory()
	after.capacity = m.capacity
	survived := maps.Clone(m.durable)
	for _, c := range m.pending {
		if rng.IntN(2) == 0 {
			c.apply(survived)
		}
	}
	// An inode can have two names here, if only half of a rename survived. It is still one file.
	copies := map[*inode]*inode{}
	for _, name := range slices.Sorted(maps.Keys(survived)) {
		if name != path.Dir(name) && after.names[path.Dir(name)] == nil {
			continue // its directory did not survive
		}
		n := survived[name]
		if copies[n] == nil {
			copies[n] = n.cloneAfterPowerCut(rng)
		}
		after.names[name], after.durable[name] = copies[n], copies[n]
	}
	return after
}

// SimulateProcessDeath simulates that the process dies but the machine keeps running. It releases all locks.
// Everything written remains in the page cache, durable or not.
func (m *Memory) SimulateProcessDeath() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.locks)
	m.held = handles{}
}

func (n *inode) cloneAfterPowerCut(rng *rand.Rand) *inode {
	if n.dir {
		return &inode{dir: true}
	}
	size := len(n.disk)
	if n.resized && rng.IntN(2) == 0 {
		size = len(n.cached)
	}
	disk := withLength(slices.Clone(n.disk), size)
	for _, s := range slices.Sorted(maps.Keys(n.dirty)) {
		versions := n.dirty[s]
		if pick := rng.IntN(2 * len(versions)); pick < len(versions) {
			putSector(disk, s, versions[pick])
		}
	}
	return &inode{cached: slices.Clone(disk), disk: disk, dirty: map[int64][][]byte{}}
}
