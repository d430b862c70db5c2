package clients

import (
	"crypto/subtle"
	"slices"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// LocalSessions are sessions known only to the server that the client is connected to. They cost no
// transaction.
type LocalSessions struct {
	Enabled bool
	// Upgrade turns the session of a client that creates an ephemeral node into a global one. Without it, the
	// create fails.
	Upgrade bool
}

// localSessionsMax limits the table. Connections of further clients are closed.
const localSessionsMax = 1 << 20

// The id of a local session consists of tree.LocalSessionBit, a bit for sessions of a read-only server, the
// parts that distinguish servers and their runs, and a counter.
const (
	localIDReadOnly    uint64 = 1 << 62
	localIDServerBits         = 10
	localIDDirBits            = 8
	localIDBootBits           = 16
	localIDCounterBits        = 28
)

// LocalIDs returns the part of local session ids that is unique to this run of this server. The data
// directory counts its runs, and a new directory has a new incarnation.
func LocalIDs(server zxid.ServerID, incarnation [16]byte, boot uint64) uint64 {
	low := func(v uint64, bits int) uint64 { return v & (1<<bits - 1) }
	run := low(uint64(server), localIDServerBits)
	run = run<<localIDDirBits | low(uint64(incarnation[0]), localIDDirBits)
	run = run<<localIDBootBits | low(boot, localIDBootBits)
	return tree.LocalSessionBit | run<<localIDCounterBits
}

// localSession is one entry of localSessions, whose lock guards it.
type localSession struct {
	id       uint64
	timeout  time.Duration
	password [wire.PasswordBytes]byte
	conn     *Conn         // nil while another connection takes over
	deadline time.Duration // when it expires, by the server's clock
	began    zxid.Zxid     // what the server had applied at its creation

	// writes counts the transactions that are submitted but not applied yet. A new connection must wait for them, or
	// its reads could miss the client's own earlier writes.
	writes int

	// upgrading is set while the transaction that makes the session global is on its way. Until then the session
	// neither expires nor moves to another connection.
	upgrading bool

	// waiting are the connections that want to take the session over, and wait for the writes or the upgrade.
	waiting []*Conn
}

// wakeWaiting wakes the connections that wait for writes of an earlier connection.
func (s *localSession) wakeWaiting() {
	for _, c := range s.waiting {
		c.socket.Wake()
	}
	s.waiting = nil
}

// localSessions is the table of sessions known only to this server. All of them end when the server disconnects
// its clients, because the results of their writes in flight are then unknown.
type localSessions struct {
	mu              sync.Mutex
	byID            map[uint64]*localSession
	serving         *serving.Machine
	ids             uint64 // the part of ids that is unique to this run; see LocalIDs
	counter         uint64
	expiryCheckedAt time.Duration // the time of the last call of expire
}

func (l *localSessions) init(ids uint64, machine *serving.Machine) {
	l.serving = machine
	l.byID = make(map[uint64]*localSession)
	l.ids = ids
}

// removeAll ends all sessions. The caller has closed the service, so add refuses those that arrive afterwards.
func (l *localSessions) removeAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range l.sorted() {
		l.byID[id].wakeWaiting()
	}
	clear(l.byID)
}

// sorted returns the ids in order. mu is held.
func (l *localSessions) sorted() []uint64 {
	ids := make([]uint64, 0, len(l.byID))
	for id := range l.byID {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// newID returns an unused id.
func (l *localSessions) newID(mode state.Mode) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		l.counter++
		id := l.ids | l.counter&(1<<localIDCounterBits-1)
		if mode == state.ReadOnly {
			id |= localIDReadOnly
		}
		if l.byID[id] == nil {
			return id
		}
	}
}

// add stores a session. It returns false if the table is full or the mode has changed.
func (l *localSessions) add(s *localSession, mode state.Mode, now time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	current := l.serving.State()
	if current == serving.Holding {
		current = serving.ReadWrite // a hold keeps the sessions of that mode
	}
	if current != serving.State(mode) {
		return false
	}
	if len(l.byID) >= localSessionsMax {
		return false
	}
	s.deadline = now + s.timeout
	l.byID[s.id] = s
	return true
}

// localOutcome is the result of asking for a local session.
type localOutcome uint8

const (
	localUnknown   localOutcome = iota // no such session
	localWait                          // call again when woken
	localClose                         // close the returned connection and call again
	localRefused                       // the password is wrong, or the session has ended
	localElsewhere                     // the client must try another server
	localDone
)

// attach moves a session to another connection. Its reads must include the writes of the previous connection,
// so that connection is closed first, and the new one waits for its writes.
func (l *localSessions) attach(c *Conn, req *connectRequest, now time.Duration) (localOutcome, *Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.byID[req.session]
	switch {
	case s == nil:
		return localUnknown, nil
	case subtle.ConstantTimeCompare(s.password[:], req.password[:]) != 1:
		return localRefused, nil
	case s.conn != nil:
		old := s.conn
		s.conn = nil
		return localClose, old
	case s.writes > 0 || s.upgrading:
		s.waiting = append(s.waiting, c)
		return localWait, nil
	}
	s.conn = c
	s.timeout = time.Duration(req.timeoutMs) * time.Millisecond
	s.deadline = now + s.timeout
	return localDone, nil
}

// beginning returns what the server had applied when it created a session.
func (l *localSessions) beginning(id uint64) (z zxid.Zxid, exists bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.byID[id]
	if s == nil {
		return 0, false
	}
	return s.began, true
}

// addWritesInFlight adds n to the writes in flight: 1 for a submitted write, -1 for an applied one.
func (l *localSessions) addWritesInFlight(id uint64, n int) {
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

// finished notes that a transaction was applied, or never will be.
func (l *localSessions) finished(txn *tree.Transaction) {
	if txn.Settings&tree.SettingLocalSession != 0 && txn.Op != tree.OpReconfig {
		l.addWritesInFlight(txn.Session, -1)
	}
}

// upgrade prevents other connections from taking over a session that is becoming global, until it is removed.
func (l *localSessions) upgrade(id uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.byID[id]; s != nil {
		s.upgrading = true
	}
}

func (l *localSessions) remove(id uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.byID[id]; s != nil {
		delete(l.byID, id)
		s.wakeWaiting()
	}
}

// touch reports whether the session is a local one, and restarts its timeout.
func (l *localSessions) touch(id uint64, now time.Duration) bool {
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

// expire removes and returns the expired sessions. A pause of this server ends no session,
// because the server could not hear its clients.
func (l *localSessions) expire(now, pauseMax time.Duration) (expired []*localSession) {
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
		expired = append(expired, s)
	}
	return expired
}

// list returns the local sessions in order, with their timeouts.
func (l *localSessions) list() []tree.Session {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []tree.Session
	for _, id := range l.sorted() {
		out = append(out, tree.Session{ID: id, TimeoutMs: int32(l.byID[id].timeout / time.Millisecond)})
	}
	return out
}

func (l *localSessions) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.byID)
}

// connection returns the last connection of a session, or nil.
func (l *localSessions) connection(id uint64) *Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.byID[id]; s != nil {
		return s.conn
	}
	return nil
}
