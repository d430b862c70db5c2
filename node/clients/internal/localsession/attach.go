package localsession

import (
	"crypto/subtle"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Outcome is the result of asking for a local session.
type Outcome uint8

// The outcomes.
const (
	Unknown   Outcome = iota // the replicated table of sessions decides
	Wait                     // ask again when woken
	Refused                  // the password is wrong, or the session has ended
	Elsewhere                // the client must try another server
	Attached
)

// Request is a client's request for a session.
type Request struct {
	Session    tree.Session // its id is 0 if the client wants a new session
	Mode       state.Mode   // the server's mode when the client was admitted
	NewIsLocal bool         // a new session is a local one
}

// Attach gives a connection a local session if it has asked for one.
func (l *Table[C]) Attach(c C, req Request, wake func()) (Outcome, tree.Session) {
	outcome := Unknown
	if req.Session.ID == 0 && req.NewIsLocal {
		outcome = l.create(c, &req.Session, req.Mode)
	} else if tree.IsLocalSession(req.Session.ID) {
		outcome = l.takeOver(c, &req.Session, wake)
	}
	if outcome == Unknown && req.Mode == state.ReadOnly {
		// A server without a leader may not know a global session that is still alive, so it must not call it expired.
		outcome = Elsewhere
	}
	return outcome, req.Session
}

// create creates a session with the timeout of the given tree.Session, and stores the new id and password in that
// value. The id must not be in the replicated table either, because the counter of ids can wrap around.
func (l *Table[C]) create(c C, created *tree.Session, mode state.Mode) Outcome {
	l.host.Random(created.Password[:])
	created.ID = l.newID(mode)
	for l.isGlobal(created.ID) {
		created.ID = l.newID(mode)
	}
	s := &session[C]{
		id:       created.ID,
		password: created.Password,
		conn:     c,
		timeout:  time.Duration(created.TimeoutMs) * time.Millisecond,
	}
	s.began = l.state.Applied()
	added := l.addIfServing(s, mode, l.host.Now())
	if !added {
		return Elsewhere
	}
	return Attached
}

func (l *Table[C]) isGlobal(id uint64) bool {
	l.state.RLock()
	defer l.state.RUnlock()
	_, exists := l.state.Current().Tree.Session(id)
	return exists
}

// newID returns an unused id.
func (l *Table[C]) newID(mode state.Mode) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		l.counter++
		id := l.ids | l.counter&(1<<idCounterBits-1)
		if mode == state.ReadOnly {
			id |= idReadOnly
		}
		if l.byID[id] == nil {
			return id
		}
	}
}

// addIfServing stores a session. It returns false if the table is full or the mode has changed.
func (l *Table[C]) addIfServing(s *session[C], mode state.Mode, now time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	current := l.state.ServingState().State()
	if current == serving.Holding {
		current = serving.ReadWrite // the sessions of ReadWrite continue while the server waits for a new leader
	}
	if current != serving.State(mode) {
		return false
	}
	if len(l.byID) >= sessionsMax {
		return false
	}
	s.deadline = now + s.timeout
	l.byID[s.id] = s
	return true
}

// takeOver moves a session to a connection, and closes the one that had it.
func (l *Table[C]) takeOver(c C, wanted *tree.Session, wake func()) Outcome {
	var none C
	outcome, old := l.tryTakeOver(c, wanted, wake)
	for old != none {
		l.close(old)
		outcome, old = l.tryTakeOver(c, wanted, wake)
	}
	// A session of a read-only server exists on no other server, so it has ended. But a global session that came from a
	// ZooKeeper may have the same bits in its id.
	if outcome == Unknown && wanted.ID&idReadOnly != 0 && !l.isGlobal(wanted.ID) {
		return Refused
	}
	return outcome
}

// tryTakeOver is one attempt of takeOver. If it returns the session's old connection, the caller must close that connection
// and call move again. The new connection then waits until the writes of the old one are applied.
func (l *Table[C]) tryTakeOver(c C, wanted *tree.Session, wake func()) (_ Outcome, old C) {
	var none C
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.byID[wanted.ID]
	switch {
	case s == nil:
		return Unknown, none
	case subtle.ConstantTimeCompare(s.password[:], wanted.Password[:]) != 1:
		return Refused, none
	case s.conn != none:
		old, s.conn = s.conn, none
		return Wait, old
	case s.writes > 0 || s.upgrading:
		s.waiting = append(s.waiting, wake)
		return Wait, none
	}
	s.conn = c
	s.timeout = time.Duration(wanted.TimeoutMs) * time.Millisecond
	s.deadline = l.host.Now() + s.timeout
	return Attached, none
}
