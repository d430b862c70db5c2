package zab

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file tells a slow server from a dead one (rule slow-is-not-dead, decision 17).

const (
	// roundTripsExtra is how many round trips a timeout grows by: enough to connect with TLS, or to repeat a lost packet.
	roundTripsExtra = 3
	// stallsMax is how many timeouts a link may be silent while the other server's heartbeats arrive. TCP needs that long
	// if it loses a packet three times.
	stallsMax = 3
)

// grown returns a timeout with an allowance, which must not take it beyond limit.
func grown(timeout, allowance, limit clock.Millis) clock.Millis {
	return max(timeout, min(timeout+allowance, limit))
}

// SetRoundTrip reports the measured round trip to a server. The caller reports 0 for a server that has left.
func (c *Core) SetRoundTrip(id zxid.ServerID, took clock.Millis) {
	if took == 0 {
		delete(c.roundTrips, id)
		return
	}
	if c.roundTrips == nil {
		c.roundTrips = make(map[zxid.ServerID]clock.Millis)
	}
	c.roundTrips[id] = took
}

// patience returns a timeout for the silence of id (rule timeouts-follow-round-trips).
func (c *Core) patience(timeout clock.Millis, id zxid.ServerID) clock.Millis {
	return grown(timeout, roundTripsExtra*c.roundTrips[id], c.opt.Timing.SyncLimit)
}

// Alive reports a heartbeat which says that id hears this server and has the same leader (rule heartbeats-bridge-a-stall).
func (c *Core) Alive(id zxid.ServerID) {
	if l := c.lead.peer(id); l != nil && c.mayBridge(c.opt.Timing.Quorum, id, l.heard) {
		c.lead.heard[l.incarnation] = c.now
	}
	if c.role != Following || id != c.leader {
		return
	}
	f := &c.follow
	if c.mayBridge(f.patience, id, f.lastContact) {
		f.alive = c.now
	}
}

// mayBridge reports whether a heartbeat may stand in for a link that has been silent since heard. The heartbeat buys one more
// timeout, and all of them together must stay within stallsMax timeouts.
func (c *Core) mayBridge(timeout clock.Millis, id zxid.ServerID, heard clock.Millis) bool {
	one := c.patience(timeout, id)
	all := grown(one, (stallsMax-1)*one, c.opt.Timing.SyncLimit)
	return c.now-heard+one <= all
}

// Disagrees reports a heartbeat which says that id has another leader, or none. If this server has only just chosen to follow id, that
// was on outdated news, and the two may even follow each other (rule heartbeats-may-be-late).
func (c *Core) Disagrees(id zxid.ServerID) {
	if c.role != Following || id != c.leader {
		return
	}
	c.follow.alive = 0
	if c.epoch == 0 && c.now >= c.follow.askAgain {
		c.becomeLooking(fmt.Sprintf("server %d does not lead", id))
	}
}

// slept excludes a pause of this server from what it holds against its leader or its disk (rule sleep-is-not-silence).
func (c *Core) slept(gap clock.Millis) {
	c.disk.since += gap
	if c.role == Following && gap <= c.opt.Timing.SyncLimit {
		c.follow.lastContact += gap
		c.follow.progressAt += gap
	}
}

// hearFollower notes a message on l. However long it took, it shows that the follower lives (rule bytes-are-life).
func (c *Core) hearFollower(l *link, m *Message) {
	if m.Kind == Ping {
		return // from another leader
	}
	l.heard = c.now
	c.lead.heard[l.incarnation] = c.now
	if c.phase == Broadcast || !reportsTransfer(m) {
		return
	}
	if l.stage >= copying || l.id == c.lead.donor {
		c.progress()
	}
}

// reportsTransfer reports whether a message shows that a long one is on its way: to this server, or to the other one, which
// then sends pongs that answer no ping.
func reportsTransfer(m *Message) bool {
	if m.Kind == Pong {
		return m.Time == 0
	}
	return m.Kind == Arriving
}

// hearLeader notes a message on l. Pings may be stuck behind a long message, so its first bytes are answered like one
// (rule bytes-are-life).
func (c *Core) hearLeader(l *link, m *Message) {
	c.follow.lastContact = c.now
	if m.Kind != Ping {
		c.follow.progressAt = c.now
	}
	if m.Kind == Arriving {
		c.send(l.id, Message{Kind: Pong, Zxid: c.durable})
	}
}

// answers reports whether l's server has given a sign of life lately.
func (c *Core) answers(l *link) bool {
	return c.now-max(l.heard, c.lead.heard[l.incarnation]) <= c.patience(c.opt.Timing.Peer, l.peer)
}

// hangUp closes the links that have been silent for too long (rule hang-up-on-the-silent). Only a donor holds the leader up.
// The others may have paused, and would lose their clients with the link.
func (c *Core) hangUp() {
	for _, l := range slices.Clone(c.lead.links) {
		silent := c.now-l.heard > max(c.opt.Timing.Peer, c.opt.Timing.SyncLimit)
		donorLost := c.phase == Pull && l.id == c.lead.donor && !c.answers(l)
		if silent || donorLost {
			c.closeLink(l.id)
			c.dropLink(l.id)
		}
	}
}

// forgetSilent forgets the data directories whose last answer is too old for any timeout. Guests come and go.
func (c *Core) forgetSilent() {
	t := &c.opt.Timing
	oldest := c.now - max(t.Quorum, t.Peer, t.SyncLimit)
	maps.DeleteFunc(c.lead.heard, func(_ Incarnation, at clock.Millis) bool { return at < oldest })
}

// farthest returns the longest round trip to a voter.
func (c *Core) farthest() (longest clock.Millis) {
	for id, took := range c.roundTrips {
		if c.isVoter(id) {
			longest = max(longest, took)
		}
	}
	return longest
}

// establishPatience returns how long a new leader waits for its first followers. They must hear of it, connect, and introduce
// themselves.
func (c *Core) establishPatience() clock.Millis {
	return grown(c.opt.Timing.Establish, 2*roundTripsExtra*c.farthest(), c.opt.Timing.InitLimit)
}

// JoinTime returns how long this server may need to serve under a leader that others already have. It must notice that it has
// none, connect, and put a promise and the missing records on its disk.
func (c *Core) JoinTime() clock.Millis {
	return grown(c.opt.Timing.Follow, 2*roundTripsExtra*c.farthest()+4*c.disk.usual, c.opt.Timing.InitLimit)
}

// SyncLimit returns Timing.SyncLimit.
func (c *Core) SyncLimit() clock.Millis { return c.opt.Timing.SyncLimit }

// progress extends the deadline for establishing the leader (rule progress-buys-time), by more after each attempt that ran out
// of time (rule retries-wait-longer).
func (c *Core) progress() {
	t := &c.opt.Timing
	wait := (t.Progress + roundTripsExtra*c.farthest()) << min(c.timeouts, 10)
	c.lead.deadline = max(c.lead.deadline, c.now+grown(t.Progress, wait-t.Progress, t.InitLimit))
}

// checkLeader leaves a leader that is silent (rule leader-lives-by-its-word), and starts over with one that only pings
// (rule every-phase-ends).
func (c *Core) checkLeader() {
	f := &c.follow
	if silence := c.now - max(f.lastContact, f.alive); silence > c.patience(f.patience, c.leader) {
		c.becomeLooking(fmt.Sprintf("leader %d is silent", c.leader))
		return
	}
	if f.link == nil || f.upToDate || c.DiskWait() > 0 {
		f.progressAt = c.now
	}
	if c.now-f.progressAt > max(c.opt.Timing.InitLimit, c.opt.Timing.Progress) {
		c.closeLink(f.link.id)
		c.LinkDown(f.link.id)
	}
}

// Expect connects to a server that will probably win the election, so that the link is ready when it has
// (rule dial-ahead).
func (c *Core) Expect(id zxid.ServerID) {
	if c.role == Looking && id != c.opt.Self {
		c.expected = id
		c.ready.Dial = id
	}
}

// Redials returns the leader whose link has ended and is not replaced yet, or 0.
func (c *Core) Redials() zxid.ServerID {
	if c.role == Following && c.follow.connected && c.follow.link == nil {
		return c.leader
	}
	return 0
}
