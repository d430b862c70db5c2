// Package census measures a tree while an import reads it.
//
// Contract. A Census keeps no znode's data, and keeps the paths of only a few znodes. It therefore needs little memory,
// and can run beside a server.
package census

import (
	"bytes"
	"hash/maphash"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/preflight"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

const (
	// longListBytes is the size of the longest list of children that any server can be relied on to send.
	longListBytes = tree.ReadBytesMax - wire.StatBytes
	// longWriteBytes is the request size above which the census records a znode's path.
	longWriteBytes = 16 << 10
	// setBytes is the size of a setData request, not counting the path and the data.
	setBytes = 20
	// lengthBytes is the size of the length prefix of a list, and of each name in it.
	lengthBytes = 4
)

// Census is a zookeeper.Receiver that finds the Demands of a tree.
type Census struct {
	zookeeper.Discard
	preflight.Demands

	// The keys of these maps are hashes of paths, which take far less memory than the paths.
	seed      maphash.Seed
	dataBytes map[uint64]int
	nameBytes map[uint64]int // the size of each znode's list of children in a reply
}

// New returns the Census of an empty tree.
func New() *Census {
	return &Census{
		Schemes: map[string]string{}, LongLists: map[string]int{}, LongWrites: map[string]int{},
		seed:      maphash.MakeSeed(),
		dataBytes: map[uint64]int{},
		nameBytes: map[uint64]int{},
	}
}

// Node implements zookeeper.Receiver.
func (c *Census) Node(n *wire.MirrorNode) error {
	c.store(n.Path, len(n.Data))
	preflight.NoteSchemes(c.Schemes, n.Path, n.ACL)
	return nil
}

// Transaction implements zookeeper.Receiver.
func (c *Census) Transaction(_ int64, entry []byte) error {
	var txn zookeeper.Transaction
	if !txn.Decode(entry) {
		return nil // the code that copies the transaction reports the error
	}
	for change := range txn.Changes {
		switch change.Op {
		case wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL, wire.OpSetData:
			c.store(change.Path, len(change.Data))
		case wire.OpDelete, wire.OpDeleteContainer:
			c.remove(change.Path)
		}
		preflight.NoteSchemes(c.Schemes, change.Path, change.ACL)
	}
	return nil
}

func (c *Census) store(path []byte, dataBytes int) {
	c.remove(path)
	c.dataBytes[maphash.Bytes(c.seed, path)] = dataBytes
	c.count(path, dataBytes, 1)
	if request := setBytes + len(path) + dataBytes; request > longWriteBytes {
		c.LongWrites[string(path)] = request
	}
}

func (c *Census) remove(path []byte) {
	key := maphash.Bytes(c.seed, path)
	if dataBytes, exists := c.dataBytes[key]; exists {
		c.count(path, dataBytes, -1)
		delete(c.dataBytes, key)
		delete(c.LongWrites, string(path))
	}
}

// count adds a znode to the totals, or subtracts it if sign is -1.
func (c *Census) count(path []byte, dataBytes, sign int) {
	slash := bytes.LastIndexByte(path, '/')
	if slash < 0 || len(path) == 1 {
		return
	}
	parent, name := path[:max(slash, 1)], path[slash+1:]
	key := maphash.Bytes(c.seed, parent)
	before := c.nameBytes[key]
	after := before + sign*(lengthBytes+len(name))
	c.nameBytes[key] = after

	own, ofParent := tree.EstimateBytes(len(parent), len(name)+dataBytes)
	c.TreeBytes += int64(sign) * own
	if before == 0 || after == 0 {
		c.TreeBytes += int64(sign) * ofParent
	}
	if lengthBytes+after > longListBytes {
		c.LongLists[string(parent)] = lengthBytes + after
	} else {
		delete(c.LongLists, string(parent))
	}
}
