package zab

import "github.com/zabkeeper/zabkeeper/internal/clock"

// RestsUntil returns the time until which this server is idle: it needs no Tick before then, unless it gets other
// input. While anything is in progress, it returns the time of the last Tick, so that the caller keeps ticking
// (rule rest-until-due).
func (c *Core) RestsUntil() clock.Millis {
	if c.phase != Broadcast || !c.Serving() {
		return c.now
	}
	if c.committed != c.last || len(c.persist.ops) > 0 {
		return c.now
	}
	if c.role == Leading {
		return c.leaderNextDeadline()
	}
	return c.leaderLostAt()
}

// leaderNextDeadline returns the earlier of two times: that of the next ping, and that at which a silent member stops
// counting for the quorum. The leader's other duties are retries and long timeouts, which can wait for the ping.
func (c *Core) leaderNextDeadline() clock.Millis {
	if c.lead.leaving || c.members.pending() {
		return c.now
	}
	until := c.lead.nextPing
	members := c.members.newest().Members
	for i := range members {
		m := &members[i]
		lostAt := c.lead.lastReplyAt[m.Incarnation] + c.timeoutFor(c.opt.Timing.Quorum, m.ID) + 1
		if lostAt > c.now {
			until = min(until, lostAt)
		}
	}
	return until
}
