package zab

import (
	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A renewal begins a new epoch without an election. The leader goes through discovery and synchronization again, on its
// existing links, and all servers keep their clients. Writes wait until the new epoch record is committed.

// canRenew reports whether a renewal can begin now.
func (c *Core) canRenew() bool {
	return c.phase == Broadcast && !c.lead.renewing && !c.members.pending()
}

// renew begins a renewal, because the counter is nearly used up (rule counter-never-wraps), a follower is stuck, or the
// caller asks for it. canRenew must hold.
func (c *Core) renew() {
	c.lead.renewing = true
	c.noteDeviation(deviation.Renewal)
	c.abandonEpoch(connected)
	c.extendDeadline()
	for _, l := range c.lead.links {
		c.send(l.id, Message{Kind: AskInfo})
	}
	for i := range c.lead.reads {
		c.lead.reads[i].pingSeq = 0 // confirm them in the new epoch
	}
	c.event(Event{Kind: RenewalStarted, Zxid: c.last})
	c.maybeChooseEpoch()
}

// RenewAbove makes the leader begin an epoch above e, without stepping down (rule outrank-the-original). It does
// nothing if the epoch is already above e. The renewal cannot always begin at once, so call RenewAbove again until the
// epoch is above e.
func (c *Core) RenewAbove(e zxid.Epoch) {
	if c.role != Leading || c.phase != Broadcast {
		return
	}
	if c.epoch > e {
		return
	}
	if e >= zxid.EpochMax {
		return // there is no higher epoch
	}
	c.lead.renewAbove = e
	if c.canRenew() {
		c.renew()
	}
}

// onStuckFollower handles a follower that has promised a higher epoch to another leader, which then failed. The
// follower must refuse this leader's epoch, and can follow only if this leader moves to a still higher one
// (rule free-stuck-followers).
func (c *Core) onStuckFollower(l *link) {
	if l.accepted < c.epoch {
		return // the leader has moved on since
	}
	switch c.phase {
	case Broadcast:
		if c.now < c.lead.nextStuckRenewal || !c.canRenew() {
			return
		}
		c.renew()
		c.lead.nextStuckRenewal = c.now + c.opt.Timing.Progress
	case Discovery:
		// Only a voter is worth starting over for: the quorum may need it.
		if c.epoch != 0 && c.peerHasVote(l) {
			c.restartDiscovery()
		}
	case NoPhase, Pull, Synchronization:
		// The periodic review handles this follower later.
	}
}
