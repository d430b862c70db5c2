package zab

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file tells a slow server from a dead one (rule slow-is-not-dead,
// design note "Timeouts follow the network").

const (
	// roundTripsExtra is how many round trips a timeout grows by: enough to connect with TLS, or to repeat a lost packet.
	roundTripsExtra = 3
	// stallsMax is the number of timeouts that a replication link may stay silent while the other server's election
	// heartbeats still arrive. TCP needs that long if it loses the same packet three times.
	stallsMax = 3
)

// withAllowance returns timeout plus allowance, capped at limit. The result is never less than timeout.
func withAllowance(timeout, allowance, limit clock.Millis) clock.Millis {
	return max(timeout, min(timeout+allowance, limit))
}

// SetRoundTrip reports the measured round trip to a server. The caller reports 0 for a server that has left.
func (c *Core) SetRoundTrip(id zxid.ServerID, roundTrip clock.Millis) {
	if roundTrip == 0 {
		delete(c.roundTrips, id)
		return
	}
	if c.roundTrips == nil {
		c.roundTrips = make(map[zxid.ServerID]clock.Millis)
	}
	c.roundTrips[id] = roundTrip
}

// timeoutFor extends a timeout by the distance to id (rule timeouts-follow-round-trips).
func (c *Core) timeoutFor(timeout clock.Millis, id zxid.ServerID) clock.Millis {
	return withAllowance(timeout, roundTripsExtra*c.roundTrips[id], c.opt.Timing.SyncLimit)
}

// Alive reports an election heartbeat which says that server id hears this server and has the same leader. For a
// limited time, such heartbeats count in place of messages on a stalled replication link
// (rule heartbeats-bridge-a-stall).
func (c *Core) Alive(id zxid.ServerID) {
	if l := c.lead.peer(id); l != nil && c.heartbeatMayCount(c.opt.Timing.Quorum, id, l.lastReceivedAt) {
		c.lead.lastReplyAt[l.incarnation] = c.now
	}
	if c.role != Following || id != c.leader {
		return
	}
	follow := &c.follow
	if c.heartbeatMayCount(follow.timeout, id, follow.lastContact) {
		follow.lastHeartbeat = c.now
	}
}

// heartbeatMayCount reports whether a heartbeat may stand in for a link that has been silent since lastReceivedAt. A
// heartbeat that counts lets the link stay silent for one more timeout. It counts only if the whole silence would then
// last no longer than stallsMax timeouts; Timing.SyncLimit can lower that limit.
func (c *Core) heartbeatMayCount(timeout clock.Millis, id zxid.ServerID, lastReceivedAt clock.Millis) bool {
	oneTimeout := c.timeoutFor(timeout, id)
	totalLimit := withAllowance(oneTimeout, (stallsMax-1)*oneTimeout, c.opt.Timing.SyncLimit)
	return c.now-lastReceivedAt+oneTimeout <= totalLimit
}

// Disagrees reports an election heartbeat which says that server id has another leader than this server, or none. If
// this server follows id and has not been offered an epoch yet, it must have chosen id because of an outdated
// heartbeat, so it leaves id once the time in redialUntil has passed. If it stayed, the two servers might follow each
// other (rule heartbeats-may-be-late).
func (c *Core) Disagrees(id zxid.ServerID) {
	if c.role != Following || id != c.leader {
		return
	}
	c.follow.lastHeartbeat = 0
	if c.epoch == 0 && c.now >= c.follow.redialUntil {
		c.becomeLooking(fmt.Sprintf("server %d does not lead", id))
	}
}

// discountPause keeps a pause of this server from counting as silence of its leader or its disk
// (rule sleep-is-not-silence).
func (c *Core) discountPause(gap clock.Millis) {
	c.disk.since += gap
	if c.role == Following && gap <= c.opt.Timing.SyncLimit {
		c.follow.lastContact += gap
		c.follow.progressAt += gap
	}
}

// noteFollowerActivity notes a message on l. Even a late one shows that the follower is running, and a transfer that
// advances is progress for a new leader (rule bytes-are-life).
func (c *Core) noteFollowerActivity(l *link, m *Message) {
	if m.Kind == Ping {
		return // only leaders send pings, so the sender is not a follower
	}
	l.lastReceivedAt = c.now
	c.lead.lastReplyAt[l.incarnation] = c.now
	if c.phase == Broadcast || !reportsTransfer(m) {
		return
	}
	if l.hasCursor() || l.id == c.lead.donor {
		c.extendDeadline()
	}
}

// reportsTransfer reports whether m shows that a long message is being transferred. Arriving means that this server is
// receiving one. A pong that answers no ping means that the other server is receiving one.
func reportsTransfer(m *Message) bool {
	if m.Kind == Pong {
		return m.Time == 0
	}
	return m.Kind == Arriving
}

// noteLeaderActivity notes a message on l. Pings may be queued after a long message, so the follower sends a pong
// whenever parts of such a message arrive (rule bytes-are-life).
func (c *Core) noteLeaderActivity(l *link, m *Message) {
	c.follow.lastContact = c.now
	if m.Kind != Ping {
		c.follow.progressAt = c.now
	}
	if m.Kind == Arriving {
		c.send(l.id, Message{Kind: Pong, Zxid: c.durable})
	}
}

// responsive reports whether this leader has heard from l's server lately.
func (c *Core) responsive(l *link) bool {
	return c.now-max(l.lastReceivedAt, c.lead.lastReplyAt[l.incarnation]) <= c.timeoutFor(c.opt.Timing.Peer, l.peer)
}

// closeSilentLinks closes the links that have been silent for too long (rule hang-up-on-the-silent). A donor gets
// little time, because the leader waits for it. The other followers get more time: they may merely have paused, and
// would lose their clients with the link.
func (c *Core) closeSilentLinks() {
	for _, l := range slices.Clone(c.lead.links) {
		silent := c.now-l.lastReceivedAt > max(c.opt.Timing.Peer, c.opt.Timing.SyncLimit)
		donorLost := c.isDonor(l.id) && !c.responsive(l)
		if silent || donorLost {
			c.disconnect(l)
		}
	}
}

// forgetSilent forgets the data directories whose last reply is too old for any timeout. Otherwise the map would grow
// with every server that has ever connected without being a member.
func (c *Core) forgetSilent() {
	timing := &c.opt.Timing
	oldest := c.now - max(timing.Quorum, timing.Peer, timing.SyncLimit)
	maps.DeleteFunc(c.lead.lastReplyAt, func(_ Incarnation, at clock.Millis) bool { return at < oldest })
}

// longestRoundTrip returns the longest round trip to a voter.
func (c *Core) longestRoundTrip() (longest clock.Millis) {
	for id, roundTrip := range c.roundTrips {
		if c.isVoter(id) {
			longest = max(longest, roundTrip)
		}
	}
	return longest
}

// establishTimeout returns how long a new leader waits for its first followers. They must learn of the new leader,
// connect, and introduce themselves.
func (c *Core) establishTimeout() clock.Millis {
	return withAllowance(c.opt.Timing.Establish, 2*roundTripsExtra*c.longestRoundTrip(), c.opt.Timing.InitLimit)
}

// JoinTime returns how long this server may need until it serves under a leader that the other servers already follow.
// It must notice that it has lost its own leader, connect, and write a promise and the missing records to its disk.
func (c *Core) JoinTime() clock.Millis {
	return withAllowance(c.opt.Timing.Follow, 2*roundTripsExtra*c.longestRoundTrip()+4*c.disk.usualWait, c.opt.Timing.InitLimit)
}

// SyncLimit returns Timing.SyncLimit.
func (c *Core) SyncLimit() clock.Millis { return c.opt.Timing.SyncLimit }

// extendDeadline gives a leader that is not in phase Broadcast more time, because it has made progress
// (rule progress-buys-time). The extension doubles with each attempt that ran out of time (rule retries-wait-longer).
func (c *Core) extendDeadline() {
	timing := &c.opt.Timing
	wait := (timing.Progress + roundTripsExtra*c.longestRoundTrip()) << min(c.leadTimeouts, 10)
	c.lead.deadline = max(c.lead.deadline, c.now+withAllowance(timing.Progress, wait-timing.Progress, timing.InitLimit))
}

// checkLeader leaves a leader that is silent (rule leader-lives-by-its-word). If the leader only pings, and
// synchronization does not advance, this follower starts over on a new link (rule every-phase-ends).
func (c *Core) checkLeader() {
	follow := &c.follow
	if c.now >= c.leaderLostAt() {
		c.becomeLooking(fmt.Sprintf("leader %d is silent", c.leader))
		return
	}
	// In these cases the follower is not waiting for its leader to synchronize it.
	if follow.link == nil || follow.upToDate || c.DiskWait() > 0 {
		follow.progressAt = c.now
	}
	if c.now-follow.progressAt > max(c.opt.Timing.InitLimit, c.opt.Timing.Progress) {
		c.closeLink(follow.link.id)
		c.LinkDown(follow.link.id)
	}
}

// leaderLostAt returns when this follower gives up its leader, unless it hears from it before.
func (c *Core) leaderLostAt() clock.Millis {
	follow := &c.follow
	return max(follow.lastContact, follow.lastHeartbeat) + c.timeoutFor(follow.timeout, c.leader) + 1
}

// Expect connects to a server that will probably win the election, so that the link is ready when that server has won
// (rule dial-ahead).
func (c *Core) Expect(id zxid.ServerID) {
	if c.role == Looking && id != c.opt.Self {
		c.expected = id
		c.ready.Dial = id
	}
}

// Redials returns the leader that this follower is reconnecting to after losing its link, or 0.
func (c *Core) Redials() zxid.ServerID {
	if c.role == Following && c.follow.leaderReached && c.follow.link == nil {
		return c.leader
	}
	return 0
}
