package zab

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Lead makes a looking server a prospective leader, on the election's advice.
func (c *Core) Lead() {
	if c.role != Looking {
		return
	}
	c.become(Leading, Discovery, c.opt.Self)
	c.lead = leadership{
		deadline:    c.now + c.establishTimeout(),
		nextPing:    c.now,
		lastReplyAt: make(map[Incarnation]clock.Millis),
	}
	c.event(Event{Kind: BecameLeading, Zxid: c.last})
	c.maybeChooseEpoch()
}

// followJitter bounds the random time, in milliseconds, that each follower adds to Timing.Follow.
const followJitter = 250

// Follow makes a looking server follow id, on the election's advice.
func (c *Core) Follow(id zxid.ServerID) {
	if c.role != Looking || id == c.opt.Self {
		return
	}
	c.become(Following, Discovery, id)
	jitter := clock.Millis(c.opt.Random.Int64N(followJitter))
	c.follow = followership{lastContact: c.now, timeout: c.opt.Timing.Follow + jitter}
	c.event(Event{Kind: BecameFollowing, Server: id, Zxid: c.last})
	c.ready.Dial = id
	if id == c.expected { // the dial from Expect may have arrived before that server won
		c.follow.redialUntil = c.now + 2*c.roundTrips[id]
	}
	c.expected = 0
}

// FollowSuccessor makes a looking server follow id, which the last leader has named in a leadership transfer. The
// successor may learn of the transfer later than this server does, so this server keeps redialling for a while.
func (c *Core) FollowSuccessor(id zxid.ServerID) {
	c.Follow(id)
	if c.role == Following {
		c.follow.redialUntil = c.now + c.timeoutFor(c.opt.Timing.Quorum, id)
	}
}

// Leave makes the server step down or leave its leader, for example because its disk fails or
// an operator asks for it.
func (c *Core) Leave(reason string) {
	if c.role != Looking {
		c.becomeLooking(reason)
	}
}

// becomeLooking stops leading or following and closes every link. Disk operations under way continue.
func (c *Core) becomeLooking(reason string) {
	switch c.role {
	case Leading:
		for _, l := range c.lead.links {
			c.send(l.id, Message{Kind: Goodbye})
			c.closeLink(l.id)
		}
		if c.phase < Broadcast && !c.lead.renewing {
			c.event(Event{Kind: LeaderFailed, Epoch: c.epoch, Detail: reason})
		}
	case Following:
		if c.follow.link != nil {
			c.closeLink(c.follow.link.id)
		}
		if !c.follow.leaderReached {
			c.event(Event{Kind: FollowFailed, Server: c.leader, Detail: reason})
		}
	case Looking:
	}
	c.become(Looking, NoPhase, 0)
	c.lead = leadership{}
	c.follow = followership{}
	c.ready.Dial = 0
	c.event(Event{Kind: BecameLooking, Zxid: c.last, Detail: reason})
}

// become is the only function that changes the role. Every role begins without an epoch.
func (c *Core) become(role Role, phase Phase, leader zxid.ServerID) {
	c.role = role
	c.phase = phase
	c.leader = leader
	c.epoch = 0
}

// enter is the only function that changes the phase without changing the role.
func (c *Core) enter(p Phase) { c.phase = p }
