package tree

import "github.com/zabkeeper/zabkeeper/wire"

// MirrorNodes yields every znode, parents first, in the form in which another tree can copy it. Each node is
// valid only until the next one.
func (t *Tree) MirrorNodes(yield func(*wire.MirrorNode) bool) {
	var w walker
	for n := t.root; n != nil; n = w.next(n) {
		m := mirrorNode(n, []byte(n.path()))
		m.ACL = t.aclOf(n)
		if !yield(&m) {
			return
		}
	}
}

// ScanNodes is MirrorNodes without allocations. Each znode is valid only until the next one is yielded.
func (t *Tree) ScanNodes(yield func(*wire.MirrorNode) bool) {
	var w walker
	var m wire.MirrorNode
	for n := t.root; n != nil; n = w.next(n) {
		m = mirrorNode(n, n.appendPath(m.Path[:0]))
		m.ACL = t.aclOf(n)
		if !yield(&m) {
			return
		}
	}
}

// mirrorNode returns a znode without its ACL.
func mirrorNode(n *znode, path []byte) wire.MirrorNode {
	r := n.revision()
	return wire.MirrorNode{
		Path:     path,
		Data:     n.data(),
		Czxid:    int64(n.czxid),
		Mzxid:    int64(r.mzxid),
		Pzxid:    int64(n.pzxid()),
		Ctime:    n.ctime,
		Mtime:    r.mtime,
		Version:  r.version,
		Aversion: n.aversion(),
		Created:  n.created(),
		Kind:     wire.NodeKind(n.kind),
		Owner:    n.owner(),
	}
}
