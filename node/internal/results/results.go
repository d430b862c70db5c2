// Package results remembers the replies to the latest writes of all sessions, and which connection has each session. Every server
// computes both while it applies transactions. With them, any server can continue a connection of another one (package carry).
//
// Contract.
//
//   - A History is only in memory, and not part of the replicated state. It must be told of every transaction after its floor.
//   - Receipts returns all results that are asked for, or none.
//   - A nil History remembers nothing. The lock of the state guards a History.
package results

import (
	"encoding/binary"
	"slices"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	// receiptsBytesMax limits the receipts of one move, which are copied while the state is locked.
	receiptsBytesMax = 4 << 20
	sessionBytes     = 80
)

// History is a ring of entries. Each has a link to the previous entry of its session, and the frame of a receipt.
type History struct {
	floor    zxid.Zxid
	ring     []byte
	end      int64 // of the newest entry; it counts on when the ring wraps
	sessions map[uint64]*session
	scratch  []byte
}

// session is what has happened to a session after the floor; a zxid is 0 for what has not.
type session struct {
	attached       zxid.Zxid // gave it to its connection
	attachedBefore zxid.Zxid // gave it to the previous one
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

// New returns a history of this size for the transactions after floor; nil if the size is 0.
func New(bytes int64, floor zxid.Zxid) *History {
	if bytes == 0 {
		return nil
	}
	return &History{floor: floor, ring: make([]byte, bytes), sessions: map[uint64]*session{}}
}

// Bytes returns its memory.
func (h *History) Bytes() int64 {
	if h == nil {
		return 0
	}
	return int64(len(h.ring) + sessionBytes*len(h.sessions))
}

// Forget drops everything. The history begins again after z.
func (h *History) Forget(z zxid.Zxid) {
	if h != nil {
		h.floor = z
		clear(h.sessions)
	}
}

// Note remembers the result of a transaction. h must not be nil.
func (h *History) Note(z zxid.Zxid, txn *tree.Transaction, res *tree.Result) {
	switch {
	case txn.Op == tree.OpMirror: // a copy changes sessions, too
		h.Forget(z)
	case txn.Op == tree.OpCloseSession:
		delete(h.sessions, txn.Session)
	case txn.Op == tree.OpCreateSession, txn.Op == tree.OpAttachSession:
		if !res.Failed() {
			s := h.session(res.Session.ID)
			s.attachedBefore = s.attached
			s.attached = z
		}
	case txn.Session == 0, txn.Settings&tree.SettingLocalSession != 0:
	case res.Err == wire.ErrSessionMoved, res.Err == wire.ErrSessionExpired: // it came from a connection that no longer has the session
	default:
		s := h.session(txn.Session)
		s.lastWrite = link{zxid: z, at: h.keep(s.lastWrite, z, txn, res)}
	}
}

func (h *History) session(id uint64) *session {
	s := h.sessions[id]
	if s == nil {
		s = &session{}
		h.sessions[id] = s
	}
	return s
}

// keep adds an entry, and returns where it is.
func (h *History) keep(previous link, z zxid.Zxid, txn *tree.Transaction, res *tree.Result) (at int64) {
	entry := wire.AppendLong(wire.AppendLong(h.scratch[:0], int64(previous.zxid)), previous.at)
	entry, known := appendReceipt(entry, z, txn, res)
	size := int64(len(h.ring))
	// One long reply must not push out those of all other sessions.
	if !known || int64(len(entry)) > min(size/4, receiptsBytesMax/4) {
		return notKept
	}
	h.scratch = entry
	if left := size - h.end%size; left < int64(len(entry)) {
		h.end += left
	}
	at = h.end
	h.end += int64(copy(h.ring[at%size:], entry))
	return at
}

// Attached returns the transactions that gave a session to its connection and to the previous one; 0 for those up to the floor.
func (h *History) Attached(id uint64) (latest, before zxid.Zxid) {
	if h == nil || h.sessions[id] == nil {
		return 0, 0
	}
	return h.sessions[id].attached, h.sessions[id].attachedBefore
}

// Receipts returns the frames for a session's writes after z, the oldest first. They are valid until the next call of Note.
func (h *History) Receipts(id uint64, z zxid.Zxid) (frames [][]byte, complete bool) {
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
		if next.at == notKept || h.end-next.at > size || bytes > receiptsBytesMax {
			return nil, false
		}
		r := wire.NewReader(h.ring[next.at%size:])
		next.zxid = zxid.Zxid(r.Long())
		next.at = r.Long()
		frame := r.Rest()
		frame = frame[:wire.FrameHeaderBytes+binary.BigEndian.Uint32(frame)]
		frames = append(frames, frame)
		bytes += len(frame)
	}
	slices.Reverse(frames)
	return frames, true
}
