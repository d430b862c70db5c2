package election

import "github.com/zabkeeper/zabkeeper/internal/clock"

// RestsUntil returns the time at which this server needs its next Tick, unless it gets other input first. Without an
// established leader, that is the time of the last Tick (rule rest-until-due).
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
