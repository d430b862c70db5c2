package tree

import "github.com/zabkeeper/zabkeeper/wire"

// extensionsNode answers reads of wire.PathExtensions
// (design note "Clients find extensions by a read"). It is not part of any tree: it has no parent,
// no total includes it, and it never changes. Everyone may read it.
var extensionsNode = virtualNode(wire.PathExtensions, wire.AppendExtensions(nil))

// virtualNodes stores the nodes that are not part of any tree.
var virtualNodes nodeStore

func virtualNode(path string, data []byte) *znode {
	n := virtualNodes.allocate()
	setText(n, n.initialRevision(), path, data)
	return n
}

// node returns the node that clients see at path, or nil.
func (t *Tree) node(path []byte) *znode {
	if n := t.nodes.findBytes(path); n != nil {
		return n
	}
	switch string(path) {
	case "": // the root, as in ZooKeeper
		return t.root
	case wire.PathExtensions:
		return extensionsNode
	}
	return nil
}

func appendExtensionsACL(dst []byte) []byte {
	stat := extensionsNode.stat()
	return stat.Append(wire.NewACLs(wire.WorldAnyone(wire.PermRead)).Append(dst))
}
