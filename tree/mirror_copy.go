package tree

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// entries yields the records in b. If it meets a truncated or malformed record, it sets *valid to false and stops.
func entries[E any, P interface {
	*E
	Decode(*wire.Reader)
}](b []byte, valid *bool) func(func(*E) bool) {
	return func(yield func(*E) bool) {
		r := wire.NewReader(b)
		for len(r.Rest()) > 0 {
			var e E
			P(&e).Decode(&r)
			if !r.OK() {
				*valid = false
				return
			}
			if !yield(&e) {
				return
			}
		}
	}
}

// loggedTransaction is a transaction of the original, the cluster that is being copied, in the format of ZooKeeper's
// log.
type loggedTransaction struct{ zookeeper.Transaction }

// Decode reads the record.
func (l *loggedTransaction) Decode(r *wire.Reader) {
	if !l.Transaction.Decode(r.Buffer()) {
		r.Fail()
	}
}

func validSessionList(list []byte) bool {
	valid := true
	for s := range entries[wire.MirrorSession](list, &valid) {
		valid = valid && s.ID != 0
	}
	return valid
}

func validNodeList(list []byte) bool {
	valid := true
	for n := range entries[wire.MirrorNode](list, &valid) {
		valid = valid && wellFormed(n)
	}
	return valid
}

// wellFormed reports whether a znode of the original can be part of a tree.
func wellFormed(n *wire.MirrorNode) bool {
	return wire.CheckPath(n.Path) == wire.OK && n.ACL.Len() <= ACLEntriesMax &&
		(n.Kind == wire.NodeEphemeral || n.Kind == wire.NodeTTL) == (n.Owner != 0)
}

func validTransactionList(list []byte) bool {
	valid := true
	for range entries[loggedTransaction](list, &valid) {
	}
	return valid
}

// forwardBytesMax limits Mirror.Forward.
const forwardBytesMax = 4 << 10

func fitsForwardLimit(servers []byte) bool { return len(servers) <= forwardBytesMax }

// copySessions adds sessions of the original, the cluster that is being copied.
func (t *Tree) copySessions(_ *change, req *wire.MirrorRequest) wire.ErrorCode {
	valid := true // checkMirror has checked the entries
	for s := range entries[wire.MirrorSession](req.Entries, &valid) {
		t.adoptSession(s.ID, s.TimeoutMs, s.Password)
	}
	return wire.OK
}

// copyNodes adds znodes of the original, parents first.
func (t *Tree) copyNodes(_ *change, req *wire.MirrorRequest) wire.ErrorCode {
	valid := true
	for n := range entries[wire.MirrorNode](req.Entries, &valid) {
		if code := t.restoreNode(n); code != wire.OK {
			return code
		}
	}
	return wire.OK
}

// clearCopy removes nodes, children before their parents, and then the original's sessions. It stops early if the
// transaction reaches its cost limit.
func (t *Tree) clearCopy(c *change, _ *wire.MirrorRequest) wire.ErrorCode {
	for leaf := t.lastLeaf(); leaf != nil && !c.exhausted(); leaf = t.lastLeaf() {
		t.remove(c, leaf)
	}
	var copied []*session
	for s := range t.sessionsAfter(0) {
		if c.exhausted() {
			break
		}
		if c.cost++; s.Owner == 0 {
			copied = append(copied, s)
		}
	}
	for _, s := range copied {
		t.endSession(c, s)
	}
	return wire.OK
}

// lastLeaf returns a node that has no children and is not one of the system nodes, which a copy never removes. It
// returns nil if there is no such node.
func (t *Tree) lastLeaf() *znode {
	for _, path := range [...]string{pathRoot, pathSystem, pathQuota} {
		for n := range t.nodes.find(path).children().all {
			if p := n.path(); p == pathSystem || p == pathQuota || p == pathConfig {
				continue
			}
			for n.childCount() > 0 {
				n = n.children().last()
			}
			return n
		}
	}
	return nil
}

// adoptSession adds a session of the original, or updates its timeout.
func (t *Tree) adoptSession(id uint64, timeoutMs int32, password [wire.PasswordBytes]byte) *session {
	s := t.sessions[id]
	if s == nil {
		s = &session{ID: id, TimeoutMs: timeoutMs, Password: password}
		t.addSession(s)
		return s
	}
	t.preserveSessionInImage(s)
	t.digest -= s.digestTerm()
	s.TimeoutMs, s.Password = timeoutMs, password
	t.digest += s.digestTerm()
	return s
}

// ownerOf returns the session of an ephemeral node of the original. A snapshot of ZooKeeper can contain the node
// without its session, because the transaction that creates the session comes later.
func (t *Tree) ownerOf(id uint64) *session {
	const provisionalTimeoutMs = 30_000
	if s := t.sessions[id]; s != nil {
		return s
	}
	return t.adoptSession(id, provisionalTimeoutMs, zookeeper.SessionPassword(id))
}

// restoreNode adds a znode with the original's version, times and zxids. The system nodes already exist, so it
// overwrites them. It skips /zookeeper/config and the znodes below it.
func (t *Tree) restoreNode(source *wire.MirrorNode) wire.ErrorCode {
	n, parent := t.nodes.findBytes(source.Path), t.parentOf(source.Path)
	isNew := n == nil
	switch {
	case isClusterSpecific(source.Path):
		return wire.OK
	case !isNew && string(source.Path) != pathRoot && string(source.Path) != pathSystem && string(source.Path) != pathQuota:
		return wire.OK // the client repeated the request
	case isNew:
		if parent == nil || parent.kind == kindEphemeral {
			return wire.ErrNoNode
		}
		n = t.nodes.allocate()
	default:
		t.beginChange(n)
		t.acls.release(n.acl)
		t.setCreated(n, source.Created)
	}
	n.czxid, n.ctime = zxid.Zxid(source.Czxid), source.Ctime
	r := revision{zxid.Zxid(source.Mzxid), source.Mtime, source.Version}
	if source.Pzxid != source.Czxid || source.Created != 0 || source.Aversion != 0 || source.Owner != 0 || !isNew {
		extra := n.ensureExtra()
		extra.pzxid = zxid.Zxid(source.Pzxid)
		extra.created = source.Created
		extra.aversion = source.Aversion
		extra.owner = source.Owner
	}
	n.acl = t.acls.intern(storedACL(source.ACL)).id
	if !isNew {
		n.revise(r)
		t.noteVersion(min(source.Version, source.Aversion))
		t.endChange(n)
		t.replaceData(n, source.Data, false)
		return wire.OK
	}
	if n.kind = nodeKind(source.Kind); n.kind == kindEphemeral {
		t.ownerOf(source.Owner)
	}
	n.setPath(parent, r, source.Path, source.Data)
	t.attach(n)
	return wire.OK
}

// isClusterSpecific reports whether a path is /zookeeper/config or below. These nodes describe a cluster's
// members and invited servers, so they are not copied to another cluster.
func isClusterSpecific(path []byte) bool {
	rest, found := bytes.CutPrefix(path, []byte(pathConfig))
	return found && (len(rest) == 0 || rest[0] == '/')
}

// storedACL returns the form in which this tree stores an ACL from the original cluster. That cluster has already
// validated the ACL.
func storedACL(list wire.ACLs) []byte {
	if list.Len() == 0 {
		return []byte(aclEmpty)
	}
	return list.Bytes()
}
