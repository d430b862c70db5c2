package clients

import (
	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
)

// SetMode changes which clients are served. Connections made in another mode are closed: the clients reconnect and
// learn what they may do now. If the argument 'gracefully' is set, they first get their pending replies, such as the
// reply to the request that removed this server from the cluster.
func (s *Service) SetMode(mode state.Mode, gracefully bool) {
	current := s.serving.State()
	next := serving.State(mode)
	switch current {
	case next:
		return
	case serving.Closed: // there are no clients to disconnect
	case serving.Holding:
		if next == serving.ReadWrite {
			s.resumeHeldClients()
			return
		}
		sessions := s.disconnectAll(gracefully)
		s.Counters.HoldClosed.Add(sessions)
	default:
		if next == serving.Closed && !gracefully {
			s.admitter.StartLeaderGracePeriod()
		}
		s.disconnectAll(gracefully)
	}
	s.replyCache.Clear() // the state may have been replaced
	s.serving.TransitionTo(next)
	for _, c := range s.conns.All() {
		c.wakeIfAwaitingLeader()
		if next == serving.ReadWrite && c.awaitsOtherCluster() {
			c.socket.StopForwarding() // a server of the other cluster may have accepted the connection, but never answer
		}
	}
}

// disconnectAll closes the service, and ends its connections and local sessions. It returns how many clients had a
// session.
func (s *Service) disconnectAll(gracefully bool) (sessions uint64) {
	s.serving.TransitionTo(serving.Closed)
	s.locals.RemoveAll()
	for _, c := range s.conns.All() {
		c.lease.ClearReports() // unconfirmed reports may be lost with the link, so a later grant must not confirm them
		c.mu.Lock()
		if c.terms.established && c.stage < flushing {
			sessions++
		}
		switch {
		case c.isForwarded.Load(): // a forwarded connection ends when the other cluster closes it
		case gracefully:
			c.closeLettingSidecarResume()
		case c.isClient.Load(): // a four-letter word may ask why the service ended, so let it finish
			c.abortLocked()
		}
		c.mu.Unlock()
	}
	return sessions
}

// Close closes all connections and accepts no new ones.
func (s *Service) Close() {
	s.serving.AdvanceShutdown(serving.Stopped) // first, so that no connection is added after the list is made
	s.locals.RemoveAll()
	for _, c := range s.conns.All() {
		c.abort()
	}
	s.senders.close()
	s.shedder.wake()
}

// isWaitingForLeader reports whether the clients wait for a leader.
func (s *Service) isWaitingForLeader() bool { return s.serving.State() == serving.Holding }
