package zab

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/deviation"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// leadership is the state of a leader, from Lead until it looks for a leader again. In that time it may
// try several epochs, because discovery restarts or because it renews its epoch. What is true of one
// epoch only is in attempt, and in the exchange of each link; abandonEpoch replaces them all.
type leadership struct {
	attempt

	links    []*link                      // by server number; one per follower
	heard    map[Incarnation]clock.Millis // when each data directory last answered; outlives its link
	deadline clock.Millis                 // outside phase Broadcast, the leader gives up at this time

	nextPing   clock.Millis // a ping for reads postpones it
	nextReview clock.Millis // when to look for changes that this leader should begin

	// These only grow, so that an answer names one question of this leadership.
	pingSeq uint64 // number of rounds of pings sent
	offers  uint64 // number of new_epoch messages sent

	// serving is true from the delivery of this leadership's first epoch record on.
	serving bool
	// renewing is true from the start of a renewal until the new epoch's first record is committed. Clients'
	// writes and read indexes wait, but the server still leads and serves local reads.
	renewing bool
	above    zxid.Epoch   // every further epoch must be higher than this
	freeNext clock.Millis // earliest time of the next renewal for a stuck follower

	reads        []pendingRead // in the order of their arrival; only in phase Broadcast does one have its ping and index
	acknowledged zxid.Zxid     // the last record acknowledged to any follower, which may have committed it
	commitLag    lag

	met deviation.Set // for tests that measure their reach
}

// attempt is a leader's state in one epoch. While Core.epoch is 0, only foundation may be set. The leader is
// established from phase Synchronization on: a quorum has promised the epoch, and the epoch record is in its log.
type attempt struct {
	pull

	foundation *Configuration  // of a new cluster, until the leader is established: the body of its first epoch record
	promised   bool            // the leader's own promise is durable; only then does it offer the epoch to others
	answered   []zxid.ServerID // the servers that answered the offer before phase Broadcast, on any link
	leaving    bool            // established, but the newest configuration does not count this leader (rule removed-leader-hands-over)
}

func (ld *leadership) link(id LinkID) *link {
	for _, l := range ld.links {
		if l.id == id {
			return l
		}
	}
	return nil
}

func (ld *leadership) peer(id zxid.ServerID) *link {
	for _, l := range ld.links {
		if l.peer == id {
			return l
		}
	}
	return nil
}

// acceptLink accepts a follower. A second link of a server replaces the first
// (rule latest-answer-counts). It is refused if it comes from another data directory while the one
// that the configuration names is connected: then an operator runs the same server twice.
func (c *Core) acceptLink(l *link) {
	if old := c.lead.peer(l.peer); old != nil {
		if cfg := c.members.newest(); old.incarnation != l.incarnation && cfg != nil &&
			cfg.binds(old.peer, old.incarnation) {
			c.refuse(l, "another data directory of this server number is connected")
			return
		}
		c.closeLink(old.id)
		c.dropLink(old.id)
	}
	i, _ := slices.BinarySearchFunc(c.lead.links, l.peer,
		func(l *link, id zxid.ServerID) int { return int(l.peer) - int(id) })
	c.lead.links = slices.Insert(c.lead.links, i, l)
	c.pingLink(l)
}

// dropLink forgets a follower's link. If it was the donor's, the leader keeps the records received
// so far, and the next tick looks for the longest history again: the donor may have reconnected.
func (c *Core) dropLink(id LinkID) {
	c.lead.links = slices.DeleteFunc(c.lead.links, func(l *link) bool { return l.id == id })
	c.lead.reads = slices.DeleteFunc(c.lead.reads, func(r pendingRead) bool { return r.link == id })
	if c.phase == Pull && id == c.lead.donor {
		c.lead.pull = pull{donorLast: c.last}
		c.meet(deviation.DonorLost)
	}
}

// refuse closes a link and says goodbye first, or the other server would dial again at once.
func (c *Core) refuse(l *link, why string) {
	c.event(Event{Kind: LinkRefused, Server: l.peer, Detail: why})
	c.send(l.id, Message{Kind: Goodbye})
	c.closeLink(l.id)
	c.dropLink(l.id)
}

func (c *Core) stepLeader(l *link, m *Message) {
	switch m.Kind {
	case FollowerInfo, AckEpoch, NackEpoch:
		if e := max(m.Accepted, m.Zxid.Epoch()); !c.credible(l, e) {
			c.refuse(l, fmt.Sprintf("claims to know epoch %d, but this server has only accepted %d", e, c.accepted))
			return
		}
	default:
	}
	switch m.Kind {
	case FollowerInfo:
		c.onFollowerInfo(l, m)
	case AckEpoch:
		c.onAckEpoch(l, m)
	case NackEpoch:
		l.accepted = max(l.accepted, m.Accepted)
		c.onStuckFollower(l)
	case Acknowledge:
		c.onAcknowledge(l, m.Zxid)
	case Pong:
		c.onPong(l, m)
	case ReadRequest:
		c.addRead(l.id, m.Seq)
	case Truncate, Proposal:
		if c.phase == Pull && l.id == c.lead.donor {
			c.adopt(l, m)
		}
	case Goodbye:
		c.closeLink(l.id)
		c.dropLink(l.id)
	case AskInfo, NewEpoch, HistoryPull, Commit, UpToDate, Ping, ReadGrant, HandOver, Arriving, PassThrough:
	}
}

// tickLeader pings, drops silent followers, and steps down if no quorum answers
// (rule step-down-without-quorum). It runs before any queued message is handled, so a leader that
// slept too long sends nothing more in its epoch (rules sleep-is-not-silence, time-first).
func (c *Core) tickLeader() {
	if c.Established() {
		if !c.quorumHeard() {
			// The others may still be able to elect a leader. Let them try first, because this
			// server's leader_port may be the problem (rule failed-leader-waits).
			reason := fmt.Sprintf("no quorum answered for %d ms", grown(c.opt.Timing.Quorum, roundTripsExtra*c.farthest(), c.opt.Timing.SyncLimit))
			c.event(Event{Kind: LeaderFailed, Epoch: c.epoch, Detail: reason})
			c.becomeLooking(reason)
			return
		}
	}
	if c.phase == Broadcast && c.lead.leaving && !c.members.pending() && c.delivered == c.committed {
		if !c.HandOver(0, "this server is no longer a voter") {
			c.becomeLooking("this server is no longer a voter")
		}
		return
	}
	if c.phase != Broadcast && c.now >= c.lead.deadline {
		if c.epoch != 0 {
			c.timeouts++
		}
		c.becomeLooking(cmp.Or(c.LostVotes(), fmt.Sprintf("not established in time, in phase %s", c.phase)))
		return
	}
	if c.phase == Broadcast {
		c.timeouts = 0
	}
	c.hangUp()
	c.timeFollowers()
	if c.phase == Pull {
		c.finishPull()
	}
	if c.now >= c.lead.nextPing {
		c.ping()
	}
	if c.now >= c.lead.nextReview {
		c.review()
	}
}

// review begins the changes of members or of the epoch that are due. An earlier try may have failed because another
// change was pending.
func (c *Core) review() {
	c.lead.nextReview = c.now + c.opt.Timing.Ping
	c.forgetSilent()
	for _, l := range c.lead.links {
		if l.stage == upToDate {
			c.rebind(l)
		}
	}
	for _, l := range c.lead.links {
		if (l.stage == introduced || l.stage == asked) && l.accepted > c.epoch {
			c.onStuckFollower(l)
		}
	}
	c.followTable()
}

// quorumHeard reports whether a quorum of every configuration in force has answered lately. A
// server whose link broke still counts for a while, because it may reconnect. Answers count by data
// directory: a server with a new one counts only in a configuration that names it.
func (c *Core) quorumHeard() bool {
	for _, p := range c.members.inForce() {
		if !p.c.Quorum(func(m *Member) bool {
			at, ok := c.lead.heard[m.Incarnation]
			return m.ID == c.opt.Self || ok && c.now-at <= c.patience(c.opt.Timing.Quorum, m.ID)
		}) {
			return false
		}
	}
	return true
}

// ping sends a round of pings, and changes nothing else. Reads rely on that: their index must be of the epoch in which
// their ping was sent (rule confirm-before-reading).
func (c *Core) ping() {
	c.lead.nextPing = c.now + c.opt.Timing.Ping
	c.lead.pingSeq++
	for _, l := range c.lead.links {
		c.pingLink(l)
	}
}

func (c *Core) pingLink(l *link) {
	c.send(l.id, Message{Kind: Ping, Epoch: c.epoch, Seq: c.lead.pingSeq, Time: c.now, Commit: c.committed})
}

func (c *Core) onPong(l *link, m *Message) {
	if m.Seq > l.pongSeq && m.Seq <= c.lead.pingSeq {
		l.pongSeq = m.Seq
		c.answerReads()
	}
}
