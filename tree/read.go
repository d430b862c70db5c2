package tree

import (
	"bytes"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Reader describes the client of a read: its connection's session and identities, and the server's
// settings. ReplyBytesMax is the longest reply that the client accepts, 0 if it did not say.
//
// Read sets Keeper once the client has read PathKeeperFlags or PathKeeperVersion, as only ClickHouse does. From then
// on, multiRead reports failed reads as ClickHouse Keeper does, because ClickHouse cannot decode ZooKeeper's form of a
// failure, and other clients cannot decode Keeper's. Read also sets Native once the client has read
// wire.PathExtensions, which zabkeeper's own client does first on each connection.
type Reader struct {
	Session       uint64
	Identities    Identities
	Settings      Settings
	ReplyBytesMax int
	ReadBytesMax  int           // if above the constant ReadBytesMax, replaces it; the cost limit grows with it
	Keeper        bool          // the client is ClickHouse
	Native        bool          // the client is zabkeeper's own
	Guard         *access.Guard // applies the access rules; nil if there are none
}

// BytesMax returns the longest result that the client can get.
func (r *Reader) BytesMax() int {
	if r.Keeper {
		return max(r.ReadBytesMax, KeeperReadBytesMax)
	}
	return max(r.ReadBytesMax, ReadBytesMax)
}

func (r *Reader) costMax() int { return max(ReadCostMax, r.ReadBytesMax/(ReadBytesMax/ReadCostMax+1)) }

// ReadResult has the error code for the reply's header, and the watch that the caller must register before it releases
// the lock that it held for the read. Path aliases the request.
type ReadResult struct {
	Err   wire.ErrorCode
	Watch WatchKind
	Path  []byte
	Cost  int // in the units of ReadCostMax
	// TooMuch is set if the result exceeded ReadCostMax or ReadBytesMax.
	TooMuch bool
}

// query is the state of one read.
type query struct {
	*Reader
	start     int // where the reply begins in dst
	cost      int
	truncated bool // the reply was cut off, because it cost too much
	watch     WatchKind
	path      []byte

	bytesMax, costMax int // the budget
	needs             int // the length that the reply was found to need, if that is more than bytesMax
}

// budgetSpent reports whether a read has used up its budget.
func (q *query) budgetSpent(dst []byte) bool { return q.cost > q.costMax || q.exceeds(dst, 0) }

// exceeds reports whether the reply would be too long after the given number of further bytes. If so, it stores that
// length in q.needs.
func (q *query) exceeds(dst []byte, more int) bool {
	length := len(dst) - q.start + more
	if length > q.bytesMax {
		q.needs = length
	}
	return length > q.bytesMax
}

// overBudgetError returns the error for a read that exceeds its budget. Only clients that set a reply limit
// get the clearer code; others may not know it.
func (q *query) overBudgetError() wire.ErrorCode {
	if q.ReplyBytesMax > 0 {
		return wire.ErrReplyTooLarge
	}
	return wire.ErrMarshalling
}

// Read answers an operation of wire.ClassRead and appends the reply's body to dst, or nothing if it
// fails. It does not change the tree.
func (t *Tree) Read(op wire.OpCode, body []byte, who *Reader, dst []byte) ([]byte, ReadResult) {
	q := query{Reader: who, start: len(dst), bytesMax: who.BytesMax(), costMax: who.costMax()}
	dst, code := t.read(op, body, &q, dst)
	overBudget := code == wire.OK && (q.truncated || q.exceeds(dst, 0))
	if overBudget {
		dst, code, q.watch = dst[:q.start], q.overBudgetError(), WatchNone
	}
	return dst, ReadResult{Err: code, Watch: q.watch, Path: q.path, Cost: q.cost, TooMuch: overBudget}
}

// replyBytesPerUnit converts between the length of a reply and its cost, for TryRead and ReplyLength. Few reads visit
// more than one znode for this many bytes of their reply.
const replyBytesPerUnit = 8

// TryRead is Read with a lower budget. It gives up as soon as the reply is longer than bytesMax, or costs more than a
// reply of that length usually does. It then appends nothing, and its second result is the length of the reply as far
// as that is known, which is above bytesMax. If it does not give up, the second result is 0.
func (t *Tree) TryRead(op wire.OpCode, body []byte, who *Reader, dst []byte, bytesMax int, res *ReadResult) (_ []byte, needs int) {
	if bytesMax >= who.BytesMax() {
		dst, *res = t.Read(op, body, who, dst)
		return dst, 0
	}
	q := query{Reader: who, start: len(dst), bytesMax: bytesMax, costMax: min(bytesMax/replyBytesPerUnit, ReadCostMax)}
	dst, code := t.read(op, body, &q, dst)
	if code == wire.OK && (q.truncated || q.budgetSpent(dst)) {
		dst = dst[:q.start]
		needs = max(q.needs, q.cost*replyBytesPerUnit, bytesMax+1)
	}
	*res = ReadResult{Err: code, Watch: q.watch, Path: q.path, Cost: q.cost}
	return dst, needs
}

func (t *Tree) read(op wire.OpCode, body []byte, q *query, dst []byte) ([]byte, wire.ErrorCode) {
	switch op {
	case wire.OpGetData, wire.OpExists, wire.OpGetChildren, wire.OpGetChildren2:
		var req wire.PathWatchRequest
		r := wire.NewReader(body)
		if req.Decode(&r); !r.OK() || req.Path == nil {
			return dst, wire.ErrMarshalling
		}
		return t.readWatched(op, &req, q, dst)
	}
	return t.readUnwatched(op, body, q, dst)
}

// readUnwatched handles the reads that cannot set a watch.
func (t *Tree) readUnwatched(op wire.OpCode, body []byte, q *query, dst []byte) ([]byte, wire.ErrorCode) {
	r := wire.NewReader(body)
	code := wire.ErrUnimplemented
	switch op {
	case wire.OpGetACL, wire.OpGetEphemerals, wire.OpGetAllChildrenNumber:
		var req wire.PathRequest
		req.Decode(&r)
		code = r.Code()
		switch {
		case code != wire.OK:
		case req.Path == nil && op != wire.OpGetEphemerals: // for getEphemerals, null means all
			code = wire.ErrMarshalling
		case op == wire.OpGetACL:
			dst, code = t.appendGetACL(req.Path, q, dst)
		case op == wire.OpGetEphemerals:
			dst = t.appendGetEphemerals(req.Path, q, dst)
		default:
			dst, code = t.appendDescendants(req.Path, q, dst)
		}
	case wire.OpListPage:
		var req wire.ListPageRequest
		if req.Decode(&r); !r.OK() {
			return dst, wire.ErrMarshalling
		}
		dst, code = t.appendPage(&req, q, dst)
	case wire.OpFilteredList, wire.OpListWithData:
		dst, code = t.appendFilteredList(op, &r, q, dst)
	case wire.OpMultiRead:
		dst, code = t.appendMultiRead(body, q, dst)
	}
	return dst, code
}

func (t *Tree) readWatched(op wire.OpCode, req *wire.PathWatchRequest, q *query, dst []byte) ([]byte, wire.ErrorCode) {
	if op == wire.OpExists && bytes.IndexByte(req.Path, 0) >= 0 {
		return dst, wire.ErrBadArguments
	}
	q.path = req.Path
	need := access.Read
	if op == wire.OpExists {
		need = access.Pass
	}
	n, code := t.accessible(req.Path, need, q)
	// This server answers for ClickHouse Keeper's feature paths with virtual nodes. A stored node with czxid 0 at such
	// a path may have been imported from Keeper. It would list Keeper's features and not this server's, so the virtual
	// node takes precedence.
	if op == wire.OpGetData && (code == wire.ErrNoNode || code == wire.OK && n.czxid == 0) {
		if own := t.keeperNode(req.Path); own != nil {
			n, code, q.Keeper = own, wire.OK, true
		}
	}
	if code != wire.OK {
		// Only an "exists" request sets a watch on a missing node. ACLs are checked when the watch fires.
		if op == wire.OpExists && code == wire.ErrNoNode && req.Watch {
			q.watch = WatchData
		}
		return dst, code
	}
	if n == extensionsNode {
		q.Native = true
	}
	if req.Watch {
		q.watch = WatchData
		if op == wire.OpGetChildren || op == wire.OpGetChildren2 {
			q.watch = WatchChild
		}
	}
	switch op {
	case wire.OpGetData:
		q.cost += n.dataBytes() >> 10
		if q.truncated = q.exceeds(dst, n.dataBytes()); q.truncated {
			return dst, wire.OK
		}
		dst = wire.AppendBuffer(dst, n.data())
	case wire.OpGetChildren:
		return appendChildren(dst, n, q), wire.OK
	case wire.OpGetChildren2:
		dst = appendChildren(dst, n, q)
	}
	var stat wire.Stat
	n.putStat(&stat)
	return stat.Append(dst), wire.OK
}

// findReadable returns the node at path if the client may read it.
func (t *Tree) findReadable(path []byte, q *query) (*znode, wire.ErrorCode) {
	return t.accessible(path, access.Read, q)
}

// accessible returns the node at path if its ACL lets the client read it, and the access rules allow what the client needs.
func (t *Tree) accessible(path []byte, need access.Need, q *query) (*znode, wire.ErrorCode) {
	q.cost++
	n := t.node(path)
	if n == nil {
		return nil, wire.ErrNoNode
	}
	if n != extensionsNode && (!t.permitted(q, n, wire.PermRead) || !q.Guard.Allows(path, need)) {
		return nil, wire.ErrNoAuth
	}
	return n, wire.OK
}

// permitted reports whether the client of a read has one of the wanted permissions on n. Tree.allowed does the same for
// writes.
func (t *Tree) permitted(q *query, n *znode, want wire.Perms) bool {
	ok, cost := t.acls.byID[n.acl].allows(want, q.Identities, q.Settings)
	q.cost += cost
	return ok
}

// Governs reports whether a client has every permission in the ACL of the root node.
func (t *Tree) Governs(who *Reader) bool {
	q, root := query{Reader: who}, t.node([]byte("/"))
	for _, p := range []wire.Perms{wire.PermRead, wire.PermWrite, wire.PermCreate, wire.PermDelete, wire.PermAdmin} {
		if !t.permitted(&q, root, p) {
			return false
		}
	}
	return true
}

// namesPerUnit is how many names a read lists for one unit of cost. It is high enough that only ReadBytesMax, and not
// the cost, limits a list of children, because many clients cannot read a list in pages.
const namesPerUnit = 16

// appendChildren appends the names of n's children. It reserves the capacity first, because for a long list, growing
// dst would take longer than everything else.
func appendChildren(dst []byte, n *znode, q *query) []byte {
	count, unlisted := n.listedCount(), n.unlistedChild()
	q.cost += count / namesPerUnit
	if q.truncated = q.budgetSpent(dst); q.truncated {
		return dst
	}
	size := n.listBytes(q.bytesMax)
	if q.truncated = q.exceeds(dst, size); q.truncated {
		return dst
	}
	dst = wire.AppendInt(slices.Grow(dst, size), int32(count))
	for child := range n.children().all {
		if child != unlisted {
			dst = wire.AppendString(dst, child.name())
		}
	}
	return dst
}

func (t *Tree) appendGetACL(path []byte, q *query, dst []byte) ([]byte, wire.ErrorCode) {
	q.cost++
	n := t.node(path)
	switch n {
	case nil:
		return dst, wire.ErrNoNode
	case extensionsNode:
		return appendExtensionsACL(dst), wire.OK
	}
	a := t.acls.byID[n.acl]
	need := access.Read
	if a.namesNobody() { // a command asks for the parent's ACL before it creates the top of its own subtree
		need = access.Pass
	}
	switch {
	case !q.Guard.Allows(path, need):
		return dst, wire.ErrNoAuth
	case t.permitted(q, n, wire.PermAdmin):
		dst = append(dst, a.raw...)
	case t.permitted(q, n, wire.PermRead):
		dst = appendMasked(dst, a)
	default:
		return dst, wire.ErrNoAuth
	}
	stat := n.stat()
	return stat.Append(dst), wire.OK
}

// appendMasked hides the password hashes of digest entries.
func appendMasked(dst []byte, a *acl) []byte {
	r := wire.NewReader([]byte(a.raw))
	list := r.ACLs()
	dst = wire.AppendInt(dst, int32(list.Len()))
	for e := range list.All {
		if user, _, ok := bytes.Cut(e.ID, []byte(":")); ok && string(e.Scheme) == schemeDigest {
			e.ID = append(append([]byte{}, user...), ":x"...)
		}
		dst = e.Append(dst)
	}
	return dst
}

func (t *Tree) appendGetEphemerals(prefix []byte, q *query, dst []byte) []byte {
	q.cost += t.EphemeralsOf(q.Session)
	// Only TryRead, whose budget is below ReadCostMax, gives up here.
	if q.truncated = q.cost > q.costMax && q.costMax < ReadCostMax; q.truncated {
		return dst
	}
	trimmed := strings.TrimSpace(string(prefix))
	at, count := len(dst), int32(0)
	dst = wire.AppendInt(dst, 0)
	for _, path := range t.Ephemerals(q.Session) {
		if trimmed == "" || trimmed == "/" || strings.HasPrefix(path, string(prefix)) {
			dst = wire.AppendString(dst, path)
			count++
		}
	}
	wire.AppendInt(dst[at:at], count)
	return dst
}

func (t *Tree) appendDescendants(path []byte, q *query, dst []byte) ([]byte, wire.ErrorCode) {
	n, code := t.findReadable(path, q)
	if code != wire.OK {
		return dst, code
	}
	count, _ := n.subtree()
	// The count leaves out the znode itself, except for the empty path, for which ZooKeeper includes the root.
	if len(path) > 0 {
		count--
	}
	return wire.AppendInt(dst, int32(count-t.unlistedBelow(n))), wire.OK
}

// appendMultiRead answers each read separately, so an error such as a missing znode does not affect the other reads. A
// malformed read, or a reply that exceeds the budget, fails the whole request. It ignores watch flags.
func (t *Tree) appendMultiRead(body []byte, q *query, dst []byte) ([]byte, wire.ErrorCode) {
	start := len(dst)
	m := wire.NewMultiReader(body)
	for op, more := m.Next(); more; op, more = m.Next() {
		if q.truncated = q.truncated || q.budgetSpent(dst); q.truncated {
			return dst, wire.OK
		}
		before := len(dst)
		var code wire.ErrorCode
		dst, code = t.appendOneRead(op, &m.Reader, q, wire.AppendMultiResult(dst, op))
		q.watch = WatchNone
		switch {
		case !m.OK():
			return dst[:start], wire.ErrMarshalling
		case code != wire.OK && q.Keeper:
			dst = wire.AppendKeeperError(dst[:before], op, code)
		case code != wire.OK:
			dst = wire.AppendMultiError(dst[:before], code)
		}
	}
	if !m.OK() {
		return dst[:start], wire.ErrMarshalling
	}
	return wire.AppendMultiEnd(dst), wire.OK
}

// appendOneRead answers one operation of a multiRead. r fails if the operation is malformed or not allowed there.
func (t *Tree) appendOneRead(op wire.OpCode, r *wire.Reader, q *query, dst []byte) ([]byte, wire.ErrorCode) {
	switch op {
	case wire.OpGetData, wire.OpGetChildren:
	case wire.OpExists, wire.OpGetChildren2:
		if !q.Keeper {
			r.Fail()
		}
	case wire.OpFilteredList, wire.OpListWithData:
		return t.appendFilteredList(op, r, q, dst)
	default:
		r.Fail()
	}
	var req wire.PathWatchRequest
	if req.Decode(r); !r.OK() || req.Path == nil {
		r.Fail()
		return dst, wire.ErrMarshalling
	}
	return t.readWatched(op, &req, q, dst)
}

// CheckReconfig checks whether a client may change the membership. The client's session must be attached to the server
// that sent the request, and the client must be an operator or have WRITE on /zookeeper/config.
func (t *Tree) CheckReconfig(txn *Transaction, settings Settings) wire.ErrorCode {
	c := change{session: txn.Session, origin: txn.Origin, request: txn.Request, settings: txn.Settings}
	if code := checkOwner(&c, t.sessions[c.session]); code != wire.OK {
		return code
	}
	if txn.Settings&SettingOperator != 0 {
		return wire.OK
	}
	c.ids, c.settings = txn.Identities, settings
	if n := t.nodes.find(pathConfig); n == nil || !t.allowed(&c, n, wire.PermWrite) {
		return wire.ErrNoAuth
	}
	return wire.OK
}
