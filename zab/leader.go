package zab

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// leadership is the state of a leader, from Lead until it looks for a leader again. What always holds:
//
//   - promised is false while epoch is 0, and until this server's own promise of epoch is durable. Only
//     then is the epoch offered to others.
//   - established is true once a quorum has promised epoch, and the epoch record is in this server's log.
//     Only a renewal takes it back.
//   - renewing is true from there until the new epoch's first record is committed. Clients' writes and read
//     indexes wait, but the server still leads and serves local reads.
//   - serving follows established, when the epoch record is applied, and then stays.
//   - donor is set only in phase Pull, and foundation only before the first epoch of a new cluster.
type leadership struct {
	links    []*link      // by server number; one per follower
	deadline clock.Millis // by when it must be established
	nextPing clock.Millis
	pingSeq  uint64
	offers   uint64 // number of new_epoch messages sent

	foundation   *Configuration // set while a cluster is being founded: the body of its first epoch record
	promised     bool           // the leader's own promise is durable
	established  bool
	answered     []zxid.ServerID // servers that have answered this epoch's new_epoch
	donor        LinkID          // Pull: the link that the history comes from; 0 once it is closed
	donorLast    zxid.Zxid
	renewing     bool
	above        zxid.Epoch   // the next epoch must be higher than this
	serving      bool         // the epoch record is applied
	leaving      bool         // the newest configuration does not count this leader (rule removed-leader-hands-over)
	freeNext     clock.Millis // earliest time of the next renewal for a stuck follower
	reads        []pendingRead
	acknowledged zxid.Zxid // to any follower, which may have committed it
	commitLag    lag
	heard        map[Incarnation]clock.Millis // when each voter last answered, by data directory; outlives the link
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
	if c.phase == Pull && id == c.lead.donor {
		c.lead.donor, c.lead.donorLast = 0, c.last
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
	if c.lead.established || c.lead.renewing {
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
		c.followTable()
	}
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

func (c *Core) ping() {
	c.lead.nextPing = c.now + c.opt.Timing.Ping
	c.lead.pingSeq++
	for _, l := range c.lead.links {
		c.pingLink(l)
		if l.stage == upToDate {
			c.rebind(l)
		}
	}
	for _, l := range c.lead.links {
		if (l.stage == introduced || l.stage == asked) && l.accepted > c.epoch {
			c.onStuckFollower(l) // try again: a pending configuration may have prevented it
		}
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
