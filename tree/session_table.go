package tree

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sort"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Session is the replicated state of a client's session.
type Session struct {
	ID        uint64 // the zxid of its creation, or LocalSessionBit and a number that its server chose
	TimeoutMs int32
	Owner     zxid.ServerID // only writes that come through this server are applied for the session
	Nonce     uint64        // the number of the session's connection on that server
	Password  [wire.PasswordBytes]byte
}

type session struct {
	Session
	ephemerals *ephemerals // nil until the first one

	// began is the zxid of the transaction that created the session, or made it global. It is not part of the
	// replicated state. It is 0 for a session from a snapshot or from another cluster, because such a session is older
	// than every event that the tree remembers.
	began zxid.Zxid
}

// ephemerals are the znodes that are removed when the session ends. cost is the cost of removing them, not counting
// their data; it must fit into the budget of one transaction.
type ephemerals struct {
	nodes  map[nodeID]struct{}
	cost   int
	memory int64
}

// canAddEphemeral reports whether the session may have one more ephemeral znode.
func (s *session) canAddEphemeral(path []byte) bool {
	return s.ephemerals == nil || s.ephemerals.cost+changeCost(len(path), 0) <= TransactionCostMax
}

func (s *session) addEphemeral(n *znode) {
	if s.ephemerals == nil {
		s.ephemerals = &ephemerals{nodes: make(map[nodeID]struct{})}
	}
	s.ephemerals.nodes[n.id] = struct{}{}
	s.ephemerals.cost += changeCost(n.pathLen(), 0)
	s.ephemerals.memory += n.memory()
}

func (s *session) removeEphemeral(n *znode) {
	delete(s.ephemerals.nodes, n.id)
	s.ephemerals.cost -= changeCost(n.pathLen(), 0)
	s.ephemerals.memory -= n.memory()
}

func (s *session) digestTerm() uint64 {
	h := mix(mix(seedSession, s.ID), uint64(s.Owner))
	return hashBytes(mix(mix(h, s.Nonce), uint64(uint32(s.TimeoutMs))), s.Password[:])
}

// ephemeralsOf returns a session's ephemerals in the order of their creation. They usually have this order in memory,
// too, so sorting takes little time.
func (t *Tree) ephemeralsOf(s *session) []*znode {
	if s.ephemerals == nil {
		return nil
	}
	nodes := make([]*znode, 0, len(s.ephemerals.nodes))
	for _, id := range slices.Sorted(maps.Keys(s.ephemerals.nodes)) {
		nodes = append(nodes, t.nodes.at(id))
	}
	slices.SortFunc(nodes, func(a, b *znode) int {
		if a.czxid != b.czxid {
			return cmp.Compare(a.czxid, b.czxid)
		}
		return comparePaths(a, b)
	})
	return nodes
}

// Session returns a live session.
func (t *Tree) Session(id uint64) (Session, bool) {
	if s := t.sessions[id]; s != nil {
		return s.Session, true
	}
	return Session{}, false
}

// SessionCount returns the number of live sessions.
func (t *Tree) SessionCount() int { return len(t.sessions) }

// SessionsAfter iterates over the live sessions with a higher id, in order. A caller can stop and
// resume later after the last id it saw, even if the tree has changed in the meantime. A session
// that exists throughout is visited exactly once.
func (t *Tree) SessionsAfter(id uint64) iter.Seq[Session] {
	return func(yield func(Session) bool) {
		for s := range t.sessionsAfter(id) {
			if !yield(s.Session) {
				return
			}
		}
	}
}

func (t *Tree) sessionsAfter(id uint64) iter.Seq[*session] {
	return func(yield func(*session) bool) {
		chunk, at := t.order.after(id)
		t.order.chunks.from(chunk, at, yield)
	}
}

// sessionOrder holds the sessions sorted by id. An iteration can stop anywhere and resume later.
type sessionOrder struct{ chunks chunked[*session] }

// after returns the position of the first session with a higher id.
func (o *sessionOrder) after(id uint64) (chunk, at int) {
	chunk = sort.Search(len(o.chunks), func(i int) bool { return o.chunks[i][len(o.chunks[i])-1].ID > id })
	if chunk == len(o.chunks) {
		return chunk, 0
	}
	return chunk, sort.Search(len(o.chunks[chunk]), func(i int) bool { return o.chunks[chunk][i].ID > id })
}

func (o *sessionOrder) insert(s *session) {
	chunk, at := o.after(s.ID)
	// The position is between two chunks or after the last one, so append to the chunk before it. This is the usual
	// case, because new ids ascend.
	if chunk > 0 && at == 0 {
		chunk--
		at = len(o.chunks[chunk])
	}
	o.chunks.insert(chunk, at, s)
}

func (o *sessionOrder) remove(s *session) {
	chunk, at := o.after(s.ID - 1)
	invariant.Assert(o.chunks[chunk][at] == s, "a session is not in the session order")
	o.chunks.remove(chunk, at)
}

// EphemeralsOf returns how many ephemeral nodes a session has.
func (t *Tree) EphemeralsOf(id uint64) int {
	if s := t.sessions[id]; s != nil && s.ephemerals != nil {
		return len(s.ephemerals.nodes)
	}
	return 0
}

// Ephemerals returns the paths of a session's ephemeral nodes in order.
func (t *Tree) Ephemerals(id uint64) []string {
	var paths []string
	if s := t.sessions[id]; s != nil {
		for _, n := range t.ephemeralsOf(s) {
			paths = append(paths, n.path())
		}
	}
	slices.Sort(paths)
	return paths
}

// recentSession returns the session with this id, or nil. It caches the last session, because a client's writes often
// come in a row. Only Apply may call it.
func (t *Tree) recentSession(id uint64) *session {
	if t.recent == nil || t.recent.ID != id {
		t.recent = t.sessions[id]
	}
	return t.recent
}

// checkOwner refuses a client's write if the session has ended or is attached to another connection. So once a client
// has reconnected, no write from its old connection can still be applied, and the client can find out by reading
// whether such a write took effect.
func checkOwner(c *change, s *session) wire.ErrorCode {
	if c.session == 0 {
		return wire.OK
	}
	switch {
	case c.settings&SettingLocalSession != 0:
		return checkLocalOwner(c.session, s)
	case s == nil:
		return wire.ErrSessionExpired
	case s.Owner != c.origin:
		return wire.ErrSessionMoved
	case RequestNumber(s.Nonce, c.request) != c.request && !c.rules.AnyConnection:
		return wire.ErrSessionMoved
	}
	return wire.OK
}

func (t *Tree) addSession(s *session) {
	t.imageNewSession(s.ID)
	t.sessions[s.ID] = s
	t.order.insert(s)
	t.digest += s.digestTerm()
}

func (t *Tree) createSession(c *change, body []byte, res *Result) wire.ErrorCode {
	decoded, ok := decodeSessionBody(body)
	id := uint64(c.zxid)
	if c.session != 0 {
		id = c.session
		ok = ok && IsLocalSession(id)
	}
	if !ok || id == 0 || t.sessions[id] != nil {
		return wire.ErrMarshalling
	}
	s := &session{
		ID:        id,
		TimeoutMs: decoded.timeoutMs,
		Owner:     c.origin,
		Nonce:     decoded.nonce,
		Password:  decoded.password}
	s.began = c.zxid
	t.addSession(s)
	res.Session = s.Session
	return wire.OK
}

func (t *Tree) attachSession(c *change, body []byte, res *Result) wire.ErrorCode {
	decoded, ok := decodeSessionBody(body)
	if !ok {
		return wire.ErrMarshalling
	}
	s := t.sessions[c.session]
	if s == nil {
		return wire.ErrSessionExpired
	}
	if s.Password != decoded.password {
		return wire.ErrSessionPassword
	}
	t.preserveSessionInImage(s)
	t.digest -= s.digestTerm()
	s.TimeoutMs, s.Owner, s.Nonce = decoded.timeoutMs, c.origin, decoded.nonce
	t.digest += s.digestTerm()
	res.Session = s.Session
	return wire.OK
}

// MayAttach reports whether an OpAttachSession names an existing session and carries that session's password.
func (t *Tree) MayAttach(txn *Transaction) bool {
	decoded, ok := decodeSessionBody(txn.Body)
	s := t.sessions[txn.Session]
	return ok && s != nil && s.Password == decoded.password
}

// closeSession ends a session. It does not check the owner, because the request may come from the
// client through any server, or from the leader that expires the session.
func (t *Tree) closeSession(c *change, res *Result) wire.ErrorCode {
	s := t.sessions[c.session]
	if s == nil {
		return wire.ErrSessionExpired
	}
	res.Session = s.Session
	res.Ephemerals = t.endSession(c, s)
	return wire.OK
}

// endSession removes a session and its ephemeral nodes, and returns their paths.
func (t *Tree) endSession(c *change, s *session) []string {
	nodes := t.ephemeralsOf(s)
	paths := make([]string, 0, len(nodes))
	for _, n := range nodes {
		paths = append(paths, n.path())
		t.remove(c, n)
	}
	invariant.Assert(s.ephemerals == nil || len(s.ephemerals.nodes) == 0, "session %x still has ephemeral nodes", s.ID)
	t.preserveSessionInImage(s)
	t.digest -= s.digestTerm()
	delete(t.sessions, s.ID)
	t.recent = nil
	t.order.remove(s)
	return paths
}
