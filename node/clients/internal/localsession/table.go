// Package localsession holds the sessions that only this server knows. They cost no transaction.
//
// Contract.
//
//   - A session moves to a new connection only after the writes of the old one are applied, so its reads include them.
//   - All sessions end when the server disconnects its clients, because the results of their writes in flight are then unknown.
//   - The table's lock may be taken while any other is held. Only Attach must be called without locks.
package localsession

import (
	"slices"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Conn is a pointer to a connection.
type Conn interface{ comparable }

// Table holds the sessions, each with its connection.
type Table[C Conn] struct {
	ids   uint64 // the part of ids that is unique to this run; see IDBase
	state *state.Shared
	host  worker.Host
	close func(C) // closes a connection after its output

	mu              sync.Mutex
	byID            map[uint64]*session[C]
	counter         uint64
	expiryCheckedAt time.Duration // the time of the last call of Expire
}

// New returns an empty table.
func New[C Conn](ids uint64, shared *state.Shared, host worker.Host, closeConn func(C)) *Table[C] {
	return &Table[C]{ids: ids, state: shared, host: host, close: closeConn, byID: map[uint64]*session[C]{}}
}

// sessionsMax limits the table. Connections of further clients are closed.
const sessionsMax = 1 << 20

// session is one entry of a Table, whose lock guards it.
type session[C Conn] struct {
	id       uint64
	timeout  time.Duration
	password [wire.PasswordBytes]byte
	conn     C             // nil while another connection takes over
	deadline time.Duration // when it expires, by the server's clock
	began    zxid.Zxid     // what the server had applied at its creation

	// writes counts the transactions that are submitted but not applied yet. A new connection must wait for them, or
	// its reads could miss the client's own earlier writes.
	writes int

	// upgrading is set while the transaction that makes the session global is on its way. During that time, the session
	// neither expires nor moves to another connection.
	upgrading bool

	// waiting holds a wake-up function for each connection that wants to take the session over, but must wait for the
	// writes or the upgrade.
	waiting []func()
}

// wakeWaiting wakes the connections that wait for writes of an earlier connection.
func (s *session[C]) wakeWaiting() {
	for _, wake := range s.waiting {
		wake()
	}
	s.waiting = nil
}

// RemoveAll ends all sessions. The caller has stopped serving clients, so the method add refuses sessions that arrive
// afterwards.
func (l *Table[C]) RemoveAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range l.sortedIDs() {
		l.byID[id].wakeWaiting()
	}
	clear(l.byID)
}

// sortedIDs returns the ids in order. mu is held.
func (l *Table[C]) sortedIDs() []uint64 {
	ids := make([]uint64, 0, len(l.byID))
	for id := range l.byID {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// CreationZxid returns the last zxid that the server had applied when it created a session.
func (l *Table[C]) CreationZxid(id uint64) (z zxid.Zxid, exists bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.byID[id]
	if s == nil {
		return 0, false
	}
	return s.began, true
}

// AddWritesInFlight adds n to the writes in flight: 1 for a submitted write, -1 for an applied one.
func (l *Table[C]) AddWritesInFlight(id uint64, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.byID[id]
	if s == nil {
		return
	}
	s.writes += n
	if s.writes == 0 {
		s.wakeWaiting()
	}
}

// OnWriteFinished notes that a transaction was applied, or never will be.
func (l *Table[C]) OnWriteFinished(txn *tree.Transaction) {
	if txn.Settings&tree.SettingLocalSession != 0 && txn.Op != tree.OpReconfig && txn.Op != tree.OpSetFormat {
		l.AddWritesInFlight(txn.Session, -1)
	}
}

// MarkUpgrading marks a session that is becoming global. From then until it is removed from the table, the session does not
// expire, and no other connection can take it over.
func (l *Table[C]) MarkUpgrading(id uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.byID[id]; s != nil {
		s.upgrading = true
	}
}

// Remove ends a session.
func (l *Table[C]) Remove(id uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.byID[id]; s != nil {
		delete(l.byID, id)
		s.wakeWaiting()
	}
}

// Touch reports whether the session is a local one, and restarts its timeout.
func (l *Table[C]) Touch(id uint64, now time.Duration) bool {
	if !tree.IsLocalSession(id) {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.byID[id]
	if s != nil {
		s.deadline = now + s.timeout
	}
	return s != nil
}

// Expired is a session whose client was silent for too long.
type Expired[C Conn] struct {
	ID               uint64
	Conn             C // may be nil
	Timeout, Silence time.Duration
}

// Expire removes and returns the expired sessions. If more than pauseMax has passed since the last call, this server
// was paused, and could not hear its clients. That time then counts against no session.
func (l *Table[C]) Expire(now, pauseMax time.Duration) (expired []Expired[C]) {
	l.mu.Lock()
	defer l.mu.Unlock()
	gap := now - l.expiryCheckedAt
	wasPaused := l.expiryCheckedAt > 0 && gap > pauseMax
	l.expiryCheckedAt = now
	var ended []uint64
	for id, s := range l.byID {
		switch {
		case wasPaused:
			s.deadline += gap
		case s.deadline < now && !s.upgrading:
			ended = append(ended, id)
		}
	}
	slices.Sort(ended)
	for _, id := range ended {
		s := l.byID[id]
		delete(l.byID, id)
		s.wakeWaiting()
		expired = append(expired, Expired[C]{
			ID:      id,
			Conn:    s.conn,
			Timeout: s.timeout,
			Silence: now - s.deadline + s.timeout,
		})
	}
	return expired
}

// List returns the local sessions in order, with their timeouts.
func (l *Table[C]) List() []tree.Session {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []tree.Session
	for _, id := range l.sortedIDs() {
		out = append(out, tree.Session{ID: id, TimeoutMs: int32(l.byID[id].timeout / time.Millisecond)})
	}
	return out
}

// Count returns the number of local sessions.
func (l *Table[C]) Count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.byID)
}

// Connection returns the last connection of a session, or nil.
func (l *Table[C]) Connection(id uint64) (c C) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.byID[id]; s != nil {
		return s.conn
	}
	return c
}
