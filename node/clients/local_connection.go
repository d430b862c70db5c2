package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// newSessionsAreLocal reports whether a client that asks for a new session in this mode gets a local one.
func (s *Service) newSessionsAreLocal(mode state.Mode) bool {
	return mode == state.ReadOnly || s.opt.LocalSessions.Enabled
}

// attachLocal gives the client a local session if it asked for one. localUnknown means that the replicated
// session table decides.
func (c *Conn) attachLocal(req *connectRequest) localOutcome {
	session := tree.Session{ID: req.session, TimeoutMs: req.timeoutMs}
	outcome := localUnknown
	if req.session == 0 && c.s.newSessionsAreLocal(req.mode) {
		outcome = c.newLocal(&session, req.mode)
	} else if tree.IsLocalSession(req.session) {
		outcome = c.takeOverLocal(req)
		session.Password = req.password
	}
	if outcome == localUnknown && req.mode == state.ReadOnly {
		// It may be a global session that continues, and that a server without a leader does not know.
		outcome = localElsewhere
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	switch outcome {
	case localDone:
		c.local = true
		c.readOnly = req.mode == state.ReadOnly
		c.acceptSession(&session)
	case localRefused:
		c.refuseSession()
	case localElsewhere:
		c.closeWhenSent()
	default: // the client gets no answer yet
	}
	return outcome
}

// takeOverLocal moves an existing local session to this connection, and closes the connection that had it.
func (c *Conn) takeOverLocal(req *connectRequest) localOutcome {
	s := c.s
	outcome, old := s.locals.attach(c, req, s.host.Now())
	for outcome == localClose {
		old.closeGracefully()
		outcome, old = s.locals.attach(c, req, s.host.Now())
	}
	if outcome != localUnknown {
		return outcome
	}
	// A session of a read-only server exists on no other server, so it has ended. But a global session that came from a
	// ZooKeeper may have the same bits in its id.
	if req.session&localIDReadOnly != 0 && !s.knowsSession(req.session) {
		return localRefused
	}
	return localUnknown
}

// newLocal creates a local session with the timeout in created, and stores its id and password there. The id must not be in
// the replicated table either, because the counter of ids can wrap around.
func (c *Conn) newLocal(created *tree.Session, mode state.Mode) localOutcome {
	s := c.s
	s.host.Random(created.Password[:])
	created.ID = s.locals.newID(mode)
	for s.knowsSession(created.ID) {
		created.ID = s.locals.newID(mode)
	}
	session := &localSession{id: created.ID, password: created.Password, conn: c, timeout: time.Duration(created.TimeoutMs) * time.Millisecond}
	session.began = s.state.Applied()
	added := s.locals.add(session, mode, s.host.Now())
	if !added {
		return localElsewhere
	}
	return localDone
}

func (s *Service) knowsSession(id uint64) bool {
	s.state.RLock()
	defer s.state.RUnlock()
	_, exists := s.state.Current().Tree.Session(id)
	return exists
}

// upgrade turns the session into a global one, with a transaction before the one that needs it. Later
// requests of the client belong to the global session. mu is held.
func (c *Conn) upgrade() {
	id := c.reader.Session
	c.s.locals.upgrade(id)
	c.lease.begin(c.s.host.Now(), c.timeoutMs)
	txn := tree.Transaction{Op: tree.OpCreateSession, Origin: c.s.opt.Server, Request: tree.RequestNumber(c.id, 0),
		Session: id, Identities: c.reader.Identities, Body: tree.AppendSessionBody(nil, c.timeoutMs, c.password, c.id)}
	c.pending.add(&txn)
	c.pending.upgraded = id
	c.local = false
}

// refusedReadOnly reports whether a server without a leader refuses this operation.
func refusedReadOnly(op wire.OpCode) bool {
	switch op.Class() {
	case wire.ClassWrite:
		return op != wire.OpCloseSession
	case wire.ClassReconfig, wire.ClassSync:
		return true
	case wire.ClassUnknown:
		return op == wire.OpCheck
	}
	return false
}
