package tree

import (
	"math"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Image is a snapshot of the tree that is being written. It produces the state at the time of BeginImage, piece by
// piece, while transactions continue. It writes every session and node once: when the walk reaches it, or just before
// Apply changes or removes it. The bytes that Apply writes are buffered until the next calls of Next, and never exceed
// the size of the tree.
type Image struct {
	tree    *Tree
	header  imageHeader
	full    [][]byte // pieces that Apply has written, and that wait for Next
	pending []byte   // the piece after those, which is not full yet
	done    bool

	// The walk visits the sessions first, in the order of their ids. It skips the sessions in skipSessions, which have
	// already been written, or were created after the image began.
	session      uint64 // the last session visited; math.MaxUint64 after all of them
	skipSessions map[uint64]struct{}
	sessions     uint64 // how many sessions were written

	path  string // the last path visited; "" before the root
	nodes uint64 // how many nodes were written

	zookeeper *zooKeeperFormat // nil for this program's own format
}

// BeginImage starts an image of the state at LastApplied. There can be only one at a time.
func (t *Tree) BeginImage() *Image {
	invariant.Assert(t.image == nil, "an image is already being taken")
	img := &Image{tree: t, skipSessions: make(map[uint64]struct{}), header: imageHeader{
		lastApplied: t.lastApplied, nodes: uint64(t.nodes.len()),
		sessions: uint64(len(t.sessions)), acls: uint32(len(t.acls.byRaw)), digest: t.Digest(), mirror: t.mirror,
		format3: t.format3,
	}}
	img.pending = appendImageHeader(nil, img.header)
	// Advance the mark. No node has the new mark yet, so the image will write every node. An abandoned image leaves
	// older marks behind, so all marks must be cleared when the counter wraps around.
	if t.imageMark++; t.imageMark == 0 {
		t.clearMarks()
		t.imageMark = 1
	}
	t.image = img
	return img
}

// clearMarks resets the imageMark of every node and ACL. It runs once in 65,535 images.
func (t *Tree) clearMarks() {
	for _, b := range t.nodes.blocks {
		for i := 0; b != nil && i < blockNodes; i++ {
			b.nodes[i].imageMark = 0
		}
	}
	for _, a := range t.acls.byID {
		if a != nil {
			a.imageMark = 0
		}
	}
}

// Zxid returns the last record that the image includes.
func (img *Image) Zxid() zxid.Zxid { return img.header.lastApplied }

// Nodes returns the number of nodes in the image, for progress reports.
func (img *Image) Nodes() uint64 { return img.header.nodes }

// Digest returns the digest of the image's state.
func (img *Image) Digest() uint64 { return img.header.digest }

// Backlogged reports whether old versions of changed nodes are waiting for Next. They can take as much memory as the
// tree itself, so the caller should then call Next without pausing. Backlogged needs the same locking as Next.
func (img *Image) Backlogged() bool { return len(img.full) > 0 }

// preserveInImage is called before n changes. It writes n to a running image that does not have it yet.
func (t *Tree) preserveInImage(n *znode) {
	if t.image != nil && n.imageMark != t.imageMark {
		img := t.image
		img.pending = img.emit(img.pending, n)
		if len(img.pending) >= imagePieceBytes {
			// The buffer is reused, because growing a new one would allocate five times its size.
			img.full = append(img.full, slices.Clone(img.pending))
			img.pending = img.pending[:0]
		}
	}
}

// imagePieceBytes is the size at which a piece of an image ends. Without this limit, one piece could hold all of a tree
// that consists of a few large nodes. That would double the tree's memory, and take even more while the piece's buffer
// grows.
const imagePieceBytes = 1 << 20

// preserveSessionInImage is preserveInImage for a session.
func (t *Tree) preserveSessionInImage(s *session) {
	img := t.image
	if img == nil || s.ID <= img.session {
		return
	}
	if _, skip := img.skipSessions[s.ID]; !skip {
		img.skipSessions[s.ID] = struct{}{}
		img.pending = img.emitSession(img.pending, s)
	}
}

// imageNewSession keeps a session out of a running image.
func (t *Tree) imageNewSession(id uint64) {
	if t.image != nil && id > t.image.session {
		t.image.skipSessions[id] = struct{}{}
	}
}

func (img *Image) emitSession(dst []byte, s *session) []byte {
	img.sessions++
	return appendImageSession(dst, &s.Session)
}

// emit writes a node, preceded by its ACL if the image does not have it yet.
func (img *Image) emit(dst []byte, n *znode) []byte {
	if img.zookeeper != nil {
		return img.emitForZooKeeper(dst, n)
	}
	n.imageMark = img.tree.imageMark
	img.nodes++
	if a := img.tree.acls.byID[n.acl]; a.imageMark != n.imageMark {
		a.imageMark = n.imageMark
		dst = appendImageACL(dst, a)
	}
	return appendImageNode(dst, n)
}

// Next appends the next piece of the image to dst and reports whether the image is complete. The argument 'limit' is
// the most sessions and nodes that it visits; it visits fewer if they are large. It may run concurrently with readers,
// but not with Apply.
func (img *Image) Next(dst []byte, limit int) ([]byte, bool) {
	invariant.Assert(!img.done, "image is complete or closed")
	if len(img.full) > 0 {
		dst = append(dst, img.full[0]...)
		img.full[0], img.full = nil, img.full[1:]
		return dst, false
	}
	dst = append(dst, img.pending...)
	img.pending = img.pending[:0]
	dst, limit = img.nextSessions(dst, limit)
	dst, more := img.nextNodes(dst, limit)
	if more {
		return dst, false
	}
	invariant.Assert(img.nodes == img.header.nodes && img.sessions == img.header.sessions,
		"image wrote %d of %d nodes and %d of %d sessions",
		img.nodes, img.header.nodes, img.sessions, img.header.sessions)
	img.Close()
	if img.zookeeper != nil {
		return zookeeper.AppendEnd(dst), true
	}
	return appendImageEnd(dst, img.nodes), true
}

func (img *Image) nextSessions(dst []byte, limit int) ([]byte, int) {
	if img.session == math.MaxUint64 {
		return dst, limit
	}
	for s := range img.tree.sessionsAfter(img.session) {
		if limit == 0 {
			return dst, 0
		}
		limit--
		img.session = s.ID
		if _, skip := img.skipSessions[s.ID]; !skip {
			dst = img.emitSession(dst, s)
		}
	}
	img.session, img.skipSessions = math.MaxUint64, nil
	return dst, limit
}

func (img *Image) nextNodes(dst []byte, limit int) (_ []byte, more bool) {
	if limit == 0 {
		return dst, true
	}
	n := img.tree.root
	if img.path != "" {
		n = img.tree.nextAfterPath(img.path)
	}
	var w walker
	var last *znode
	for end := len(dst) + imagePieceBytes; n != nil && limit > 0 && len(dst) < end; limit-- {
		if n.imageMark != img.tree.imageMark {
			dst = img.emit(dst, n)
		}
		last, n = n, w.next(n)
	}
	if last != nil {
		img.path = last.path()
	}
	return dst, n != nil
}

// Close abandons an image. It does nothing if the image is complete.
func (img *Image) Close() {
	if !img.done {
		img.done = true
		img.full, img.pending, img.skipSessions = nil, nil, nil
		img.tree.image = nil
	}
}
