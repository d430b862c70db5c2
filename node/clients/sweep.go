package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/internal/clock"
)

// Sweep closes connections and local sessions that have timed out. It returns the sessions that were active
// since the last call. every is the period of the calls.
func (s *Service) Sweep(every time.Duration) (activeSessions []uint64) {
	now := s.host.Now()
	activeSessions = s.sweepConnections(now)
	activeSessions = append(activeSessions, s.sweepDeparted(now)...)

	pauseMax := every + time.Duration(clock.PauseMax)*time.Millisecond
	for _, session := range s.locals.expire(now, pauseMax) {
		s.expireLocally(session, now)
	}
	s.closeStalledSenders(now)
	s.closeStalledReaders(now)
	s.replies.Age()
	s.countDroppedEvents()
	s.shedTLSBuffers()
	s.summarizeExpiries(now)
	s.endSlowdowns(now)
	s.reconnectRefusedClients()
	s.activity.rotatePeriod(now)
	s.applyReloadedPolicy()
	s.writeLog(now)
	return activeSessions
}

// sweepConnections closes the connections that have timed out, and returns the active global sessions. It asks for the
// read index whose grant will confirm that the leader got this report; see lease.
func (s *Service) sweepConnections(now time.Duration) (activeSessions []uint64) {
	expectsLeader := s.expectsLeader()
	holding := s.holding()
	open := s.serving.State().Open()
	anyLease := false
	for _, c := range s.directory.all() {
		if !expectsLeader {
			c.retryConnect() // if there is still no leader, that turns the client away
		}
		if c.timedOut(now) {
			if c.session.Load() == 0 {
				s.Counters.Silent.Add(1)
			}
			c.abort() // its last requests are still reported
		}
		id := c.session.Load()
		s.renewLease(c)
		if c.lease.exists() {
			anyLease = true
		}
		active := c.takeActivity()
		if !active || id == 0 {
			continue
		}
		local := s.locals.touch(id, now)
		if local {
			continue
		}
		if holding {
			c.active.Store(true) // for the first report after the hold
			continue
		}
		activeSessions = append(activeSessions, id)
		if open { // otherwise the report may reach no leader, and this connection only waits for its last answers to leave
			c.lease.reported(now)
		}
	}
	if anyLease && !holding {
		s.reports.add(s.loop.ReadIndex(), now)
	}
	return activeSessions
}

// sweepDeparted returns the global sessions that were active on connections that have ended since. Their timeouts, too, must count
// from the last request. During a hold, they wait for the first report after it.
func (s *Service) sweepDeparted(now time.Duration) (activeSessions []uint64) {
	if s.holding() {
		return nil
	}
	for _, id := range s.directory.takeDeparted() {
		if local := s.locals.touch(id, now); !local {
			activeSessions = append(activeSessions, id)
		}
	}
	return activeSessions
}

// timedOut reports whether the connection is past its deadline, and need not stay for an answer that is on its way.
func (c *Conn) timedOut(now time.Duration) bool {
	deadline := c.deadline.Load()
	if deadline == 0 || int64(now) < deadline {
		return false
	}
	return !c.lingers(now)
}

// takeActivity reports whether the client was active since the last call, or waits for this server. It also reports its reads.
//
// A paused connection does not read up to the end of its stream, so the system must tell whether the client is still there.
func (c *Conn) takeActivity() bool {
	active := c.active.Swap(false)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reportReads()
	repliesWait := c.out.ReplyBytes() > 0 && c.out.Len() >= c.s.opt.StepBytes
	return active || c.flow.Alive(c.stage >= draining, repliesWait) && !c.hungUp()
}

// logLaterMax limits the log entries that clients can cause between two sweeps.
const logLaterMax = 100

// logLater calls write during the next sweep, which holds no lock.
func (s *Service) logLater(write func()) {
	s.logLock.Lock()
	defer s.logLock.Unlock()
	if len(s.toLog) < logLaterMax {
		s.toLog = append(s.toLog, write)
	}
}

// writeLog writes the entries that logLater has collected.
func (s *Service) writeLog(now time.Duration) {
	s.logLock.Lock()
	toLog := s.toLog
	s.toLog = nil
	s.logLock.Unlock()
	s.warnOfMemory(now) // before the refusals that it explains
	for _, write := range toLog {
		write()
	}
	s.notices.write(&s.opt.Log, now)
}
