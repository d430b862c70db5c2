package tree

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"
	"unsafe"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A node's text is its revision (if it has one), its name and its data. A block stores the texts of its nodes back to
// back in one buffer (design note "Znodes store names instead of paths"). A new text is appended. When the buffer is
// full, the live texts are copied to a new buffer. So the bytes of a name never change, and strings may alias them. The
// bytes of the data change only in replaceData, and no reader keeps a slice of them after releasing the tree's lock.
//
// A text of more than sharedTextMax bytes gets a buffer of its own, so that copying the block's buffer takes little
// time.
const (
	sharedTextMax = 1 << 10
	ownText       = math.MaxUint32 // znode.text of a node whose nodeExtra has the text
)

// revision holds the fields that every change of a node's data sets. Most nodes are never changed, and store no
// revision.
type revision struct {
	mzxid   zxid.Zxid
	mtime   int64
	version int32
}

const revisionBytes = 8 + 8 + 4

// initialRevision returns the revision of a node that was never changed.
func (n *znode) initialRevision() revision { return revision{mzxid: n.czxid, mtime: n.ctime} }

func (n *znode) revision() revision {
	if !n.revised {
		return n.initialRevision()
	}
	b := n.revisionBytes()
	return revision{zxid.Zxid(binary.LittleEndian.Uint64(b[:])), int64(binary.LittleEndian.Uint64(b[8:])),
		int32(binary.LittleEndian.Uint32(b[16:]))}
}

func (n *znode) revisionBytes() *[revisionBytes]byte {
	return (*[revisionBytes]byte)(unsafe.Add(n.start(), -revisionBytes))
}

// revise sets n's revision.
func (n *znode) revise(r revision) {
	if !n.revised {
		setText(n, r, n.name(), n.data())
		return
	}
	r.put(n.revisionBytes())
}

func (r *revision) put(b *[revisionBytes]byte) {
	binary.LittleEndian.PutUint64(b[:], uint64(r.mzxid))
	binary.LittleEndian.PutUint64(b[8:], uint64(r.mtime))
	binary.LittleEndian.PutUint32(b[16:], uint32(r.version))
}

// setText sets n's revision, and its name and data to copies. Nil data is null.
func setText[N string | []byte](n *znode, r revision, name N, data []byte) {
	size := len(name) + len(data)
	if len(name) == 0 || size > math.MaxInt32-revisionBytes {
		// Called only on failure, so that the hot path allocates no arguments.
		invariant.Assert(false, "invalid node size: name %d bytes, data %d bytes", len(name), len(data))
	}
	begin := 0
	isNew, oldBytes := n.nameLen == 0, n.sharedBytes()
	if n.revised = r != n.initialRevision(); n.revised {
		begin = revisionBytes
	}
	if n.text == ownText {
		n.extra().text = nil
	}
	if oldBytes > 0 {
		n.releaseText(oldBytes)
	}
	n.text, n.nameLen = 0, 0 // so that reserve does not copy the old text
	var b []byte
	if block := n.block(); begin+size > sharedTextMax || !block.mayReserve(begin+size) {
		b = make([]byte, begin+size)
		n.text, n.ensureExtra().text = ownText, unsafe.Pointer(&b[begin])
	} else {
		at := block.reserve(begin+size, textDemand{nodes: isNew, longer: !isNew && begin+size > 2*oldBytes})
		b = unsafe.Slice((*byte)(unsafe.Add(block.text, at)), begin+size)
		n.text = at + uint32(begin)
	}
	if n.revised {
		r.put((*[revisionBytes]byte)(b))
	}
	copy(b[begin+copy(b[begin:], name):], data)
	n.nameLen, n.dataLen = uint32(len(name)), int32(len(data))
	if data == nil {
		n.dataLen = -1
	}
}

// textDemand describes the text that needs space. The method 'repack' uses it to decide how much space to leave free,
// because more texts of that kind probably follow.
type textDemand struct {
	nodes  bool // it belongs to a new node
	longer bool // much longer than the text that it replaces
}

// Repacking a block copies up to 2 MiB, and one transaction can touch every block. So each transaction has a budget for
// repacking. Servers may spend that budget differently, because their memory layouts differ. Once the budget is used
// up, a text that does not fit into its block gets a buffer of its own, and keeps that buffer until the text changes
// again.
const (
	repackCostMax      = 10_000 // in the units of budget.go; a long transaction gets more, because it fills blocks
	repackCost         = 100    // the cost of visiting the nodes of a block
	repackBytesPerUnit = 512
)

// allowRepacking resets the budget for repacking at the start of a transaction. The argument is the length of the
// transaction's body.
func (s *nodeStore) allowRepacking(length int) {
	s.repacked, s.repackMax = 0, repackCostMax+8*length/repackBytesPerUnit
}

func (s *nodeStore) mayRepack() bool { return s.repackMax == 0 || s.repacked < s.repackMax }

// Repacked returns what the last Apply has spent on rearranging memory, in the units of Result.Cost. It differs between servers.
func (t *Tree) Repacked() int { return t.nodes.repacked }

// mayReserve reports whether size bytes are free, or the budget allows repacking. A block that is being restored has no store.
func (b *nodeBlock) mayReserve(size int) bool {
	return int(b.textSize-b.textUsed) >= size || b.store == nil || b.store.mayRepack()
}

// reserve takes size bytes of b's text buffer, and returns their offset. It repacks the block if necessary.
func (b *nodeBlock) reserve(size int, demand textDemand) uint32 {
	if int(b.textSize-b.textUsed) < size {
		b.repack(size, demand)
	}
	at := b.textUsed
	b.textUsed += uint32(size)
	return at
}

// repack copies the block's live texts to a new buffer. That buffer has space for one more text of the given size, and
// for the texts that will probably follow.
func (b *nodeBlock) repack(size int, demand textDemand) {
	nodes := 1
	used := size
	var anyNodeID nodeID // tells the number of the block
	for i := range b.nodes {
		anyNodeID = max(anyNodeID, b.nodes[i].id)
		if bytes := b.nodes[i].sharedBytes(); bytes > 0 {
			nodes++
			used += bytes
		}
	}
	spare := 0
	if demand.nodes {
		spare = min(3*used, used/nodes*(blockNodes-nodes))
	}
	if unused := int(b.textUsed) + size - used; demand.longer {
		spare += used / 4
	} else if unused > 0 {
		spare += min(used/4, 2*unused) // for changes
	}
	if b.store != nil {
		b.store.repacked += repackCost + (used+spare)/repackBytesPerUnit
		b.store.clearUnused(uint32(anyNodeID >> blockBits))
	}
	old := b.text
	b.allocateText(used + spare)
	for i := range b.nodes {
		n := &b.nodes[i]
		bytes := n.sharedBytes()
		if bytes == 0 {
			continue
		}
		begin := uint32(bytes) - n.nameLen - uint32(n.dataBytes())
		copy(unsafe.Slice((*byte)(unsafe.Add(b.text, b.textUsed)), bytes), unsafe.Slice((*byte)(unsafe.Add(old, n.text-begin)), bytes))
		n.text = b.textUsed + begin
		b.textUsed += uint32(bytes)
	}
}

// allocateText gives b empty memory for texts, of at least size bytes.
func (b *nodeBlock) allocateText(size int) {
	text := slices.Grow([]byte(nil), size)
	b.text, b.textUsed, b.textSize = unsafe.Pointer(unsafe.SliceData(text)), 0, uint32(cap(text))
}

// sharedBytes returns how many bytes n's text takes in the memory of its block.
func (n *znode) sharedBytes() int {
	switch {
	case n.nameLen == 0 || n.text == ownText:
		return 0
	case n.revised:
		return revisionBytes + int(n.nameLen) + n.dataBytes()
	}
	return int(n.nameLen) + n.dataBytes()
}

// start returns where n's name begins.
func (n *znode) start() unsafe.Pointer {
	if n.text == ownText {
		return n.extra().text
	}
	return unsafe.Add(n.block().text, n.text)
}

// name returns the last component of n's path. A node without a parent, such as the root, has its whole path as its
// name.
func (n *znode) name() string { return unsafe.String((*byte)(n.start()), n.nameLen) }

// dir returns what precedes the name in n's path.
func (n *znode) dir() string {
	if l := n.siblings(); l != nil {
		return l.dir
	}
	return ""
}

func (n *znode) pathLen() int { return len(n.dir()) + int(n.nameLen) }

// path returns n's path as a new string. On hot paths, use appendPath, which need not allocate.
func (n *znode) path() string { return n.dir() + n.name() }

func (n *znode) appendPath(dst []byte) []byte { return append(append(dst, n.dir()...), n.name()...) }

// pathStackBytes is the size of a stack buffer that suffices for most paths.
const pathStackBytes = 128

// isAt reports whether n has this path.
func (n *znode) isAt(path string) bool {
	dir := n.dir()
	return len(path) == len(dir)+int(n.nameLen) && path[len(dir):] == n.name() && path[:len(dir)] == dir
}

func comparePaths(a, b *znode) int {
	if a.list == b.list {
		return strings.Compare(a.name(), b.name())
	}
	return strings.Compare(a.path(), b.path())
}

// data returns the node's data; nil means null.
func (n *znode) data() []byte {
	if n.dataLen < 0 {
		return nil
	}
	// Empty data gets no pointer into the text, because the address after the name could belong to another object.
	if n.dataLen == 0 {
		return []byte{}
	}
	return unsafe.Slice((*byte)(unsafe.Add(n.start(), n.nameLen)), n.dataLen)
}

func (n *znode) dataBytes() int { return max(int(n.dataLen), 0) }

// alias returns b as a string without copying it. The string is valid until b changes.
func alias(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
