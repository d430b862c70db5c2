package tree

import (
	"bytes"
	"iter"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The system nodes.
const (
	pathRoot   = "/"
	pathSystem = "/zookeeper"
	pathQuota  = "/zookeeper/quota"
	pathConfig = "/zookeeper/config"
)

// PathInvitations is the common prefix of the paths of invitations, which are the znodes that allow a server to join.
// They are below /zookeeper/config, where only the super user can create nodes.
const PathInvitations = pathConfig + "/invitation-"

// PathEpochs is the znode with the ids of the cluster's epochs.
const PathEpochs = pathConfig + "/epochs"

// Tree is the replicated state of one server. See the package comment for its locking rules.
type Tree struct {
	nodes        *pathIndex
	root         *znode
	acls         aclTable
	sessions     map[uint64]*session
	order        sessionOrder // the sessions, sorted by id
	reapable     int          // number of containers and TTL nodes
	ttlChanges   TTLChanges
	reapableMade int64             // how many of those this process has ever added; see ReapScan.Lags
	quotas       map[string]*quota // by the path that they limit
	dirtyQuotas  []*quota
	lastApplied  zxid.Zxid
	digest       uint64
	digests      digestLog
	history      eventHistory
	dataBytes    int64 // total size of paths and data
	memory       int64 // of all nodes
	versionsWrap bool  // a version is or was below -1
	ephemerals   int   // the number of ephemeral nodes
	mirror       Mirror
	format3      bool

	image     *Image // the image that is being taken; nil for none
	imageMark uint16 // identifies the current image; see znode.imageMark

	touchedPaths touchedPaths
	observer     *observer // see Observe

	hashed   *znode // the node whose path hashes are cached in lastHash
	lastHash pathHash

	recent *session // see recentSession

	longDataTerms map[*znode]uint64 // digest terms of long data; see addDataTerm

	prefetched uint64 // keeps the compiler from removing Prefetch's reads

	// Scratch space of Apply.
	events      []pendingEvent
	undos       []undo
	removed     []*znode // by the current transaction
	pathScratch []byte
	aclScratch  []byte
}

func newTree() *Tree {
	return &Tree{
		nodes:    newPathIndex(),
		acls:     aclTable{byRaw: make(map[string]*acl)},
		sessions: make(map[uint64]*session),

		quotas:        make(map[string]*quota),
		longDataTerms: make(map[*znode]uint64),
	}
}

// New returns the initial tree: the root and the system nodes, which no transaction creates.
func New() *Tree {
	t := newTree()
	open := wire.NewACLs(wire.WorldAnyone(wire.PermAll)).Bytes()
	read := wire.NewACLs(wire.WorldAnyone(wire.PermRead)).Bytes()
	for _, path := range [...]string{pathRoot, pathSystem, pathQuota} {
		n := t.nodes.allocate()
		n.acl = t.acls.intern(open).id
		n.setPath(t.parentOf([]byte(path)), n.initialRevision(), []byte(path), []byte{})
		t.attach(n)
	}
	config := t.nodes.allocate()
	config.acl, config.ensureExtra().aversion = t.acls.intern(read).id, -1
	config.setPath(t.parentOf([]byte(pathConfig)), config.initialRevision(), []byte(pathConfig), []byte{})
	t.attach(config)
	return t
}

// LastApplied returns the zxid of the last record that was applied, whether or not it changed the tree.
func (t *Tree) LastApplied() zxid.Zxid { return t.lastApplied }

// SetLastApplied notes a record that is not a transaction, such as an epoch record.
func (t *Tree) SetLastApplied(z zxid.Zxid) {
	t.lastApplied = z
	t.digests.note(z, t.digest)
}

// Digest returns a sum over all nodes and sessions. Equal states have equal digests, whatever their
// history. LastApplied is not part of it.
func (t *Tree) Digest() uint64 { return t.digest + t.mirror.digestTerm() }

// Format3 reports whether an operator has turned on data format 3. The format is a property of the cluster, so a
// restore or a copy does not change it.
func (t *Tree) Format3() bool { return t.format3 }

// TTLChanges counts the TTL nodes that transactions have created and deleted since the tree was loaded.
type TTLChanges struct{ Created, Deleted uint64 }

// TTLChanges returns those counts.
func (t *Tree) TTLChanges() TTLChanges { return t.ttlChanges }

// NodeCount returns the number of nodes, the root and system nodes included.
func (t *Tree) NodeCount() int { return t.nodes.len() }

// DataBytes returns the bytes of all paths and data.
func (t *Tree) DataBytes() int64 { return t.dataBytes }

// EphemeralCount returns the number of ephemeral nodes.
func (t *Tree) EphemeralCount() int { return t.ephemerals }

// parentOf returns the parent a path would have, or nil. The path need not be valid: everything
// before the last slash is looked up unchanged.
func (t *Tree) parentOf(path []byte) *znode {
	if end := bytes.LastIndexByte(path, '/'); end > 0 {
		return t.nodes.findBytes(path[:end])
	}
	return t.root
}

// attach adds a complete node, whose ACL is already counted, to the tree and to every index. The
// caller updates the parent's own fields.
func (t *Tree) attach(n *znode) {
	t.noteTouch(n, false)
	t.nodes.insert(n)
	invariant.Assert(t.link(n), "a node is added twice")
	t.digest += t.statTerm(n)
	t.addDataTerm(n)
	t.quotaAttached(n)
}

// link is the part of attach that adds n to its parent. A restore calls it separately, because its nodes arrive in any
// order. It returns false if there is a node with the same path.
func (t *Tree) link(n *znode) bool {
	if siblings := n.siblings(); siblings == nil && t.root == nil {
		t.root = n
	} else if siblings == nil || !siblings.insert(n) {
		return false
	}
	n.hasQuota = len(t.quotas) > 0 && t.quotas[n.path()] != nil
	t.updateTotals(n, 1, int64(n.dataBytes()), n.memory())
	t.noteVersion(min(n.revision().version, n.aversion()))
	n.imageMark = t.imageMark
	t.dataBytes += int64(n.pathLen() + n.dataBytes())
	switch n.kind {
	case kindEphemeral:
		t.sessions[n.owner()].addEphemeral(n)
		t.ephemerals++
	case kindContainer, kindTTL:
		t.reapable++
		t.reapableMade++
	default: // persistent nodes are in no list
	}
	return true
}

// detach is the inverse of attach. The node's memory and its ACL reference are kept until the transaction ends.
func (t *Tree) detach(n *znode) {
	t.noteTouch(n, true)
	invariant.Assert(n.childCount() == 0, "a node with children is removed")
	t.preserveInImage(n)
	t.quotaDetached(n)
	t.updateTotals(n, -1, -int64(n.dataBytes()), -n.memory())
	switch n.kind {
	case kindEphemeral:
		t.sessions[n.owner()].removeEphemeral(n)
		t.ephemerals--
	case kindContainer, kindTTL:
		t.reapable--
	default: // persistent nodes are in no list
	}
	t.digest -= t.statTerm(n)
	t.removeDataTerm(n)
	t.dataBytes -= int64(n.pathLen() + n.dataBytes())
	t.nodes.remove(n)
	n.siblings().remove(n)
}

// updateTotals updates the subtree totals of n's ancestors, and marks the quotas that cover n.
func (t *Tree) updateTotals(n *znode, count int32, bytes, memory int64) {
	t.memory += memory
	for l := n.siblings(); l != nil; l = l.parent.siblings() {
		l.descendants += uint32(count)
		l.descendantBytes += bytes
		l.descendantMemory += memory
	}
	if len(t.quotas) == 0 || count == 0 && bytes == 0 {
		return
	}
	for ; n != nil; n = n.parent() {
		if n.hasQuota {
			t.quotaDirty(t.quotas[n.path()])
		}
	}
}

// replaceData replaces n's data with a copy of the given data. If the argument 'overwrite' is true, the old data is no
// longer needed, and may be overwritten in place.
func (t *Tree) replaceData(n *znode, data []byte, overwrite bool) {
	t.preserveInImage(n)
	t.removeDataTerm(n)
	old := n.dataBytes()
	// Shorter data is not written in place if the text has a buffer of its own, because the node would keep that whole
	// buffer.
	shorter := len(data) < old && len(data) >= old/2 && n.text != ownText
	if overwrite && len(data) > 0 && (len(data) == old || shorter) {
		n.dataLen = int32(copy(n.data(), data))
		if shorter {
			n.releaseText(old - len(data))
		}
	} else {
		setText(n, n.revision(), n.name(), data)
	}
	t.addDataTerm(n)
	if delta := int64(len(data) - old); delta != 0 {
		t.dataBytes += delta
		memory := textMemory(int(n.nameLen)+len(data)) - textMemory(int(n.nameLen)+old)
		t.updateTotals(n, 0, delta, memory)
		if n.kind == kindEphemeral {
			t.sessions[n.owner()].ephemerals.memory += memory
		}
	}
}

// Lives reports whether a znode exists at path and is not due for deletion. An expired TTL node and an emptied
// container are due for deletion.
func (t *Tree) Lives(path string, nowMs int64) bool {
	n := t.nodes.find(path)
	return n != nil && !n.isIdle(nowMs)
}

// WithPrefix yields the paths and the data of the znodes whose paths begin with prefix and have no further slash after
// it. The data is valid only until the next znode is yielded.
func (t *Tree) WithPrefix(prefix string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		parent := t.nodes.find(wire.Parent(prefix))
		if parent == nil || parent.childCount() == 0 {
			return
		}
		name := wire.Base(prefix)
		parent.children().from(name, func(n *znode) bool {
			return strings.HasPrefix(n.name(), name) && yield(n.path(), n.data())
		})
	}
}

// IsEphemeral reports whether a node exists and ends with a session.
func (t *Tree) IsEphemeral(path string) bool {
	n := t.nodes.find(path)
	return n != nil && n.kind == kindEphemeral
}

// isIdle reports whether n is due for deletion: it has no children, and is either a container that once had some or an
// expired TTL node.
func (n *znode) isIdle(nowMs int64) bool {
	if n.childCount() > 0 {
		return false
	}
	switch n.kind {
	case kindContainer:
		return n.created() > 0
	case kindTTL:
		return nowMs-n.revision().mtime > int64(n.owner())
	default: // never reaped
		return false
	}
}
