package tree

import (
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// replayAll applies transactions of the cluster that is being copied, which is called the original. It is used once the
// original's snapshot has been copied completely.
func (t *Tree) replayAll(c *change, req *wire.MirrorRequest) wire.ErrorCode {
	valid := true // checkMirror has checked it
	for txn := range entries[loggedTransaction](req.Entries, &valid) {
		if code := t.replay(c, &txn.Transaction); code != wire.OK {
			return code
		}
	}
	return wire.OK
}

// replay applies a transaction of the original, as ZooKeeper does after loading a snapshot. The
// snapshot was written while transactions continued, so it may already contain the transaction's
// effect, or lack nodes that were deleted later. replay skips transactions that the copy has, and
// refuses one that leaves a gap.
func (t *Tree) replay(outer *change, txn *zookeeper.Transaction) wire.ErrorCode {
	z := zxid.Zxid(txn.Zxid)
	if z <= t.mirror.zxid {
		return wire.OK
	}
	if z != t.mirror.zxid+1 && (z.Epoch() == t.mirror.zxid.Epoch() || z.Counter() != 1) {
		// The transaction leaves a gap: it is neither the next one in the same epoch, nor the first one of a later
		// epoch, which has counter 1.
		return wire.ErrMirrorBehind
	}
	t.mirror.zxid = z
	c := change{zxid: z, timeMs: txn.TimeMs, session: txn.Session, watched: outer.watched}
	switch txn.Op {
	case wire.OpCreateSession:
		t.adoptSession(txn.Session, txn.TimeoutMs(), zookeeper.SessionPassword(txn.Session))
	default:
		// A copy no longer receives multis that failed, but logs from earlier versions contain some. Those versions
		// applied the steps before the failure, and later writes depend on the result. So every server must still apply
		// them.
		for step := range txn.Attempted {
			t.replayChange(&c, step)
		}
		if s := t.sessions[txn.Session]; s != nil && txn.Op == wire.OpCloseSession {
			t.endSession(&c, s)
		}
	}
	outer.cost += 1 + c.cost
	return wire.OK
}

func (t *Tree) replayChange(c *change, step *zookeeper.Change) {
	if isClusterSpecific(step.Path) {
		return
	}
	n := t.nodes.findBytes(step.Path)
	switch step.Op {
	case wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL:
		t.replayCreate(c, n, step)
		return
	case wire.OpDelete, wire.OpDeleteContainer:
		t.replayDelete(c, n, step)
		return
	}
	if n == nil {
		return
	}
	switch step.Op {
	case wire.OpSetData:
		t.changeData(c, n, step.Path, step.Data, step.Version)
	case wire.OpSetACL:
		t.replaceACL(n, storedACL(step.ACL), step.Version)
	}
	c.cost += n.changeCost()
}

func (t *Tree) replayCreate(c *change, n *znode, step *zookeeper.Change) {
	parent := t.parentOf(step.Path)
	if parent == nil || parent.kind == kindEphemeral || len(step.Path) < 2 {
		return
	}
	created := step.Created
	if created < 0 {
		created = parent.created() + 1
	}
	if created > parent.created() {
		t.updateChildrenStat(parent, created, c.zxid)
	}
	if n != nil {
		return
	}
	kind, owner := nodeKind(step.Kind), uint64(step.TTLMs)
	if kind == kindEphemeral {
		owner = t.ownerOf(c.session).ID
	}
	t.addNode(c, parent, step.Path, step.Data, storedACL(step.ACL), kind, owner)
}

// replayDelete removes a node, if it still exists. If the node has children, the snapshot caught a later node with the
// same path. Those children are removed too, and their own transactions will create them again.
func (t *Tree) replayDelete(c *change, n *znode, step *zookeeper.Change) {
	parent := t.parentOf(step.Path)
	if parent == nil || checkDeletePath(step.Path) != wire.OK {
		return
	}
	newest := max(parent.pzxid(), c.zxid)
	if n != nil {
		for n.childCount() > 0 {
			last := n
			for last.childCount() > 0 {
				last = last.children().last()
			}
			t.remove(c, last)
		}
		t.remove(c, n)
	}
	t.updateChildrenStat(parent, parent.created(), newest)
}
