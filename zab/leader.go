package zab

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// leadership is the state of a leader, from Lead until it looks for a leader again. In that time it may try several
// epochs, because discovery restarts or because it renews its epoch. State that holds for only one epoch is in the
// embedded struct 'attempt', and in the struct 'exchange' of each link; abandonEpoch replaces them all.
type leadership struct {
	attempt

	links       []*link                      // by server number; one per follower
	lastReplyAt map[Incarnation]clock.Millis // when each data directory last replied; outlives its link
	deadline    clock.Millis                 // outside phase Broadcast, the leader gives up at this time

	nextPing   clock.Millis // when the next periodic ping is due
	nextReview clock.Millis // when to look for changes that this leader should begin

	// A ping or an offer carries one of these numbers, and the reply repeats it. The numbers are not reset when this
	// leader changes its epoch, so that a late reply cannot be taken for the reply to a newer message.
	pingSeq uint64 // number of rounds of pings sent
	offers  uint64 // number of new_epoch messages sent

	// serving becomes true when the first epoch record of this leadership is delivered, and stays true.
	serving bool

	// renewing is true from the start of a renewal until the new epoch's first record is committed. Clients'
	// writes and read indexes wait, but the server still leads and serves local reads.
	renewing bool

	renewAbove       zxid.Epoch   // every further epoch must be higher than this; see RenewAbove
	nextStuckRenewal clock.Millis // the earliest time at which a stuck follower may cause another renewal

	// reads are the rounds of ReadIndex that wait for a quorum's confirmation, in the order of their arrival. They
	// get their ping and their index only in phase Broadcast.
	reads []pendingRead

	// acknowledged is the last record that this leader has acknowledged to any follower. That follower may have
	// committed the record before the leader does (rule a-pair-commits), so a read index must cover it.
	acknowledged zxid.Zxid

	commitLag lag // how long the oldest uncommitted record has waited

	deviations deviation.Set // for tests that measure their coverage
}

// attempt is a leader's state in one epoch. While Core.epoch is 0, only bootstrapConfig may be set. The leader is
// established from phase Synchronization on: a quorum has promised the epoch, and the epoch record is in its log.
type attempt struct {
	pull

	// bootstrapConfig is the configuration of a cluster that this leader is bootstrapping. It stands in for the
	// configuration in force until the leader is established, and then becomes the body of the first epoch record.
	bootstrapConfig *Configuration

	promised bool            // the leader's own promise is durable; only then does it offer the epoch to others
	answered []zxid.ServerID // the servers that answered the offer before phase Broadcast, on any link

	// leaving says that the leader is established, but has no vote in the newest configuration. It proposes nothing
	// more, and transfers leadership once that configuration is committed (rule removed-leader-hands-over).
	leaving bool
}

// link returns the link with this number, or nil.
func (ld *leadership) link(id LinkID) *link {
	for _, l := range ld.links {
		if l.id == id {
			return l
		}
	}
	return nil
}

// peer returns the link to a server, or nil.
func (ld *leadership) peer(id zxid.ServerID) *link {
	for _, l := range ld.links {
		if l.peer == id {
			return l
		}
	}
	return nil
}

// acceptLink accepts a follower. A second link of a server replaces the first (rule latest-answer-counts).
func (c *Core) acceptLink(l *link) {
	if old := c.lead.peer(l.peer); old != nil {
		if c.duplicatesVoter(l, old) {
			c.refuse(l, "another data directory of this server number is connected")
			return
		}
		c.disconnect(old)
	}
	byServer := func(l *link, id zxid.ServerID) int { return cmp.Compare(l.peer, id) }
	i, _ := slices.BinarySearchFunc(c.lead.links, l.peer, byServer)
	c.lead.links = slices.Insert(c.lead.links, i, l)
	c.pingLink(l)
}

// duplicatesVoter reports whether an operator is running the same voter twice: the configuration counts the vote of the
// existing link, and the new link l comes from another data directory.
func (c *Core) duplicatesVoter(l, old *link) bool {
	if l.incarnation == old.incarnation {
		return false
	}
	cfg := c.members.newest()
	return cfg != nil && old.hasVoteIn(cfg)
}

// dropLink forgets a follower's link. If it was the donor's, the leader keeps the records received
// so far, and the next tick looks for the longest history again: the donor may have reconnected.
func (c *Core) dropLink(id LinkID) {
	c.lead.links = slices.DeleteFunc(c.lead.links, func(l *link) bool { return l.id == id })
	c.dropReads(id)
	if c.isDonor(id) {
		c.lead.pull = pull{donorLast: c.last}
		c.noteDeviation(deviation.DonorLost)
	}
}

// disconnect closes a follower's link and forgets it.
func (c *Core) disconnect(l *link) {
	c.closeLink(l.id)
	c.dropLink(l.id)
}

// refuse closes a link. It sends Goodbye first, because otherwise the other server would dial again at once.
func (c *Core) refuse(l *link, why string) {
	c.event(Event{Kind: LinkRefused, Server: l.peer, Detail: why})
	c.send(l.id, Message{Kind: Goodbye})
	c.disconnect(l)
}

// stepLeader handles a message from a follower.
func (c *Core) stepLeader(l *link, m *Message) {
	if m.Kind == FollowerInfo || m.Kind == AckEpoch || m.Kind == NackEpoch {
		claimed := max(m.Accepted, m.Zxid.Epoch())
		if !c.isPlausibleEpoch(l, claimed) {
			c.refuse(l, fmt.Sprintf("claims to know epoch %d, but this server has only accepted %d", claimed, c.accepted))
			return
		}
	}
	switch m.Kind {
	case FollowerInfo:
		c.onFollowerInfo(l, m)
	case AckEpoch:
		c.onAckEpoch(l, m)
	case NackEpoch:
		l.accepted = max(l.accepted, m.Accepted)
		c.onStuckFollower(l)
	case Truncate:
		c.onDonorTruncate(l, m)
	case Proposal:
		c.onDonorProposal(l, m)
	case Acknowledge:
		c.onAcknowledge(l, m.Zxid)
	case Pong:
		c.onPong(l, m)
	case ReadRequest:
		c.onReadRequest(l, m.Seq)
	case Goodbye:
		c.disconnect(l)
	case AskInfo, NewEpoch, HistoryPull, Commit, UpToDate, Ping, ReadGrant, HandOver, Arriving, PassThrough:
	}
}

// tickLeader steps down if this server cannot lead any longer, and otherwise does the periodic work. It runs before
// any queued message is handled, so a leader that was paused for too long sends nothing more in its epoch
// (rules sleep-is-not-silence, time-first).
func (c *Core) tickLeader() {
	if c.Established() && !c.quorumAnsweredRecently() {
		c.stepDownWithoutQuorum()
		return
	}
	if c.removed() {
		c.stepDownRemoved()
		return
	}
	if c.phase != Broadcast && c.now >= c.lead.deadline {
		c.stepDownAtDeadline()
		return
	}

	if c.phase == Broadcast {
		c.leadTimeouts = 0
	}
	c.closeSilentLinks()
	c.timeFollowers()
	if c.phase == Discovery && c.epochIsTaken() {
		c.restartDiscovery()
	}
	if c.phase == Pull {
		c.maybeFinishPull()
	}
	if c.now >= c.lead.nextPing {
		c.ping()
	}
	if c.now >= c.lead.nextReview {
		c.review()
	}
}

// stepDownWithoutQuorum implements rule step-down-without-quorum. It counts as a failure to lead, so that the others
// try first in the next election: this server's leader_port may be the problem (rule failed-leader-waits).
func (c *Core) stepDownWithoutQuorum() {
	waited := withAllowance(c.opt.Timing.Quorum, roundTripsExtra*c.longestRoundTrip(), c.opt.Timing.SyncLimit)
	reason := fmt.Sprintf("no quorum answered for %d ms", waited)
	c.event(Event{Kind: LeaderFailed, Epoch: c.epoch, Detail: reason})
	c.becomeLooking(reason)
}

// removed reports whether a configuration that removes this leader's vote has been committed and delivered.
func (c *Core) removed() bool {
	if c.phase != Broadcast || !c.lead.leaving {
		return false
	}
	return !c.members.pending() && c.delivered == c.committed
}

// stepDownRemoved names a successor if one can take over, and steps down in any case (rule removed-leader-hands-over).
func (c *Core) stepDownRemoved() {
	const reason = "this server is no longer a voter"
	handedOver := c.HandOver(0, reason)
	if !handedOver {
		c.becomeLooking(reason)
	}
}

// stepDownAtDeadline gives up an attempt to lead that has not reached phase Broadcast in time.
func (c *Core) stepDownAtDeadline() {
	if c.epoch != 0 {
		// A quorum had connected, so the servers may only be slow (rule retries-wait-longer).
		c.leadTimeouts++
	}
	reason := c.LostVotes()
	if reason == "" {
		reason = fmt.Sprintf("not established in time, in phase %s", c.phase)
	}
	c.becomeLooking(reason)
}

// review runs periodically, and begins any change of the members or of the epoch that is due. An earlier attempt may
// have failed because another change was pending.
func (c *Core) review() {
	c.lead.nextReview = clock.NextBeat(c.now, c.opt.Timing.Ping)
	c.forgetSilent()
	for _, l := range c.lead.links {
		if l.stage == upToDate {
			c.bindNewDirectory(l)
		}
	}
	for _, l := range c.lead.links {
		if (l.stage == introduced || l.stage == offered) && l.accepted > c.epoch {
			c.onStuckFollower(l)
		}
	}
	c.followTable()
}

// quorumAnsweredRecently reports whether a quorum of every configuration in force has answered lately. A server whose
// link broke still counts for a while, because it may reconnect. Replies count by data directory: a server with a new
// directory counts only in a configuration that names that directory.
func (c *Core) quorumAnsweredRecently() bool {
	for _, p := range c.members.inForce() {
		if !p.c.Quorum(c.answeredRecently) {
			return false
		}
	}
	return true
}

func (c *Core) answeredRecently(m *Member) bool {
	if m.ID == c.opt.Self {
		return m.Incarnation == c.opt.Incarnation
	}
	at, ok := c.lead.lastReplyAt[m.Incarnation]
	return ok && c.now-at <= c.timeoutFor(c.opt.Timing.Quorum, m.ID)
}

// ping sends a round of pings, and has no other effect; in particular, it never changes the epoch. Reads rely on that,
// because the index of a read must belong to the epoch in which its ping was sent (rule confirm-before-reading).
func (c *Core) ping() {
	c.lead.nextPing = clock.NextBeat(c.now, c.opt.Timing.Ping)
	c.lead.pingSeq++
	for _, l := range c.lead.links {
		c.pingLink(l)
	}
}

func (c *Core) pingLink(l *link) {
	c.send(l.id, Message{Kind: Ping, Epoch: c.epoch, Seq: c.lead.pingSeq, Time: c.now, Commit: c.committed})
}

// onPong notes the newest ping that a follower has answered, which may confirm reads.
func (c *Core) onPong(l *link, m *Message) {
	if m.Seq <= l.pongSeq {
		return
	}
	if m.Seq > c.lead.pingSeq {
		return // no such ping was sent
	}
	l.pongSeq = m.Seq
	c.answerReads()
}
