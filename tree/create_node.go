package tree

import (
	"encoding/binary"
	"strconv"

	"github.com/zabkeeper/zabkeeper/wire"
)

// createChild creates the node that s describes below parent. The caller has checked the client's permission.
func (t *Tree) createChild(c *change, parent *znode, s *Step, rawACL []byte) (*znode, wire.ErrorCode) {
	path := s.Path
	if s.Flags.Sequential() {
		path = appendSequence(append(t.pathScratch[:0], path...), parent.created())
		t.pathScratch = path[:0]
	}
	kind, owner := c.kindOf(s)
	switch {
	case wire.CheckPath(path) != wire.OK:
		return nil, wire.ErrBadArguments
	case t.node(path) != nil:
		return nil, wire.ErrNodeExists
	case parent.kind == kindEphemeral:
		return nil, wire.ErrNoChildrenForEphemerals
	case kind == kindEphemeral && c.session == 0:
		return nil, wire.ErrSessionExpired
	case kind == kindEphemeral && !c.rules.Unbounded && !t.sessions[c.session].canAddEphemeral(path), c.exhausted():
		return nil, wire.ErrLimitExceeded
	}
	if c.settings&SettingEnforceQuota != 0 && t.exceedsQuota(c, parent, path, 1, int64(len(s.Data))) {
		return nil, wire.ErrQuotaExceeded
	}
	undoRecord := undo{kind: undoCreate, created: parent.created(), pzxid: parent.pzxid()}
	t.updateChildrenStat(parent, parent.created()+1, c.zxid)
	undoRecord.node = t.addNode(c, parent, path, s.Data, rawACL, kind, owner)
	c.recordUndo(t, undoRecord)
	if c.rules.EarlyStatistics {
		t.measureEarly(undoRecord.node)
	}
	return undoRecord.node, wire.OK
}

// ignoreContainerFlag makes a plain create with the container's flag a create of a persistent node. That is what
// ZooKeeper makes of it outside a multi. It patches the request before it is logged, because kindOf must keep applying
// earlier logs as their servers did. The argument 'decoded' is the request up to the end of its record, whose last
// field is the flags.
func (s *Step) ignoreContainerFlag(decoded []byte) {
	if (s.Op == wire.OpCreate || s.Op == wire.OpCreate2) && s.Flags == wire.FlagContainer {
		s.Flags = wire.FlagPersistent
		binary.BigEndian.PutUint32(decoded[len(decoded)-4:], uint32(s.Flags))
	}
}

// kindOf returns the kind of the node that s creates, and its owner.
func (c *change) kindOf(s *Step) (kind nodeKind, owner uint64) {
	switch {
	case s.Op == wire.OpCreateContainer || s.Flags == wire.FlagContainer:
		return kindContainer, 0
	case s.Flags.Ephemeral():
		return kindEphemeral, c.session
	case s.Flags.TTL():
		return kindTTL, uint64(s.TTLMs)
	}
	return kindPersistent, 0
}

// addNode adds a node below parent. owner is 0 for nodes that have none.
func (t *Tree) addNode(c *change, parent *znode, path, data, rawACL []byte, kind nodeKind, owner uint64) *znode {
	n := t.nodes.allocate()
	n.czxid, n.ctime, n.kind = c.zxid, c.timeMs, kind
	n.setPath(parent, n.initialRevision(), path, data)
	if owner != 0 {
		n.ensureExtra().owner = owner
	}
	n.acl = t.acls.intern(rawACL).id
	t.attach(n)
	t.addEvents(c, wire.EventNodeCreated, n)
	if kind == kindTTL {
		t.ttlChanges.Created++
	}
	c.cost += n.changeCost()
	return n
}

// Sequence numbers have 64 bits and are never reused. Up to sequenceShortMax they have ten digits,
// as in ZooKeeper; above it, a letter and nineteen digits, so that names still sort in order.
const (
	sequenceDigits     = 10
	sequenceShortMax   = 9_999_999_999
	sequenceLongLetter = 'a'
	sequenceLongDigits = 19
)

// appendSequence appends the parent's counter of created children to a child's name.
func appendSequence(dst []byte, counter int64) []byte {
	width := sequenceDigits
	if counter > sequenceShortMax {
		dst, width = append(dst, sequenceLongLetter), sequenceLongDigits
	}
	var digits [20]byte
	text := strconv.AppendInt(digits[:0], counter, 10)
	for i := len(text); i < width; i++ {
		dst = append(dst, '0')
	}
	return append(dst, text...)
}
