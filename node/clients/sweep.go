package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/localsession"
	"github.com/zabkeeper/zabkeeper/tree"
)

// SweepTimeouts closes connections and local sessions that have timed out. It returns the sessions that were active since the
// last call. The argument 'every' is the time between two calls.
func (s *Service) SweepTimeouts(every time.Duration) (activeSessions []uint64) {
	now := s.host.Now()
	activeSessions = s.sweepConnections(now)
	activeSessions = append(activeSessions, s.takeActivityOfClosedConns(now)...)
	activeSessions = append(activeSessions, s.refused.takeReports()...)

	pauseMax := every + time.Duration(clock.PauseMax)*time.Millisecond
	for _, session := range s.locals.Expire(now, pauseMax) {
		s.closeExpiredLocalSession(session)
	}
	s.closeStalledSenders(now)
	s.closeStalledReaders(now)
	s.replyCache.EvictUnused()
	s.chargeEvictedEvents()
	s.closeIdleTLSConnsOverLimit()
	s.expiries.Summarize(&s.opt.Log, now)
	s.expireSlowdowns(now)
	s.disconnectRefusedClientsToRetry()
	s.sampler.Rotate(now)
	s.applyReloadedPolicy()
	s.warnOfMemory(now) // these warnings explain the refusals that Flush logs, so they come first
	s.warnOfDiskLimit(now)
	s.log.Flush()
	return activeSessions
}

// sweepConnections closes the connections that have timed out, and returns the active global sessions, which the caller
// reports to the leader. It also asks for a read index, whose grant will confirm that the leader got this report; see
// package lease.
func (s *Service) sweepConnections(now time.Duration) (activeSessions []uint64) {
	expectsLeader := s.admitter.InLeaderGracePeriod()
	holding := s.isWaitingForLeader()
	open := s.serving.State().AcceptsRequests()
	anyLease := false
	for _, c := range s.conns.All() {
		if !expectsLeader {
			c.wakeIfAwaitingLeader() // if there is still no leader, the client is then turned away
		}
		if c.timedOut(now) {
			if c.session.Load() == 0 {
				s.Counters.Silent.Add(1)
			}
			c.abort() // its last activity is still reported to the leader below
		}
		id := c.session.Load()
		s.renewLease(c)
		c.resubmitReconfigIfDue()
		if c.lease.Exists() {
			anyLease = true
		}
		active := c.pollSessionActivity(now)
		if !active || id == 0 {
			continue
		}
		local := s.locals.Touch(id, now)
		if local {
			continue
		}
		if holding {
			c.active.Store(true) // keep the activity for the first report to the next leader
			continue
		}
		activeSessions = append(activeSessions, id)
		// If the server is not serving, the report may reach no leader, so it must not count for the lease. In that
		// state, the connection stays open only to send its last replies.
		if open {
			c.lease.NoteReportedToLeader(now)
		}
	}
	if anyLease && !holding {
		s.reports.Add(s.loop.ReadIndex(), now)
	}
	return activeSessions
}

// takeActivityOfClosedConns returns the global sessions that were active on connections that have ended since the last sweep. Their
// timeouts, too, must count from their last requests. While the server waits for a new leader, it keeps these sessions
// for the first report to that leader.
func (s *Service) takeActivityOfClosedConns(now time.Duration) (activeSessions []uint64) {
	if s.isWaitingForLeader() {
		return nil
	}
	for _, id := range s.conns.TakeUnreportedSessions() {
		if local := s.locals.Touch(id, now); !local {
			activeSessions = append(activeSessions, id)
		}
	}
	return activeSessions
}

// timedOut reports whether the connection is past its deadline. It returns false while the connection must stay open
// for a reply that is still in transit.
func (c *Conn) timedOut(now time.Duration) bool {
	deadline := c.deadline.Load()
	if deadline == 0 || int64(now) < deadline {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.delivery.MustLinger(now)
}

// pollSessionActivity reports whether the client was active since the last call, or is waiting for this server. It also adds
// the connection's reads to the shared counters, and updates its sidecar, if it has one.
//
// A paused connection does not read, and so cannot see the end of its stream. The operating system must then tell
// whether the client is still connected.
func (c *Conn) pollSessionActivity(now time.Duration) bool {
	active := c.active.Swap(false)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.FlushCounters()
	c.sendResumeZxidIfDue(now)
	repliesWait := c.out.ReplyBytes() > 0 && c.out.Len() >= c.s.opt.StepBytes
	// A sidecar holds back a write until the earlier reads are answered, and the client's pings wait behind that write.
	pingsMayWait := c.sidecar != nil && c.queue.Len() > 0
	return active || c.flow.CountsAsAlive(c.stage >= flushing, repliesWait || pingsMayWait) && !c.delivery.HungUp()
}

// LogExpiry logs an expiry. The event loop calls it without a lock.
func (s *Service) LogExpiry(expiry *tree.Expiry) { s.expiries.Add(&s.opt.Log, expiry, s.host.Now()) }

// closeExpiredLocalSession closes and logs a local session that has expired.
func (s *Service) closeExpiredLocalSession(session localsession.Expired[*Conn]) {
	expiry := tree.Expiry{
		Session:   tree.Session{ID: session.ID, TimeoutMs: int32(session.Timeout.Milliseconds()), Owner: s.opt.Server},
		SilenceMs: session.Silence.Milliseconds(),
	}
	if session.Conn != nil {
		expiry.Client = session.Conn.Client()
		session.Conn.closeGracefully()
	}
	s.LogExpiry(&expiry)
}
