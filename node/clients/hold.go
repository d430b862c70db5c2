package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/tree"
)

// HoldUntilLeader keeps connections, watches and local sessions while there is no leader. No new request is accepted, not even a
// ping (rule silent-without-a-leader). SetMode ends the hold: with ReadWrite the clients go on, and otherwise they are
// disconnected.
func (s *Service) HoldUntilLeader() {
	if s.serving.State() != serving.ReadWrite && !s.isWaitingForLeader() {
		return // only the clients of a server in ReadWrite mode can continue with a new leader
	}
	// Call this before the state changes, so that a client that connects in between also waits for a leader.
	s.admitter.StartLeaderGracePeriod()
	s.serving.TransitionTo(serving.Holding)
	s.discardUnconfirmedSessionReports()
}

// resumeHeldClients lets the clients continue after a hold.
func (s *Service) resumeHeldClients() {
	s.DisconnectExpiringLeases(0)
	s.releasedAt.Store(int64(s.host.Now()))
	s.serving.TransitionTo(serving.ReadWrite)
	for _, c := range s.conns.All() {
		c.awaitsLeader.Store(false)
		c.wakeIfAwaiting(flowcontrol.LeaderFound)
	}
}

// DisconnectOverdueHeldClients disconnects the clients that wait for a leader, if they should try another server instead. The argument
// 'isolated' says how long this server has suspected that other servers are serving clients. The argument 'alone' is
// true if it has no contact with a quorum.
func (s *Service) DisconnectOverdueHeldClients(isolated time.Duration, alone bool) {
	now := s.host.Now()
	for _, c := range s.conns.All() {
		c.disconnectIfHeldTooLong(now, isolated, alone)
	}
}

func (c *Conn) disconnectIfHeldTooLong(now, isolated time.Duration, alone bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage >= flushing {
		return
	}
	if !c.terms.established {
		if c.attempt.ClientMayHaveTimedOut(now) {
			c.abortLocked()
		}
		return
	}
	timeout := time.Duration(c.terms.timeoutMs) * time.Millisecond
	// A client waits here for at most a quarter of its timeout while it could be served elsewhere.
	isolatedTooLong := isolated > timeout/4
	// A majority that this server cannot reach may be counting down the session's timeout. Leave the client the last
	// third of that timeout to reconnect. That is as much as it has when its own read timeout ends the connection.
	mayExpire := alone && c.lease.Age(now) >= timeout*2/3
	if isolatedTooLong || mayExpire {
		c.abortLocked()
		c.s.Counters.HoldClosed.Add(1)
	}
}

// IsAwaited implements replica.Waiters.
func (s *Service) IsAwaited(txn *tree.Transaction) bool {
	awaited := false
	if c := s.conns.Find(tree.RequestConnection(txn.Request)); c != nil {
		awaited = c.checkAwaitsTransaction(txn)
	}
	if !awaited {
		s.locals.OnWriteFinished(txn)
	}
	return awaited
}

// checkAwaitsTransaction reports whether the connection still waits for a transaction. It closes the connection first if the
// client may have given up on it.
func (c *Conn) checkAwaitsTransaction(txn *tree.Transaction) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if txn.Op == tree.OpAttachSession && (c.attempt.ClientMayHaveTimedOut(c.s.host.Now()) || c.delivery.HungUp()) {
		c.abortLocked() // the attach would take the session away from the client's new connection
	}
	return c.stage < flushing
}

// AbandonWrite implements replica.Waiters. It closes the connection that waits for txn. If the session is a local one, it
// also ends the session, because nothing else could keep the write from being applied after the client has reconnected.
func (s *Service) AbandonWrite(txn *tree.Transaction) {
	if txn.Settings&tree.SettingLocalSession != 0 {
		s.locals.Remove(txn.Session)
	}
	c := s.conns.Find(tree.RequestConnection(txn.Request))
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage < flushing {
		s.Counters.HoldClosed.Add(1)
		c.closeLettingSidecarResume()
	}
}
