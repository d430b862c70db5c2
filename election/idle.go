package election

import "github.com/zabkeeper/zabkeeper/internal/clock"

// RestsUntil returns the time until which this server is idle. The server needs no Tick before then, unless it gets
// other input. If it has no established leader, RestsUntil returns the time of the last Tick, so that the caller keeps
// ticking (rule rest-until-due).
func (c *Core) RestsUntil() clock.Millis {
	if c.local.Role == Looking || !c.local.Established {
		return c.now
	}
	until := c.nextHeartbeat
	for _, id := range c.local.Peers {
		if p := c.peers[id]; p.inbound {
			until = min(until, p.expiresAt(c.opt.Timing.LinkTimeout))
		}
	}
	return until
}
