package tree

import (
	"strings"
	"unsafe"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

type nodeKind uint8

const (
	kindPersistent nodeKind = iota
	kindEphemeral
	kindContainer
	kindTTL
	kindCount
)

// znode is one node of the tree. It has 48 bytes, without its text (see text.go) and its nodeExtra. It has no pointers; see
// nodeBlock.
type znode struct {
	czxid   zxid.Zxid
	ctime   int64
	text    uint32 // where the name begins in the memory of the block; see text.go
	nameLen uint32
	dataLen int32 // -1 for null

	id         nodeID
	list       uint32 // the number of the list that contains the node; 0 for the root
	acl        uint32
	extraIndex uint16 // the number of the node's nodeExtra in its block; 0 for none
	imageMark  uint16 // equals Tree.imageMark if a running image need not write this node (any more)
	kind       nodeKind
	// hasQuota marks the target of a quota. It saves a quota lookup for each ancestor.
	hasQuota bool
	revised  bool // the text has a revision
}

// nodeExtra holds the fields that most nodes do not need: only nodes that have or had children, an
// owner, a long text or a changed ACL have one.
type nodeExtra struct {
	children *childList     // nil until the first one
	text     unsafe.Pointer // the name, if the text is not in the memory of the block
	created  int64          // counts the children ever created; it is the next sequence number, and never decreases
	pzxid    zxid.Zxid
	owner    uint64 // the session of an ephemeral node, or the time to live of a TTL node in ms
	aversion int32  // how often the ACL has changed
	slot     uint16 // the node's slot in its block
}

// extra returns nil if n has none.
func (n *znode) extra() *nodeExtra {
	if n.extraIndex == 0 {
		return nil
	}
	return n.block().extras[n.extraIndex-1]
}

// ensureExtra returns n's nodeExtra, which it creates if necessary.
func (n *znode) ensureExtra() *nodeExtra {
	if n.extraIndex == 0 {
		b := n.block()
		b.extras = append(b.extras, &nodeExtra{pzxid: n.czxid, slot: n.id.slot()})
		n.extraIndex = uint16(len(b.extras))
	}
	return n.extra()
}

// dropExtra removes n's nodeExtra, and moves the last one of the block into the gap.
func (n *znode) dropExtra() {
	extra := n.extra()
	if extra == nil {
		return
	}
	b := n.block()
	if extra.children != nil {
		b.store.removeList(extra.children)
	}
	last := len(b.extras) - 1
	moved := b.extras[last]
	b.extras[n.extraIndex-1], b.nodes[moved.slot-1].extraIndex = moved, n.extraIndex
	b.extras[last] = nil
	b.extras, n.extraIndex = b.extras[:last], 0
}

// pzxid returns the zxid of the last change to the list of children, or of the node's creation if there was no change.
func (n *znode) pzxid() zxid.Zxid {
	if extra := n.extra(); extra != nil {
		return extra.pzxid
	}
	return n.czxid
}

func (n *znode) created() int64 {
	if extra := n.extra(); extra != nil {
		return extra.created
	}
	return 0
}

func (n *znode) owner() uint64 {
	if extra := n.extra(); extra != nil {
		return extra.owner
	}
	return 0
}

func (n *znode) aversion() int32 {
	if extra := n.extra(); extra != nil {
		return extra.aversion
	}
	return 0
}

// children returns the list of n's children; nil if it never had any.
func (n *znode) children() *childList {
	if extra := n.extra(); extra != nil {
		return extra.children
	}
	return nil
}

// ensureChildren returns the list of n's children, which it creates if necessary.
func (n *znode) ensureChildren() *childList {
	extra := n.ensureExtra()
	if extra.children == nil {
		store := n.block().store
		extra.children = &childList{dir: strings.TrimSuffix(n.path(), "/") + "/", parent: n, store: store}
		store.addList(extra.children)
	}
	return extra.children
}

// siblings returns the list that contains n; nil for the root.
func (n *znode) siblings() *childList {
	if n.list == 0 {
		return nil
	}
	return n.block().store.lists[n.list-1]
}

// parent returns nil for the root.
func (n *znode) parent() *znode {
	if l := n.siblings(); l != nil {
		return l.parent
	}
	return nil
}

// setPath sets the path, the data and the parent of a new node. parent is nil for the root. setPath does not add the
// node to the parent's list of children.
func (n *znode) setPath(parent *znode, r revision, path, data []byte) {
	if parent != nil {
		n.list = parent.ensureChildren().number
	}
	setText(n, r, path[len(n.dir()):], data)
}

func (n *znode) childCount() int {
	if l := n.children(); l != nil {
		return int(l.count)
	}
	return 0
}

// subtree returns the number of nodes in n's subtree, including n, and the bytes of their data.
func (n *znode) subtree() (count, bytes int64) {
	count, bytes = 1, int64(n.dataBytes())
	if l := n.children(); l != nil {
		count, bytes = count+int64(l.descendants), bytes+l.descendantBytes
	}
	return count, bytes
}

func (n *znode) stat() (s wire.Stat) {
	n.putStat(&s)
	return s
}

// putStat writes n's Stat into s. The most frequent requests use it instead of stat(), which copies its result.
func (n *znode) putStat(s *wire.Stat) {
	r := n.revision()
	s.Czxid, s.Ctime = int64(n.czxid), n.ctime
	s.Mzxid, s.Mtime, s.Version = int64(r.mzxid), r.mtime, r.version
	s.DataLength = int32(n.dataBytes())
	extra := n.extra()
	if extra == nil {
		s.Pzxid = s.Czxid
		s.Cversion, s.Aversion, s.NumChildren, s.EphemeralOwner = 0, 0, 0, 0
		return
	}
	s.Pzxid = int64(extra.pzxid)
	s.NumChildren = int32(n.listedCount())
	s.Cversion = int32(2*extra.created) - s.NumChildren
	s.Aversion = extra.aversion
	s.EphemeralOwner = 0
	if n.kind == kindEphemeral {
		s.EphemeralOwner = int64(extra.owner)
	}
}

// pathHash holds the two hashes of a node's path that go into the digest. The digest is a sum, to which each node adds
// one term for its Stat and one for its data.
type pathHash struct{ stat, data uint64 }

func hashPath(path []byte) pathHash {
	stat, data := hashTwice(seedPath, seedData, path)
	return pathHash{stat, data}
}

// pathHash returns the hashes of n's path. It caches them for the last node, because one change needs them up to four
// times.
func (t *Tree) pathHash(n *znode) *pathHash {
	if t.hashed != n {
		t.hashPathOf(n)
	}
	return &t.lastHash
}

// hashPathOf is separate so that pathHash can be inlined.
func (t *Tree) hashPathOf(n *znode) {
	var buffer [pathStackBytes]byte
	t.rememberPathHash(n, n.appendPath(buffer[:0]))
}

func (t *Tree) rememberPathHash(n *znode, path []byte) {
	t.hashed = n
	t.lastHash = hashPath(path)
}

// statTerm returns a node's contribution to the digest, apart from its data. The data has a separate term, so that
// adding a child, which changes the parent's Stat, does not require hashing the parent's data again.
func (t *Tree) statTerm(n *znode) uint64 { return t.statTermAt(n, t.pathHash(n), n.revision()) }

// statTermAt is statTerm for a caller that has n's path hash and revision at hand.
func (t *Tree) statTermAt(n *znode, path *pathHash, r revision) uint64 {
	pzxid, created, owner, aversion := n.czxid, int64(0), uint64(0), int32(0)
	if extra := n.extra(); extra != nil {
		pzxid, created, owner, aversion = extra.pzxid, extra.created, extra.owner, extra.aversion
	}
	h := mix(mix(path.stat, uint64(n.czxid)), uint64(r.mzxid))
	h = mix(mix(h, uint64(pzxid)), uint64(n.ctime))
	h = mix(mix(h, uint64(r.mtime)), uint64(created))
	h = mix(mix(h, uint64(n.kind)), owner)
	h = mix(h, uint64(uint32(r.version))|uint64(uint32(aversion))<<32)
	return mix(h, t.acls.byID[n.acl].hash)
}

func (t *Tree) dataTerm(n *znode) uint64 { return dataTermAt(n, t.pathHash(n)) }

// longDataBytes is the length from which the tree caches the digest term of a node's data. That adds about 0.1% to the
// node's memory.
const longDataBytes = 32 << 10

// addDataTerm adds n's data to the digest. It caches the term of long data: by the time that data is replaced, it has
// left the CPU caches, and hashing it again would take longer than storing the new data.
func (t *Tree) addDataTerm(n *znode) {
	term := t.dataTerm(n)
	t.digest += term
	if n.dataLen >= longDataBytes {
		t.longDataTerms[n] = term
	}
}

// removeDataTerm is the inverse of addDataTerm. It also works for restored nodes, whose terms are not remembered.
func (t *Tree) removeDataTerm(n *znode) {
	if n.dataLen >= longDataBytes {
		if term, known := t.longDataTerms[n]; known {
			t.digest -= term
			delete(t.longDataTerms, n)
			return
		}
	}
	t.digest -= t.dataTerm(n)
}

func dataTermAt(n *znode, path *pathHash) uint64 {
	h := hashBytes(path.data, n.data())
	if n.dataLen < 0 {
		return mix(h, 1)
	}
	return h
}

// beginChange and endChange surround a change to n's fields. Together they update the digest, and beginChange writes
// the old version to a running image.
func (t *Tree) beginChange(n *znode) {
	t.noteTouch(n, true)
	t.preserveInImage(n)
	t.digest -= t.statTerm(n)
}

func (t *Tree) endChange(n *znode) { t.digest += t.statTerm(n) }
