package tree

import (
	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// change holds what all operations of one transaction share.
type change struct {
	zxid          zxid.Zxid
	timeMs        int64
	settings      Settings
	ids           Identities
	session       uint64
	origin        zxid.ServerID
	request       uint64
	undoable      bool // inside a multi: record how to undo each step
	watched       bool // collect events, because there are watches
	keptInHistory bool // add the events to the history
	replayed      bool // the server is replaying its log, so no client waits for the result

	cost            int // cost of the transaction so far
	parentPathBytes int // total path length of missing parents, see parentPathBytesMax
	deleted         int // znodes that recursive deletions removed

	fullQuota string // see Result.FullQuota

	rules formats.Rules // the rules of the release that wrote the transaction
}

// Apply applies the transaction of record z and fills res, which the caller owns and reuses. Watches in w fire through
// sink before Apply returns. w may be nil while a server replays its log; then res lacks the paths of new nodes. A
// transaction that fails changes only LastApplied.
func (t *Tree) Apply(z zxid.Zxid, txn *Transaction, w *WatchRegistry, sink EventSink, res *Result) {
	c := change{
		zxid: z, timeMs: txn.TimeMs, settings: txn.Settings, ids: txn.Identities,
		session: txn.Session, origin: txn.Origin, request: txn.Request, watched: w != nil && !w.empty(), replayed: w == nil,
		keptInHistory: t.history.enabled(), rules: txn.rules,
	}
	t.history.clock.advance(z, txn.TimeMs)
	res.reset(txn.Op, txn.Session)
	before := t.Bytes()
	t.nodes.allowRepacking(len(txn.Body))
	res.Err = t.apply(&c, txn, res)
	res.Cost = 1 + c.cost
	res.FullQuota = c.fullQuota
	t.lastApplied = z
	if res.Err == wire.OK {
		if len(t.dirtyQuotas) > 0 && !c.replayed && t.Bytes() > before {
			res.OverQuota = t.exceededQuota()
		}
		t.flushQuotas()
		if len(t.events) > 0 {
			w.fire(z, c.settings, t.events, sink)
		}
	}
	t.events = reuse.Emptied(t.events)
	t.history.commit()
	t.freeRemoved()
	t.nodes.reclaim()
	res.Grown = t.Bytes() - before
	t.digests.note(z, t.digest)
}

// freeRemoved frees the removed nodes and releases their ACLs.
func (t *Tree) freeRemoved() {
	if len(t.removed) == 0 {
		return
	}
	for _, n := range t.removed {
		t.acls.release(n.acl)
		t.nodes.free(n)
	}
	t.removed, t.hashed = reuse.Emptied(t.removed), nil
}

func (t *Tree) apply(c *change, txn *Transaction, res *Result) wire.ErrorCode {
	if code := t.checkOwnTree(txn); code != wire.OK {
		return code
	}
	switch txn.Op {
	case OpCreateSession:
		return t.createSession(c, txn.Body, res)
	case OpAttachSession:
		return t.attachSession(c, txn.Body, res)
	case OpCloseSession:
		return t.closeSession(c, res)
	// The format is set even if the operator's session has ended, because earlier releases stop at this record anyway.
	case OpSetFormat:
		t.format3 = true
		return wire.OK
	}
	if code := checkOwner(c, t.recentSession(c.session)); code != wire.OK {
		return code
	}
	switch txn.Op {
	case OpMulti:
		return t.multi(c, txn.Body, txn.mustExist, res)
	case OpSetConfig:
		return t.setConfig(c, txn.Body, res)
	case OpMirror:
		return t.mirrorStep(c, txn.Body, res)
	case OpReconfig:
		r := wire.NewReader(txn.Body)
		return firstCode(wire.ErrorCode(r.Int()), r.Code())
	default: // an operation on one znode
	}
	var step Step
	r := wire.NewReader(txn.Body)
	step.decode(&r, txn.Op.code())
	if !r.OK() {
		return wire.ErrMarshalling
	}
	step.mustExist = txn.mustExist.has(0)
	res.Target = step.Path
	res.DataBytes = len(step.Data)
	return t.applyStep(c, &step, &res.OpResult)
}

func (t *Tree) applyStep(c *change, step *Step, res *OpResult) wire.ErrorCode {
	switch operationOf(step.Op).action {
	case actionCreate:
		if step.Op != wire.OpCreate || step.Flags == wire.FlagContainer {
			res.Type = wire.OpCreate2
		}
		return t.create(c, step, res)
	case actionCreateParents:
		return t.createParents(c, step, res)
	case actionDelete:
		return t.delete(c, step)
	case actionDeleteRecursive:
		return t.deleteRecursive(c, step, res)
	case actionSetData:
		return t.setData(c, step, res)
	case actionSetACL:
		return t.setACL(c, step, res)
	case actionCheck:
		return t.check(c, step)
	case actionCheckNotExists:
		return t.checkNotExists(c, step.Path)
	case actionCheckCzxid:
		return t.checkCzxid(c, step)
	case actionReap:
		return t.reap(c, step.Path)
	case actionKeeperCheckNotExists:
		return t.keeperCheckNotExists(c, step)
	case actionCreateIfNotExists:
		return t.createIfNotExists(c, step, res)
	case actionRemoveRecursive:
		return t.removeRecursive(c, step, res)
	case actionCheckStat:
		return t.checkStat(c, step)
	case actionTryRemove:
		return t.tryRemove(c, step, res)
	case actionOwn: // a Step never has this action
	}
	return wire.ErrMarshalling
}

func (t *Tree) create(c *change, step *Step, res *OpResult) wire.ErrorCode {
	if code := firstCode(checkCreateMode(step.Op, step, c.settings), checkSlash(step.Path)); code != wire.OK {
		return code
	}
	rawACL, code := t.resolveACL(c, step.ACL)
	if code != wire.OK {
		return code
	}
	parent := t.parentOf(step.Path)
	if parent == nil {
		return wire.ErrNoNode
	}
	if !t.allowed(c, parent, wire.PermCreate) {
		return wire.ErrNoAuth
	}
	n, code := t.createChild(c, parent, step, rawACL)
	if code != wire.OK {
		return code
	}
	res.Stat = n.stat()
	if !c.replayed {
		res.Path = n.path()
	}
	return wire.OK
}

func (t *Tree) delete(c *change, s *Step) wire.ErrorCode {
	if code := checkDeletePath(s.Path); code != wire.OK {
		return code
	}
	n, code := t.findRemovable(c, s)
	switch {
	case code != wire.OK:
		return code
	case n.childCount() > 0:
		return wire.ErrNotEmpty
	}
	t.remove(c, n)
	return wire.OK
}

// findRemovable finds a node that a client wants to delete, and checks the node's version and the client's
// permission.
func (t *Tree) findRemovable(c *change, s *Step) (*znode, wire.ErrorCode) {
	parent := t.parentOf(s.Path)
	if parent == nil {
		return nil, wire.ErrNoNode
	}
	if !t.allowed(c, parent, wire.PermDelete) {
		return nil, wire.ErrNoAuth
	}
	n := t.nodes.findBytes(s.Path)
	switch {
	case n == nil:
		return nil, wire.ErrNoNode
	case s.Version != -1 && s.Version != n.revision().version:
		return nil, wire.ErrBadVersion
	}
	return n, wire.OK
}

// remove removes a node without children.
func (t *Tree) remove(c *change, n *znode) {
	parent := n.parent()
	c.cost += n.changeCost()
	c.recordUndo(t, undo{kind: undoDelete, node: n, pzxid: parent.pzxid()})
	t.addEvents(c, wire.EventNodeDeleted, n)
	if n.kind == kindTTL {
		t.ttlChanges.Deleted++
	}
	t.detach(n)
	t.updateChildrenStat(parent, parent.created(), c.zxid)
	if !c.undoable {
		t.removed = append(t.removed, n)
	}
}

// updateChildrenStat updates a node after its list of children has changed.
func (t *Tree) updateChildrenStat(parent *znode, created int64, pzxid zxid.Zxid) {
	t.beginChange(parent)
	t.setCreated(parent, created)
	parent.extra().pzxid = pzxid
	t.endChange(parent)
}

// setCreated sets the counter of all children that were ever created below n. The node must be attached to the tree.
func (t *Tree) setCreated(n *znode, created int64) {
	extra := n.ensureExtra()
	if (created > 0) == (extra.created > 0) {
		extra.created = created
		return
	}
	before := n.memory()
	extra.created = created
	t.updateTotals(n, 0, 0, n.memory()-before)
}

func (t *Tree) setData(c *change, req *Step, res *OpResult) wire.ErrorCode {
	n, code := t.findWritable(c, req.Path, wire.PermWrite)
	if code != wire.OK {
		return code
	}
	if string(req.Path) == pathConfig {
		return wire.ErrNoAuth
	}
	if c.settings&SettingEnforceQuota != 0 && t.exceedsQuota(c, n, req.Path, 0, int64(len(req.Data)-n.dataBytes())) {
		return wire.ErrQuotaExceeded
	}
	r := n.revision()
	if req.Version != -1 && req.Version != r.version {
		return wire.ErrBadVersion
	}
	c.cost += (len(req.Data) + n.dataBytes()) >> 10
	// recordUndo makes the same check. Checking here too saves a write outside a multi from building the undo record.
	if c.undoable {
		c.recordUndo(t, undo{kind: undoSetData, node: n, data: n.data(), revision: r})
	}
	t.changeData(c, n, req.Path, req.Data, r.version+1)
	n.putStat(&res.Stat)
	return wire.OK
}

// changeData replaces n's data and sets everything else that changes with it. path is n's path. The callers already
// have it, whereas the tree would have to build it.
func (t *Tree) changeData(c *change, n *znode, path, data []byte, version int32) {
	t.rememberPathHash(n, path)
	t.beginChange(n)
	r := revision{c.zxid, c.timeMs, version}
	n.revise(r)
	t.noteVersion(version)
	t.digest += t.statTermAt(n, t.pathHash(n), r) // like endChange, but without reading r back from n
	t.replaceData(n, data, !c.undoable)
	t.addDataEvent(c, n, path)
}

// findWritable finds a node by path, and checks the path and the client's permission.
func (t *Tree) findWritable(c *change, path []byte, want wire.Perms) (*znode, wire.ErrorCode) {
	n := t.nodes.findBytes(path)
	// An existing node's path is valid, so the path is checked only if there is no node.
	if n == nil {
		if code := wire.CheckPath(path); code != wire.OK {
			return nil, code
		}
	}
	c.cost += 1 + pathCost(len(path))
	if n == nil {
		return nil, wire.ErrNoNode
	}
	if !t.allowed(c, n, want) {
		return nil, wire.ErrNoAuth
	}
	return n, wire.OK
}

func (t *Tree) setACL(c *change, req *Step, res *OpResult) wire.ErrorCode {
	if code := wire.CheckPath(req.Path); code != wire.OK {
		return code
	}
	rawACL, code := t.resolveACL(c, req.ACL)
	if code != wire.OK {
		return code
	}
	n, code := t.findWritable(c, req.Path, wire.PermAdmin)
	if code != wire.OK {
		return code
	}
	if req.Version != -1 && req.Version != n.aversion() {
		return wire.ErrBadVersion
	}
	t.replaceACL(n, rawACL, n.aversion()+1)
	res.Path, res.Stat = n.path(), n.stat()
	return wire.OK
}

func (t *Tree) replaceACL(n *znode, rawACL []byte, aversion int32) {
	t.beginChange(n)
	old := n.acl
	n.acl, n.ensureExtra().aversion = t.acls.intern(rawACL).id, aversion
	t.acls.release(old)
	t.noteVersion(aversion)
	t.endChange(n)
}

func (t *Tree) check(c *change, req *Step) wire.ErrorCode {
	n, code := t.findWritable(c, req.Path, wire.PermRead)
	if code == wire.OK && req.Version != -1 && req.Version != n.revision().version {
		return wire.ErrBadVersion
	}
	return code
}

// checkNotExists fails if the znode exists. It needs no permission, because it reveals no more than an "exists" request
// does.
func (t *Tree) checkNotExists(c *change, path []byte) wire.ErrorCode {
	c.cost++
	if code := wire.CheckPath(path); code != wire.OK {
		return code
	}
	if t.node(path) != nil {
		return wire.ErrNodeExists
	}
	return wire.OK
}

func (t *Tree) checkCzxid(c *change, req *Step) wire.ErrorCode {
	n, code := t.findWritable(c, req.Path, wire.PermRead)
	switch {
	case code != wire.OK:
		return code
	case int64(n.czxid) != req.Czxid:
		return wire.ErrNodeReplaced
	case req.Version != -1 && req.Version != n.revision().version:
		return wire.ErrBadVersion
	}
	return wire.OK
}

// reap deletes a container or TTL node if it is still due for deletion. For a container that never had children, it
// trusts the leader's decision, because only the leader knows how long such containers are kept.
func (t *Tree) reap(c *change, path []byte) wire.ErrorCode {
	n := t.nodes.findBytes(path)
	switch {
	case n == nil:
		return wire.ErrNoNode
	case n.childCount() > 0:
		return wire.ErrNotEmpty
	case !n.isIdle(c.timeMs) && (n.kind != kindContainer || n.created() > 0):
		return wire.ErrBadArguments
	}
	t.remove(c, n)
	return wire.OK
}

// setConfig writes the list of members into /zookeeper/config, and sets that znode's version to -1. A standalone server
// has an empty list. If the znode is already empty, such a list leaves it unchanged.
func (t *Tree) setConfig(c *change, text []byte, res *Result) wire.ErrorCode {
	n := t.nodes.find(pathConfig)
	if n == nil || c.session != 0 {
		return wire.ErrNoAuth
	}
	if len(text) == 0 && n.dataBytes() == 0 {
		return wire.OK
	}
	res.Config = text
	t.changeData(c, n, []byte(pathConfig), append([]byte{}, text...), -1)
	res.Stat = n.stat()
	return wire.OK
}
