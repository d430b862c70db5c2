package tree

import (
	"hash/maphash"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
)

// indexShards is the number of hash tables in an index, a power of two. Each table grows separately, so no transaction
// has to wait while a million entries are moved.
const indexShards = 256

// pathIndex finds nodes by path. An entry takes 8 bytes, plus about 25% for free slots. It needs no more, because the
// names are stored in the nodes. The hash seed is random, so clients cannot choose paths that collide. The random seed
// also makes the order of the entries differ between servers, so nothing may depend on that order.
type pathIndex struct {
	nodeStore
	seed   maphash.Seed
	count  int
	shards [indexShards]indexShard
}

// indexShard is a hash table with open addressing. Its entries are stored nearly in the order of their hashes, so
// copying them into a larger table writes its slots almost sequentially.
type indexShard struct {
	entries []indexEntry
	used    int
}

// homeSlot returns where the search for a hash begins.
func (s *indexShard) homeSlot(hash uint32) int {
	return int(uint64(hash) * uint64(len(s.entries)) >> 32)
}

// next returns the slot after i.
func (s *indexShard) next(i int) int {
	if i++; i == len(s.entries) {
		return 0
	}
	return i
}

// distance returns how many slots j is after i.
func (s *indexShard) distance(i, j int) int {
	if j < i {
		j += len(s.entries)
	}
	return j - i
}

// indexEntry is free if id is 0.
type indexEntry struct {
	hash uint32
	id   nodeID
}

func newPathIndex() *pathIndex { return &pathIndex{seed: maphash.MakeSeed()} }

func (x *pathIndex) len() int { return x.count }

func (x *pathIndex) hash(n *znode) uint64 {
	var buffer [pathStackBytes]byte
	return maphash.Bytes(x.seed, n.appendPath(buffer[:0]))
}

// find returns the node with the given path, or nil.
func (x *pathIndex) find(path string) *znode {
	h := maphash.String(x.seed, path)
	s := &x.shards[h>>56]
	if s.used == 0 {
		return nil
	}
	for i := s.homeSlot(uint32(h)); ; i = s.next(i) {
		e := s.entries[i]
		if e.id == 0 {
			return nil
		}
		if e.hash == uint32(h) {
			if n := x.at(e.id); n.isAt(path) {
				return n
			}
		}
	}
}

// findBytes is find for a path in a request.
func (x *pathIndex) findBytes(path []byte) *znode {
	return x.find(alias(path)) // find does not keep the string
}

// touch reads the entry where the search for the hash h begins, to bring it into the CPU cache.
func (x *pathIndex) touch(h uint64) uint64 {
	s := &x.shards[h>>56]
	if s.used == 0 {
		return 0
	}
	return uint64(s.entries[s.homeSlot(uint32(h))].id)
}

// probableNode returns the first node whose path probably has the hash h, or nil.
func (x *pathIndex) probableNode(h uint64) *znode {
	s := &x.shards[h>>56]
	if s.used == 0 {
		return nil
	}
	for i := s.homeSlot(uint32(h)); s.entries[i].id != 0; i = s.next(i) {
		if e := s.entries[i]; e.hash == uint32(h) {
			return x.at(e.id)
		}
	}
	return nil
}

// insert adds a node that is not in the index yet.
func (x *pathIndex) insert(n *znode) {
	h := x.hash(n)
	s := &x.shards[h>>56]
	s.reserve(1)
	s.insertEntry(indexEntry{uint32(h), n.id})
	x.count++
}

func (s *indexShard) insertEntry(e indexEntry) {
	i := s.homeSlot(e.hash)
	for s.entries[i].id != 0 {
		i = s.next(i)
	}
	s.entries[i] = e
	s.used++
}

// reserve makes space for n more entries.
func (s *indexShard) reserve(n int) {
	size := (s.used+n)*16/13 + 1
	if size <= len(s.entries) {
		return
	}
	old := s.entries
	s.entries, s.used = make([]indexEntry, max(size, len(old)*5/4+4)), 0
	for _, e := range old {
		if e.id != 0 {
			s.insertEntry(e)
		}
	}
}

// indexQueue collects new entries by shard, in small pieces, for insertAll. Inserting many nodes shard by shard is much
// faster than one at a time, because one shard fits into the CPU caches, and the whole index does not.
type indexQueue [indexShards][][]indexEntry

const queuePiece = 64

func (q *indexQueue) add(x *pathIndex, n *znode, path []byte) {
	h := maphash.Bytes(x.seed, path)
	pieces := &q[h>>56]
	end := len(*pieces) - 1
	if end < 0 || len((*pieces)[end]) == queuePiece {
		*pieces = append(*pieces, make([]indexEntry, 0, queuePiece))
		end++
	}
	(*pieces)[end] = append((*pieces)[end], indexEntry{uint32(h), n.id})
	x.count++
}

// insertAll adds the queued nodes.
func (x *pathIndex) insertAll(q *indexQueue, runTasks Together) {
	tasks := make([]func(), 0, indexShards)
	for i := range x.shards {
		tasks = append(tasks, func() {
			if pieces := len(q[i]); pieces > 0 {
				x.shards[i].reserve(queuePiece*(pieces-1) + len(q[i][pieces-1]))
			}
			for _, piece := range q[i] {
				for _, e := range piece {
					x.shards[i].insertEntry(e)
				}
			}
		})
	}
	runTasks(tasks...)
}

// remove removes a node that is in the index, and moves later entries into the gap if they belong there.
func (x *pathIndex) remove(n *znode) {
	h := x.hash(n)
	s := &x.shards[h>>56]
	invariant.Assert(s.used > 0, "a node is removed from an empty index")
	i := s.homeSlot(uint32(h))
	for s.entries[i].id != n.id {
		invariant.Assert(s.entries[i].id != 0, "a node is removed that is not in the index")
		i = s.next(i)
	}
	for j := s.next(i); s.entries[j].id != 0; j = s.next(j) {
		if s.distance(s.homeSlot(s.entries[j].hash), j) >= s.distance(i, j) {
			s.entries[i] = s.entries[j]
			i = j
		}
	}
	s.entries[i] = indexEntry{}
	s.used--
	x.count--
}
