package peer

import (
	"fmt"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// If a link breaks during a snapshot, the receiver keeps what it has written. Its first message on the next link to the
// same server is an offer that says how many bytes it has. If that server sends the same snapshot again, it resumes at
// that offset. The checksum at the end covers the whole file.

// partialRetention is how long the receiver keeps a partial snapshot, which takes as much disk space as the complete one.
const partialRetention = 5 * time.Minute

// ResumableSink is a SnapshotSink that may outlive its link.
type ResumableSink interface {
	SnapshotSink
	// Resume says on which link the rest of the snapshot arrives.
	Resume(id zab.LinkID)
}

// partialSnapshot is the part of a snapshot that has been written so far.
type partialSnapshot struct {
	sink    SnapshotSink
	from    zxid.ServerID
	zxid    zxid.Zxid
	size    int64
	written int64
	sum     uint32
}

// partialSnapshots keeps the most recent incoming snapshot if its link has broken. Sinks are aborted while mu is held, so that
// the next sink can safely use the same file.
type partialSnapshots struct {
	mu     sync.Mutex
	latest *partialSnapshot
	expiry *time.Timer // not nil while the latest snapshot is kept
}

// resumeOrBegin returns where to write a snapshot that begins or resumes.
func (s *partialSnapshots) resumeOrBegin(l *link, in *incomingSnapshot) (*partialSnapshot, error) {
	s.mu.Lock()
	p := s.takeKept()
	sameSnapshot := p != nil && p.from == l.peer && p.zxid == in.zxid && p.size == in.size
	if sameSnapshot && in.resumeOffset == p.written {
		s.mu.Unlock()
		p.sink.(ResumableSink).Resume(l.id) //nolint:forcetypeassert // partials.keep has checked it
		return p, nil
	}
	if p != nil {
		p.sink.Abort()
	}
	p = &partialSnapshot{from: l.peer, zxid: in.zxid, size: in.size}
	s.latest = p
	s.mu.Unlock()
	if in.resumeOffset > 0 {
		return nil, fmt.Errorf("%w: it resumes, but this server no longer has its beginning", ErrProtocol)
	}
	var err error
	p.sink, err = l.t.opt.Handler.SnapshotBegin(l.id, in.zxid, in.size)
	return p, err
}

// takeKept stops the expiry of the kept snapshot and returns it; nil if none is kept. s.mu is held.
func (s *partialSnapshots) takeKept() *partialSnapshot {
	if s.expiry == nil {
		return nil
	}
	s.expiry.Stop()
	s.expiry = nil
	return s.latest
}

// keepOrAbort keeps a snapshot whose link has ended, or aborts it if it cannot be resumed.
func (s *partialSnapshots) keepOrAbort(p *partialSnapshot, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, resumable := p.sink.(ResumableSink)
	worthKeeping := p == s.latest && p.written != 0 && !isInvalidData(why)
	if !resumable || !worthKeeping {
		p.sink.Abort()
		return
	}
	s.expiry = time.AfterFunc(partialRetention, s.discard)
}

func (s *partialSnapshots) discard() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.takeKept(); p != nil {
		p.sink.Abort()
	}
}

// offerResume tells the server at the other end of a new link how much of its snapshot this server already has.
func (s *partialSnapshots) offerResume(l *link) {
	if !s.mu.TryLock() { // the lock may be held during disk I/O, for which the link must not wait
		return
	}
	defer s.mu.Unlock()
	if p := s.latest; s.expiry != nil && p.from == l.peer {
		l.resumeOffset = p.written
		l.enqueueAll([]zab.Message{{Kind: snapshotOffer, Zxid: p.zxid, Seq: uint64(p.written)}})
	}
}

// takeResumeOffer returns the offset at which the receiver has offered to resume the snapshot, or 0. An offer is used only once.
func (l *link) takeResumeOffer(out *outgoingSnapshot) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m := l.offered; m != nil && m.Zxid == out.zxid && m.Seq <= uint64(out.size) {
		out.acked = int64(m.Seq)
	}
	l.offered = nil
	return out.acked
}
