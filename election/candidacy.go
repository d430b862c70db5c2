package election

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// phase is where a server without a leader is in the election.
type phase uint8

const (
	probing     phase = iota // looking for a leader, or waiting until it may campaign
	campaigning              // a candidate: it has asked for support, and waits for the replies
	standingBy               // expecting another candidate to win
)

// candidacy is the state of the current phase. Each change of phase replaces the whole value, and so does a
// change of the server's role. Every field belongs to one phase, and is zero in the others.
type candidacy struct {
	phase phase

	campaignAfter clock.Millis // probing: the earliest time to campaign

	roundStarted clock.Millis    // campaigning: when this server asked for support
	supporters   []zxid.ServerID // campaigning: the other servers that have supported this round

	expected     zxid.ServerID // standingBy: the server that is expected to win
	standbyUntil clock.Millis  // standingBy: by when it must have won
}

// becomeProbing ends the current phase. This server will not campaign before the given time has passed.
func (c *Core) becomeProbing(wait clock.Millis) {
	c.candidacy = candidacy{phase: probing, campaignAfter: c.now + wait}
}

// becomeCandidate begins a new round, and asks the voters for their support.
func (c *Core) becomeCandidate() {
	c.candidacy = candidacy{phase: campaigning, roundStarted: c.now}
	c.round++
	for _, id := range c.local.Peers {
		if c.voter(id) {
			c.send(id, Message{Kind: Election, Round: c.round})
		}
	}
	c.maybeEndRound() // this server may be a quorum by itself
}

// becomeStandingBy gives another server time to win: three round trips, and a random wait so that the
// servers that stand by do not all give up at once.
func (c *Core) becomeStandingBy(expected zxid.ServerID) {
	if c.expected != expected {
		c.ready.Expected = expected
	}
	wait := 3*c.longestRoundTrip() + c.jitter(c.opt.Timing.Standby, c.opt.Timing.Standby*5/3)
	c.candidacy = candidacy{phase: standingBy, expected: expected, standbyUntil: c.now + wait}
}

// advance takes the next step that the current state allows, if any.
func (c *Core) advance() {
	if c.ready.Suggestion != nil {
		return // the caller has yet to act on it
	}
	if c.local.Role == Leading && !c.local.Established {
		c.maybeConcede()
		return
	}
	if c.local.Role != Looking {
		return
	}
	if id, epoch := c.establishedLeader(); id != 0 {
		c.follow(id, fmt.Sprintf("server %d leads epoch %d", id, epoch))
		return
	}
	switch c.phase {
	case probing:
		c.maybeCampaign()
	case campaigning:
		c.maybeEndRound()
	case standingBy:
		c.maybeEndStandby()
	}
}

// establishedLeader returns the peer that reports itself as an established leader, and its epoch; 0 if there is none.
// If several do, it returns the one with the highest epoch (rules ask-before-standing, leader-stays). What a heartbeat
// says about a third server does not count, because it may be outdated.
func (c *Core) establishedLeader() (zxid.ServerID, zxid.Epoch) {
	var best zxid.ServerID
	var epoch zxid.Epoch
	for _, id := range c.local.Peers {
		p := c.peers[id]
		if !p.inbound || p.suspended(c.now) {
			continue
		}
		heartbeat := &p.heartbeat
		if heartbeat.Role != Leading || !heartbeat.Established {
			continue
		}
		if c.handedOver != 0 && heartbeat.LeaderEpoch <= c.handedOver {
			continue // it sent this heartbeat before it named its successor
		}
		if c.mayBeOutdated(heartbeat.LeaderEpoch, p.heartbeatAt) {
			continue
		}
		if best == 0 || heartbeat.LeaderEpoch > epoch {
			best = id
			epoch = heartbeat.LeaderEpoch
		}
	}
	return best, epoch
}

// mayBeOutdated reports whether a peer's claim that the given epoch has a leader may predate the event that made this
// server leave that epoch. This server learns of a leader's end on leader_port, while claims arrive on server_port, so
// either can come first. A server that believed a stale claim would miss the election, or would suspend the former
// leader as unreachable (rule heartbeats-may-be-late). Claims are distrusted only briefly, because a server also leaves
// leaders that still work.
func (c *Core) mayBeOutdated(epoch zxid.Epoch, arrivedAt clock.Millis) bool {
	if c.leftEpoch == 0 || epoch != c.leftEpoch {
		return false
	}
	return arrivedAt < c.leftAt+c.settleTime()
}

// followerMayLag reports whether a follower that names a leader of the given epoch may just not have noticed that this
// leader is gone. Each follower notices a silent leader by its own timeout, so this doubt lasts longer than that of
// mayBeOutdated. It must end too: a server that cannot hear the leader on server_port learns of it only from followers.
func (c *Core) followerMayLag(epoch zxid.Epoch) bool {
	return c.mayBeOutdated(epoch, c.now-3*c.opt.Timing.LinkTimeout)
}

// follow suggests that this server follow id, unless it has a leader or a suggestion already.
func (c *Core) follow(id zxid.ServerID, reason string) {
	if c.local.Role != Looking || c.ready.Suggestion != nil {
		return
	}
	c.failures = 0
	c.ready.Suggestion = &Suggestion{Follow: id, Reason: reason}
}

// maybeCampaign makes a probing server a candidate, unless a server with a higher rank can win
// (rule highest-rank-first).
func (c *Core) maybeCampaign() {
	if !c.mayCampaign() {
		return
	}
	if id := c.higherCandidate(); id != 0 {
		c.becomeStandingBy(id)
		return
	}
	c.becomeCandidate()
}

// mayCampaign reports whether an election is needed, and this server could win it.
func (c *Core) mayCampaign() bool {
	if c.now < c.campaignAfter {
		return false
	}
	if !c.eligible() {
		return false // rule only-the-fit-stand
	}
	if !c.Connected() {
		return false // rule no-quorum-no-veto
	}
	if !c.quorum(c.leaderless) {
		return false // rule ask-before-standing
	}
	if c.local.Blank && !c.allEmpty() {
		return false // rule found-together
	}
	return true
}

// eligible reports whether this server's own state allows it to lead.
func (c *Core) eligible() bool {
	if !c.local.Eligible || !c.voter(c.opt.Self) {
		return false
	}
	if c.now < c.penaltyUntil {
		return false // rule failed-leader-waits
	}
	if c.local.Full && c.RoomElsewhere() {
		return false // rule foresee-a-full-disk
	}
	return true
}

// leaderless reports whether a server is known to have no live leader. Call it only while this server has none.
func (c *Core) leaderless(id zxid.ServerID) bool {
	if id == c.opt.Self {
		return true
	}
	return c.up(id) && !c.peers[id].heartbeat.Live
}

// allEmpty reports whether every other voter is connected and has an empty log. Only then may a server with an empty
// log stand for election (rule found-together).
func (c *Core) allEmpty() bool {
	missing, history := c.absentVoters()
	return len(missing) == 0 && !history
}

// absentVoters returns the voters that are not connected, and reports whether any connected voter has a history. A
// bootstrap needs all voters, and none of them may have a history.
func (c *Core) absentVoters() (missing []zxid.ServerID, history bool) {
	for _, set := range c.local.Electorates {
		for _, v := range set {
			if v.ID == c.opt.Self || slices.Contains(missing, v.ID) {
				continue
			}
			if !c.up(v.ID) {
				missing = append(missing, v.ID)
			} else if !c.peers[v.ID].heartbeat.Blank {
				history = true
			}
		}
	}
	return missing, history
}

// higherCandidate returns a voter that outranks this server and can win, judging by its heartbeat; 0 for none.
func (c *Core) higherCandidate() zxid.ServerID {
	for _, id := range c.local.Peers {
		p := c.peers[id]
		if !p.up() || !c.voter(id) || p.suspended(c.now) {
			continue
		}
		heartbeat := &p.heartbeat
		canWin := heartbeat.Role == Looking && heartbeat.Eligible && heartbeat.Connected
		if canWin && heartbeat.Rank().Above(c.rank()) {
			return id
		}
	}
	return 0
}

// stepElection replies to a candidate. Unlike in the plain bully algorithm, a server that vetoes does not begin its own
// round at once. It stands for election only when advance allows it.
func (c *Core) stepElection(m *Message) {
	if c.hasLiveLeader() {
		// The candidate's rank does not matter (rule leader-stays).
		c.send(m.From, Message{
			Kind:        LeaderIs,
			Round:       m.Round,
			Leader:      c.local.Leader,
			LeaderEpoch: c.local.LeaderEpoch,
			Established: c.local.Established,
		})
		return
	}
	if c.vetoes(m.Rank()) {
		c.send(m.From, Message{Kind: HigherID, Round: m.Round})
		if c.expected == m.From {
			// This server was standing by for the candidate, but now vetoes it, because its own rank has risen in the
			// meantime. It must stop standing by, or each server would wait for the other.
			c.becomeProbing(0)
		}
		return
	}
	c.send(m.From, Message{Kind: LowerID, Round: m.Round})
	if c.local.Role == Looking && c.phase != campaigning {
		c.becomeStandingBy(m.From)
	}
}

func (c *Core) hasLiveLeader() bool {
	return c.local.Role != Looking && c.local.Live && c.local.Leader != 0
}

// vetoes reports whether this server outranks a candidate, and could win in its place.
func (c *Core) vetoes(candidate Rank) bool {
	if c.local.Role != Looking || !c.eligible() {
		return false
	}
	if !c.Connected() {
		return false // it would block an election that it cannot win (rule no-quorum-no-veto)
	}
	return c.rank().Above(candidate)
}

// answersRound reports whether m answers the round in which this server stands now.
func (c *Core) answersRound(m *Message) bool {
	return c.phase == campaigning && m.Round == c.round
}

// stepHigherID handles a veto.
func (c *Core) stepHigherID(p *peer, m *Message) {
	if !c.answersRound(m) {
		return
	}
	if p.suspended(c.now) {
		return // rule unused-veto-lapses
	}
	c.becomeStandingBy(m.From)
}

// stepLowerID counts a supporter.
func (c *Core) stepLowerID(m *Message) {
	if c.answersRound(m) && !slices.Contains(c.supporters, m.From) {
		c.supporters = append(c.supporters, m.From)
	}
}

// stepLeaderIs follows the leader that a voter has named in its reply.
func (c *Core) stepLeaderIs(m *Message) {
	if !m.Established {
		return // that leader may still fail
	}
	if m.Leader == c.opt.Self {
		return // the sender has yet to notice that this server has stepped down
	}
	if m.From != m.Leader && c.followerMayLag(m.LeaderEpoch) {
		return // the sender has yet to notice that its leader is gone
	}
	c.follow(m.Leader, fmt.Sprintf("server %d follows server %d in epoch %d", m.From, m.Leader, m.LeaderEpoch))
}

// stepCoordinator follows the winner of an election.
func (c *Core) stepCoordinator(p *peer, m *Message) {
	if c.local.Role != Looking || p.suspended(c.now) {
		return
	}
	if c.phase == campaigning && c.rank().Above(m.Rank()) && c.Connected() {
		return // this server may still win its own round
	}
	p.unusedVetoes = 0
	c.follow(m.From, fmt.Sprintf("server %d won the election, last record %s", m.From, m.Last))
}

// stepWithdraw stops waiting for a winner, because a candidate has given up.
func (c *Core) stepWithdraw() {
	if c.phase == standingBy {
		c.becomeProbing(c.jitter(0, c.opt.Timing.Heartbeat))
	}
}

// maybeEndRound ends this candidate's round if a server with a higher rank can win, if this candidate has won, or if
// the round has timed out.
func (c *Core) maybeEndRound() {
	// A server that still had its leader when it replied could not veto. If its heartbeat now shows that it can win,
	// treat that as a veto (rule highest-rank-first).
	if id := c.higherCandidate(); id != 0 && !c.supports(id) {
		c.becomeStandingBy(id)
		return
	}
	if c.hasWon() {
		c.win()
		return
	}
	if c.now-c.roundStarted >= c.roundLength() {
		c.withdraw()
	}
}

// hasWon reports whether a quorum supports this candidate, and no veto is to be expected any more
// (rule quorum-of-supporters).
func (c *Core) hasWon() bool {
	if !c.quorum(c.supports) {
		return false
	}
	if c.allConnectedSupport() {
		return true
	}
	return c.now-c.roundStarted >= c.settleTime()
}

// settleTime returns how long it may take to hear from every voter that works.
func (c *Core) settleTime() clock.Millis { return c.opt.Timing.Settle + c.longestRoundTrip() }

// supports reports whether a server supports this candidate in the current round.
func (c *Core) supports(id zxid.ServerID) bool {
	return id == c.opt.Self || slices.Contains(c.supporters, id)
}

// allConnectedSupport reports whether every voter with a working link supports this candidate.
func (c *Core) allConnectedSupport() bool {
	for _, id := range c.local.Peers {
		if c.voter(id) && c.up(id) && !c.supports(id) {
			return false
		}
	}
	return true
}

// win suggests that this server lead, and announces that to the others.
func (c *Core) win() {
	n := len(c.supporters) + 1 // this server's own vote
	reason := fmt.Sprintf("elected with %s in round %d, last record %s", votes(n), c.round, c.local.Last)
	c.ready.Suggestion = &Suggestion{Lead: true, Supporters: n, Reason: reason}
	c.broadcast(Message{Kind: Coordinator, Round: c.round})
	c.becomeProbing(0)
}

func votes(n int) string {
	if n == 1 {
		return "1 vote"
	}
	return fmt.Sprintf("%d votes", n)
}

// withdraw gives up a round that found no quorum, and backs off before the next.
func (c *Core) withdraw() {
	timing := &c.opt.Timing
	c.failures++
	c.broadcast(Message{Kind: Withdraw, Round: c.round})
	wait := backoff(timing.Heartbeat, c.failures, timing.BackoffMax)
	c.becomeProbing(c.jitter(timing.Heartbeat/2, wait))
}

// maybeEndStandby returns to probing if the expected server has not won in time.
func (c *Core) maybeEndStandby() {
	if c.now < c.standbyUntil {
		return
	}
	c.countUnusedVeto(c.expected)
	c.becomeProbing(c.jitter(0, c.opt.Timing.Heartbeat))
}

// maybeConcede makes a winner that is not established yet follow another winner. It does so if the other winner was
// established first, or if the other has a higher rank and this one can no longer get a quorum. A winner that never
// conceded would wait for promises until its deadline, and its clients would wait with it.
func (c *Core) maybeConcede() {
	if id, epoch := c.establishedLeader(); id != 0 && c.supersededBy(epoch) {
		reason := fmt.Sprintf("server %d was established in epoch %d first", id, epoch)
		c.ready.Suggestion = &Suggestion{Follow: id, Reason: reason}
		return
	}
	if id := c.higherWinner(); id != 0 {
		reason := fmt.Sprintf("server %d has won too, and the followers are split", id)
		c.ready.Suggestion = &Suggestion{Follow: id, Reason: reason}
	}
}

// supersededBy reports whether this winner has lost to a leader that reports itself as established in the given epoch.
func (c *Core) supersededBy(epoch zxid.Epoch) bool {
	if epoch <= c.local.LeaderEpoch {
		return false
	}
	if epoch > c.local.Last.Epoch() {
		return true
	}
	// This server's log has reached that epoch, so the report may be a late heartbeat from the former leader, which
	// this server is replacing. Believe the report only if the servers that follow this one, or still may, are not a
	// quorum (rule heartbeats-may-be-late).
	return !c.quorum(c.followsOrMayFollow)
}

// higherWinner returns another winner with a higher rank, if too many servers follow others for this winner to get
// a quorum; otherwise 0. With an even number of voters, each of two winners may have half of them.
func (c *Core) higherWinner() zxid.ServerID {
	if c.local.LeaderEpoch != 0 {
		return 0 // a quorum has connected already, or this server would not have chosen an epoch
	}
	if c.quorum(c.followsOrMayFollow) {
		return 0
	}
	for _, id := range c.local.Peers {
		p := c.peers[id]
		if !p.up() || p.suspended(c.now) {
			continue
		}
		if p.triesToLead() && p.heartbeat.Rank().Above(c.rank()) {
			return id
		}
	}
	return 0
}

// followsOrMayFollow reports whether a server follows this one, or still may.
func (c *Core) followsOrMayFollow(id zxid.ServerID) bool {
	if id == c.opt.Self {
		return true
	}
	if !c.up(id) {
		return false
	}
	heartbeat := &c.peers[id].heartbeat
	return heartbeat.Role == Looking || heartbeat.Leader == c.opt.Self
}
