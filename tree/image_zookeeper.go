package tree

import (
	"math"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// zooKeeperFormat is what an Image in ZooKeeper's format needs.
type zooKeeperFormat struct {
	config []byte
	digest uint64
	path   []byte // scratch space
}

// BeginZooKeeperImage is like BeginImage, but the image has the format that zookeeper.ReadTree reads. Unlike
// ZooKeeper's own snapshots, which also pick up changes made while they are written, the image contains exactly the
// state at the time of the call. The argument 'config' is written as the data of /zookeeper/config, because the tree
// does not store the text that ZooKeeper needs there.
func (t *Tree) BeginZooKeeperImage(config []byte) *Image {
	img := t.BeginImage()
	b := wire.AppendInt(img.pending[:0], int32(len(t.sessions)))
	for s := range t.SessionsAfter(0) {
		b = wire.AppendInt(wire.AppendLong(b, int64(s.ID)), s.TimeoutMs)
	}
	b = wire.AppendInt(b, int32(len(t.acls.byRaw)))
	for _, a := range t.acls.byID {
		if a != nil {
			b = append(wire.AppendLong(b, aclNumber(a.id)), a.raw...)
		}
	}
	img.pending, img.session, img.sessions = b, math.MaxUint64, img.header.sessions
	img.zookeeper = &zooKeeperFormat{config: config}
	return img
}

// aclNumber returns an ACL's number in ZooKeeper's format, where the numbers begin with 1.
func aclNumber(id uint32) int64 { return int64(id) + 1 }

// ZooKeeperDigest returns ZooKeeper's digest of the tree, once an image in its format is complete.
func (img *Image) ZooKeeperDigest() uint64 { return img.zookeeper.digest }

// emitForZooKeeper writes a node, after those of its ancestors that the image does not have yet.
func (img *Image) emitForZooKeeper(dst []byte, n *znode) []byte {
	if parent := n.parent(); parent != nil && parent.imageMark != img.tree.imageMark {
		dst = img.emitForZooKeeper(dst, parent)
	}
	n.imageMark = img.tree.imageMark
	img.nodes++
	z := img.zookeeper
	z.path = n.appendPath(z.path[:0])
	m := mirrorNode(n, z.path)
	if string(z.path) == pathConfig {
		m.Data = z.config
	}
	dst, digest := zookeeper.AppendNode(dst, &m, aclNumber(n.acl))
	z.digest += digest
	return dst
}

// ZooKeeperContents returns the tree in the form that zookeeper.WriteTree takes. The tree must not change until
// WriteTree returns. If the argument 'config' is not nil, it replaces the data of /zookeeper/config. If the function
// 'keep' is not nil, the result includes only the sessions for which it returns true, and only their ephemeral znodes.
func (t *Tree) ZooKeeperContents(last zxid.Zxid, config []byte, keep func(session uint64) bool) *zookeeper.Contents {
	return &zookeeper.Contents{Zxid: int64(last),
		Sessions: func(yield func(*wire.MirrorSession) bool) {
			for s := range t.SessionsAfter(0) {
				if (keep == nil || keep(s.ID)) && !yield(&wire.MirrorSession{ID: s.ID, TimeoutMs: s.TimeoutMs, Password: s.Password}) {
					return
				}
			}
		},
		Nodes: func(yield func(*wire.MirrorNode) bool) {
			for n := range t.MirrorNodes {
				if config != nil && string(n.Path) == pathConfig {
					n.Data = config
				}
				if (keep == nil || n.Kind != wire.NodeEphemeral || keep(n.Owner)) && !yield(n) {
					return
				}
			}
		}}
}
