package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// attachLocal gives the client a local session if it asked for one. localUnknown means that the replicated
// session table decides.
func (c *Conn) attachLocal(h *hello) localOutcome {
	s := c.s
	session := tree.Session{ID: h.session, TimeoutMs: h.timeoutMs}
	outcome := localUnknown
	switch {
	case h.session == 0 && (h.mode == state.ReadOnly || s.opt.LocalSessions.Enabled):
		if c.newLocal(&session, h.mode) {
			outcome = localDone
		}
	case tree.IsLocalSession(h.session):
		var old *Conn
		for {
			if outcome, old = s.locals.attach(c, h, s.host.Now()); outcome != localClose {
				break
			}
			old.closeGracefully()
		}
		session.Password = h.password
		// Sessions of a read-only server exist on no other server. But sessions that came from a
		// ZooKeeper may have the same bits.
		if outcome == localUnknown && h.session&localIDReadOnly != 0 && !s.knowsSession(h.session) {
			outcome = localRefused
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case outcome == localDone:
		c.local, c.readOnly = true, h.mode == state.ReadOnly
		c.welcome(&session)
	case outcome == localRefused:
		c.refuse()
	case outcome == localUnknown && (h.mode == state.ReadOnly || h.session == 0 && s.opt.LocalSessions.Enabled):
		// A global session continues, but a server without a leader may not know it. The client must find
		// another server.
		c.closeWhenSent()
		return localRefused
	}
	return outcome
}

// newLocal creates a session for t. Its id must not be in the replicated table either, because the counter of
// ids can wrap around.
func (c *Conn) newLocal(t *tree.Session, mode state.Mode) bool {
	s := c.s
	s.host.Random(t.Password[:])
	for t.ID = s.locals.newID(mode); s.knowsSession(t.ID); {
		t.ID = s.locals.newID(mode)
	}
	return s.locals.add(&localSession{id: t.ID, password: t.Password, conn: c,
		timeout: time.Duration(t.TimeoutMs) * time.Millisecond}, mode, s.host.Now())
}

func (s *Service) knowsSession(id uint64) bool {
	s.state.RLock()
	defer s.state.RUnlock()
	_, known := s.state.Current().Tree.Session(id)
	return known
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
	c.pending.upgraded, c.local = id, false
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
