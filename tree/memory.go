package tree

// The memory that nodes, ACLs and sessions take, apart from their names and data; TestBytesFollowTheHeap compares the sums
// with the heap. The counts depend only on the replicated state, so they are the same on every server and after a restart.
const (
	nodeBytes    = 48 + revisionBytes + 18 // including its entries in the index and in its parent's list
	ownerBytes   = 80                      // extra for an ephemeral or TTL node
	parentBytes  = 190                     // extra for a node that has had children, which also stores its whole path
	ownTextBytes = 56                      // extra for a long text; the allocator's rounding adds another 1/16 of the text
	aclBytes     = 250                     // for an ACL; three times its length is added, because it is also kept decoded

	// SessionBytes is the memory of a session, including its deadline on the leader.
	SessionBytes = 256
)

// Go's allocator gives whole pages to large objects.
const (
	pagedTextFrom = 32<<10 - revisionBytes
	pageBytes     = 8 << 10
)

// textMemory returns the memory of a node without an owner or children, given the total length of its name and data.
func textMemory(nameAndData int) int64 {
	if nameAndData <= sharedTextMax {
		return nodeBytes + int64(nameAndData)
	}
	allocated := nameAndData + nameAndData/16
	if nameAndData > pagedTextFrom {
		pages := (revisionBytes + nameAndData + pageBytes - 1) / pageBytes
		allocated = max(allocated, pages*pageBytes)
	}
	return nodeBytes + ownTextBytes + int64(allocated)
}

// EstimateBytes returns what a persistent znode adds to Tree.Bytes, and what its parent adds if this is its first child.
func EstimateBytes(parentPathBytes, nameAndDataBytes int) (own, ofParent int64) {
	return textMemory(nameAndDataBytes), parentBytes + int64(parentPathBytes)
}

func aclMemory(rawBytes int) int64 { return aclBytes + 3*int64(rawBytes) }

// memory returns the memory of n, without its ACL and its descendants.
func (n *znode) memory() int64 {
	bytes := textMemory(int(n.nameLen) + n.dataBytes())
	if n.kind == kindEphemeral || n.kind == kindTTL {
		bytes += ownerBytes
	}
	if n.created() > 0 {
		bytes += parentBytes + int64(n.pathLen())
	}
	return bytes
}

// subtreeMemory returns the memory of n and its descendants.
func (n *znode) subtreeMemory() int64 {
	if l := n.children(); l != nil {
		return n.memory() + l.descendantMemory
	}
	return n.memory()
}

// Bytes estimates the memory of all znodes and their ACLs.
func (t *Tree) Bytes() int64 { return t.memory + t.acls.memory }

// EphemeralBytesOf estimates the memory of a session's ephemeral znodes.
func (t *Tree) EphemeralBytesOf(id uint64) int64 {
	if s := t.sessions[id]; s != nil && s.ephemerals != nil {
		return s.ephemerals.memory
	}
	return 0
}
