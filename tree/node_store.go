package tree

import (
	"slices"
	"unsafe"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
)

// nodeID is the number of a node's block and, in the lowest bits, its slot there; 0 means none. It differs between servers,
// so replicated state must not depend on it.
type nodeID uint32

const (
	blockBits  = 11
	blockNodes = 1<<blockBits - 1 // slots 1 to blockNodes
)

// nodeStore allocates nodes in blocks. If a million nodes were separate objects, and clients kept creating more, the
// garbage collector would take a sixth of the server's CPU time. Blocks also let an index refer to a node with four
// bytes and no pointer. Nodes do not move, so pointers to them stay valid until they are freed. The store keeps one
// empty block, and releases the others.
type nodeStore struct {
	blocks         []*nodeBlock // nil where a block was released
	blockSpaces    []blockSpace // one for each block
	openBlocks     []uint32     // indexes of the blocks with a free slot; the last one is filled first
	releasedBlocks []uint32     // indexes of released blocks
	emptyBlocks    int          // number of blocks without nodes

	lists           []*childList // by number, from 1
	freeListNumbers []uint32     // free numbers of lists

	unused     int      // the sum of blockSpace.unused
	fragmented []uint32 // indexes of the blocks that wait for reclaim

	// repacked is what the current transaction has spent on repacking blocks, and repackMax is its budget for that.
	// Before the first transaction, repackMax is 0, which means no limit.
	repacked, repackMax int
}

// nodeBlock holds a fixed number of nodes, with their texts (see text.go) and their nodeExtra structs. Its header,
// which consists of all fields but the last, is exactly as large as one node. So a node can compute its block's address
// from its slot number, and the block fills whole pages. The garbage collector scans only the header, because a node
// has no pointers.
type nodeBlock struct {
	store    *nodeStore
	text     unsafe.Pointer // textSize bytes; see text.go
	textUsed uint32
	textSize uint32
	extras   []*nodeExtra
	nodes    [blockNodes]znode
}

// This is a compile-time check: the index is out of range unless the block's header is as large as one node.
var _ = [1]struct{}{}[unsafe.Offsetof(nodeBlock{}.nodes)-unsafe.Sizeof(znode{})]

// blockSpace says which slots of a block are free, and how much of its text is unused.
type blockSpace struct {
	used             int      // the number of nodes in the block
	unused           int      // bytes of the block's text that no node uses any more
	queuedForReclaim bool     // it is in nodeStore.fragmented
	slotsEverUsed    uint16   // slots above this one have never been used
	freeSlots        []uint16 // slots that were used and freed
}

func (id nodeID) slot() uint16 { return uint16(id & blockNodes) }

// at returns the node with the given id, which must be in use.
func (s *nodeStore) at(id nodeID) *znode {
	return &s.blocks[id>>blockBits].nodes[id&blockNodes-1]
}

// block returns the block that n is in.
func (n *znode) block() *nodeBlock {
	return (*nodeBlock)(unsafe.Add(unsafe.Pointer(n), -int(n.id&blockNodes)*int(unsafe.Sizeof(*n))))
}

// allocate returns a node with an id and all other fields zero.
func (s *nodeStore) allocate() *znode {
	if len(s.openBlocks) == 0 {
		b := &nodeBlock{}
		if last := len(s.blocks) - 1; last >= 0 && s.blocks[last] != nil {
			// The texts of the new block will probably be about as long as those of the previous one.
			used := int(s.blocks[last].textUsed)
			b.allocateText(used + used/64)
		}
		s.add(b, 0)
	}
	number := s.openBlocks[len(s.openBlocks)-1]
	space := &s.blockSpaces[number]
	slot := space.slotsEverUsed + 1
	if n := len(space.freeSlots); n > 0 {
		slot, space.freeSlots = space.freeSlots[n-1], space.freeSlots[:n-1]
	} else {
		space.slotsEverUsed++
	}
	if space.used == 0 {
		s.emptyBlocks--
	}
	space.used++
	if space.used == blockNodes {
		s.openBlocks = s.openBlocks[:len(s.openBlocks)-1]
		// The block is now full. If its texts are shorter than was expected when it was allocated, it has memory to
		// give back.
		s.checkFragmentation(number)
	}
	n := &s.blocks[number].nodes[slot-1]
	n.id = nodeID(number<<blockBits | uint32(slot))
	return n
}

// add adds a block to the store. The argument 'used' says how many slots, from the first one on, already hold nodes.
// The ids of those nodes hold only their slots so far, and are completed with the block's number.
func (s *nodeStore) add(b *nodeBlock, used int) {
	number := uint32(len(s.blocks))
	if n := len(s.releasedBlocks); n > 0 {
		number, s.releasedBlocks = s.releasedBlocks[n-1], s.releasedBlocks[:n-1]
	} else {
		invariant.Assert(number < 1<<(32-blockBits), "the tree has too many nodes: %d blocks", number)
		s.blocks, s.blockSpaces = append(s.blocks, nil), append(s.blockSpaces, blockSpace{})
	}
	b.store = s
	s.blocks[number], s.blockSpaces[number] = b, blockSpace{used: used, slotsEverUsed: uint16(used)}
	for i := range b.nodes[:used] {
		b.nodes[i].id |= nodeID(number << blockBits)
	}
	if used < blockNodes {
		s.openBlocks = append(s.openBlocks, number)
	}
	if used == 0 {
		s.emptyBlocks++
	}
}

// free releases a node. No pointers to it may remain.
func (s *nodeStore) free(n *znode) {
	invariant.Assert(n.id != 0, "a node is freed twice")
	number, slot := uint32(n.id>>blockBits), n.id.slot()
	text := n.sharedBytes()
	n.dropExtra()
	*n = znode{}
	space := &s.blockSpaces[number]
	space.freeSlots = append(space.freeSlots, slot)
	if space.used == blockNodes {
		s.openBlocks = append(s.openBlocks, number)
	}
	space.used--
	s.addUnused(number, text)
	if space.used > 0 {
		return
	}
	if s.emptyBlocks == 0 {
		s.emptyBlocks++
		return
	}
	i := slices.Index(s.openBlocks, number)
	s.openBlocks = slices.Delete(s.openBlocks, i, i+1)
	s.unused -= space.unused
	s.blocks[number] = nil
	s.blockSpaces[number] = blockSpace{}
	s.releasedBlocks = append(s.releasedBlocks, number)
}

// addList gives a list a number.
func (s *nodeStore) addList(l *childList) {
	if n := len(s.freeListNumbers); n > 0 {
		l.number, s.freeListNumbers = s.freeListNumbers[n-1], s.freeListNumbers[:n-1]
	} else {
		s.lists = append(s.lists, nil)
		l.number = uint32(len(s.lists))
	}
	s.lists[l.number-1] = l
}

func (s *nodeStore) removeList(l *childList) {
	s.lists[l.number-1] = nil
	s.freeListNumbers = append(s.freeListNumbers, l.number)
}
