package zab

import (
	"github.com/zabkeeper/zabkeeper/internal/deviation"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// onStuckFollower implements rule free-stuck-followers: a server that promised a higher epoch to a
// failed leader cannot take part in this one. Renewing the epoch frees it.
func (c *Core) onStuckFollower(l *link) {
	if l.accepted < c.epoch {
		return
	}
	if c.phase == Broadcast {
		if c.now >= c.lead.freeNext && c.renew() {
			c.lead.freeNext = c.now + c.opt.Timing.Progress
		}
		return
	}
	if c.phase == Discovery && c.epoch != 0 && c.countedSomewhere(l) {
		c.restartDiscovery()
	}
}

// renew starts a new epoch without stepping down (rule counter-never-wraps), when the counter is
// nearly used up or a follower is stuck. Clients' writes wait until the new epoch is established.
// It returns false if it cannot start now.
func (c *Core) renew() bool {
	if c.phase != Broadcast || c.lead.renewing || c.members.pending() {
		return false
	}
	c.lead.renewing = true
	c.meet(deviation.Renewal)
	c.abandonEpoch(connected)
	c.progress()
	for _, l := range c.lead.links {
		c.send(l.id, Message{Kind: AskInfo})
	}
	for i := range c.lead.reads {
		c.lead.reads[i].seq = 0 // confirm them in the new epoch
	}
	c.event(Event{Kind: RenewalStarted, Zxid: c.last})
	c.maybeChooseEpoch()
	return true
}

// RenewAbove makes a leader whose epoch is not above e start one that is, without stepping down
// (rule outrank-the-original). Call it again until the epoch is above e.
func (c *Core) RenewAbove(e zxid.Epoch) {
	if c.role == Leading && c.phase == Broadcast && c.epoch <= e && e < zxid.EpochMax {
		c.lead.above = e
		c.renew()
	}
}
