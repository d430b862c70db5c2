package tree

import "github.com/zabkeeper/zabkeeper/wire"

// observer is a function of Observe, with its buffer.
type observer struct {
	fn   func(path []byte, before *wire.MirrorNode)
	node wire.MirrorNode
}

// Observe makes Apply call fn before it creates, deletes or changes a znode, which includes changing its list of
// children. The argument 'before' is nil for a new znode. The arguments are valid only during the call. A transaction
// may touch a znode several times, and may fail afterwards.
func (t *Tree) Observe(fn func(path []byte, before *wire.MirrorNode)) { t.observer = &observer{fn: fn} }

// noteTouch runs before each change of a znode.
func (t *Tree) noteTouch(n *znode, existed bool) {
	if t.touchedPaths != nil || t.observer != nil {
		t.reportTouch(n, existed)
	}
}

func (t *Tree) reportTouch(n *znode, existed bool) {
	t.touchedPaths.note(n, existed)
	o := t.observer
	if o == nil {
		return
	}
	o.node.Path = n.appendPath(o.node.Path[:0])
	if !existed {
		o.fn(o.node.Path, nil)
		return
	}
	o.node = mirrorNode(n, o.node.Path)
	o.node.ACL = t.aclOf(n)
	o.fn(o.node.Path, &o.node)
}

// Stat returns the Stat of a znode, and whether it exists.
func (t *Tree) Stat(path string) (wire.Stat, bool) {
	n := t.nodes.find(path)
	if n == nil {
		return wire.Stat{}, false
	}
	return n.stat(), true
}
