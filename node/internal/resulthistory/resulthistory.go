// Package resulthistory remembers the replies to the latest writes of all sessions, and which connection has each
// session. Every server computes both while it applies transactions. With them, any server can resume a connection that
// a sidecar moves from another server (package resume).
//
// Contract.
//
//   - A History is only in memory, and not part of the replicated state. It begins after a zxid, its floor, and must be
//     told of every later transaction.
//   - ResultsAfter returns all results that are asked for, or none. Only EncodeIfAuthorized reveals their content, and only to a client
//     that has the writer's identities.
//   - A nil History remembers nothing. The lock of the state guards a History.
package resulthistory

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	// receiptsBytesMax limits the receipts for one resumed connection, because they are copied while the state is
	// locked.
	receiptsBytesMax = 4 << 20
	sessionBytes     = 80
)

// History is a ring of entries. Each has a link to the previous entry of its session.
type History struct {
	floor    zxid.Zxid
	sessions map[uint64]*session

	ring          []byte
	next          int   // where the next entry begins
	lap           int64 // the position of the ring's first byte; positions keep growing when the ring wraps
	entryBytesMax int   // so that one long reply cannot evict the replies of all other sessions
	fingerprint   [resume.FingerprintBytes]byte

	requestBytesMax int // the longest request that is copied

	// The session of the latest write is cached, because the writes of a session often come in a row.
	latest   *session
	latestID uint64 // 0 for none
}

func (h *History) endOffset() int64 { return h.lap + int64(h.next) }

// session records what has happened to a session since the history's floor. A zxid is 0 if its event has not happened
// since then.
type session struct {
	attached       zxid.Zxid // the transaction that gave the session to its present connection
	attachedBefore zxid.Zxid // the transaction that gave it to the previous connection
	lastWrite      link
}

// link points to the entry of a write.
type link struct {
	zxid zxid.Zxid
	at   int64 // or notKept
}

const (
	notKept = -1
)

// New returns a history of this size for the transactions after the given zxid. It returns nil if the size is 0.
func New(bytes int64, floor zxid.Zxid) *History {
	if bytes == 0 {
		return nil
	}
	return &History{
		floor:         floor,
		sessions:      map[uint64]*session{},
		ring:          make([]byte, bytes),
		entryBytesMax: int(min(bytes, receiptsBytesMax) / 4),
	}
}

// EnableRequestCopies makes the history store copies of short requests instead of their fingerprints. Copying is far cheaper
// than hashing, but only about half as many results fit.
func (h *History) EnableRequestCopies() {
	if h != nil {
		h.requestBytesMax = requestBytesMax
	}
}

// Bytes returns the history's memory.
func (h *History) Bytes() int64 {
	if h == nil {
		return 0
	}
	return int64(len(h.ring) + sessionBytes*len(h.sessions))
}

// Clear drops everything. The history begins again after z.
func (h *History) Clear(z zxid.Zxid) {
	if h != nil {
		h.floor = z
		clear(h.sessions)
		h.latestID = 0
	}
}

// Add remembers the result of a transaction. h must not be nil.
func (h *History) Add(z zxid.Zxid, txn *tree.Transaction, res *tree.Result) {
	switch {
	case txn.Op == tree.OpMirror: // copying another cluster changes sessions, too
		h.Clear(z)
	case txn.Op == tree.OpCloseSession:
		delete(h.sessions, txn.Session)
		h.latestID = 0
	case txn.Op == tree.OpCreateSession, txn.Op == tree.OpAttachSession:
		if !res.Failed() {
			s := h.findOrAddSession(res.Session.ID)
			s.attachedBefore = s.attached
			s.attached = z
		}
	case txn.Session == 0, txn.Settings&tree.SettingLocalSession != 0:
	case res.Err == wire.ErrSessionMoved, res.Err == wire.ErrSessionExpired: // it came from a connection that no longer has the session
	case writes[txn.Op] == 0, res.Failed() && errorReplyDependsOnClient(txn, res):
		h.findOrAddSession(txn.Session).lastWrite = link{zxid: z, at: notKept}
	default:
		h.addEntry(h.findOrAddSession(txn.Session), z, txn, res)
	}
}

func (h *History) findOrAddSession(id uint64) *session {
	if id != h.latestID {
		h.cacheSession(id)
	}
	return h.latest
}

func (h *History) cacheSession(id uint64) {
	h.latestID = id
	h.latest = h.sessions[id]
	if h.latest == nil {
		h.latest = &session{}
		h.sessions[id] = h.latest
	}
}

// AttachZxids returns the transactions that gave a session to its present connection and to the previous one. A result is
// 0 if that transaction is older than the history.
func (h *History) AttachZxids(id uint64) (latest, before zxid.Zxid) {
	if h == nil || h.sessions[id] == nil {
		return 0, 0
	}
	return h.sessions[id].attached, h.sessions[id].attachedBefore
}

// ResultsAfter returns the receipts for a session's writes after z, the oldest first. They are valid until the next call of Add.
func (h *History) ResultsAfter(id uint64, z zxid.Zxid) (receipts []Receipt, complete bool) {
	if h == nil || z < h.floor {
		return nil, false
	}
	s := h.sessions[id]
	if s == nil {
		return nil, true
	}
	size := int64(len(h.ring))
	bytes := 0
	for next := s.lastWrite; next.zxid > z; {
		if next.at == notKept || h.endOffset()-next.at > size || bytes > receiptsBytesMax {
			return nil, false
		}
		var r Receipt
		r, next = h.decodeEntry(next)
		receipts = append(receipts, r)
		bytes += headBytes + len(r.reply)
	}
	slices.Reverse(receipts)
	return receipts, true
}
