package election

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Step handles one message from a peer. It drops messages from servers that are not in the node table.
func (c *Core) Step(m *Message) {
	p := c.peers[m.From]
	if p == nil {
		return
	}
	firstContact := !p.inbound
	c.heardFrom(m)
	switch m.Kind {
	case Heartbeat:
		if firstContact {
			c.beat()
		}
	case Election:
		c.stepElection(m)
	case HigherID:
		c.stepHigherID(m)
	case LowerID:
		c.stepLowerID(m)
	case LeaderIs:
		if c.local.Role == Looking && m.Established && m.Leader != c.opt.Self {
			c.follow(m.Leader, fmt.Sprintf("server %d follows server %d in epoch %d", m.From, m.Leader, m.LeaderEpoch))
		}
	case Coordinator:
		c.stepCoordinator(p, m)
	case Withdraw:
		if c.phase == standingBy {
			c.becomeProbing(c.jitter(0, c.opt.Timing.Heartbeat))
		}
	}
	c.consider()
}

func (c *Core) stepElection(m *Message) {
	if c.local.Role != Looking && c.local.Live && c.local.Leader != 0 {
		// Rule leader-stays: a server with a leader names it, whatever the candidate's rank.
		c.send(m.From, Message{Kind: LeaderIs, Round: m.Round, Leader: c.local.Leader,
			LeaderEpoch: c.local.LeaderEpoch, Established: c.local.Established})
		return
	}
	if c.local.Role == Looking && c.eligible() && c.connected() && c.rank().Above(m.Rank()) {
		c.send(m.From, Message{Kind: HigherID, Round: m.Round})
		return
	}
	c.send(m.From, Message{Kind: LowerID, Round: m.Round})
	if c.local.Role == Looking && c.phase != standing {
		c.becomeStandingBy(m.From)
	}
}

func (c *Core) stepHigherID(m *Message) {
	p := c.peers[m.From]
	if c.phase != standing || m.Round != c.round || c.now < p.suspendedUntil {
		return
	}
	c.becomeStandingBy(m.From)
}

func (c *Core) stepLowerID(m *Message) {
	if c.phase != standing || m.Round != c.round || slices.Contains(c.supporters, m.From) {
		return
	}
	c.supporters = append(c.supporters, m.From)
}

func (c *Core) stepCoordinator(p *peer, m *Message) {
	if c.local.Role != Looking || c.now < p.suspendedUntil {
		return
	}
	if c.phase == standing && c.rank().Above(m.Rank()) && c.connected() {
		return // this server may still win its own round
	}
	p.strikes = 0
	c.follow(m.From, fmt.Sprintf("server %d won the election, last record %s", m.From, m.Last))
}

func (c *Core) follow(id zxid.ServerID, reason string) {
	if c.local.Role != Looking || c.ready.Suggestion != nil {
		return
	}
	c.failures = 0
	c.ready.Suggestion = &Suggestion{Follow: id, Reason: reason}
}

// consider takes the next step that the current state allows, if any.
func (c *Core) consider() {
	if c.ready.Suggestion != nil {
		return
	}
	if c.local.Role == Leading && !c.local.Established {
		c.considerGivingUp()
		return
	}
	if c.local.Role != Looking {
		return
	}
	if id, epoch := c.knownLeader(); id != 0 {
		c.follow(id, fmt.Sprintf("server %d leads epoch %d", id, epoch))
		return
	}
	switch c.phase {
	case probing:
		if c.mayStand() {
			c.becomeStanding()
		}
	case standing:
		c.considerWin()
	case standingBy:
		if c.now >= c.standbyUntil {
			c.strike(c.vetoedBy)
			c.becomeProbing(c.jitter(0, c.opt.Timing.Heartbeat))
		}
	}
}

// considerGivingUp lets the second of two winners give up: another server is already established in
// a higher epoch, and waiting for promises would only delay this server's clients. The heartbeats of the leader that it has just
// replaced may arrive late, so those count only if the others follow them (rule heartbeats-may-be-late).
func (c *Core) considerGivingUp() {
	if id, epoch := c.knownLeader(); id != 0 && epoch > c.local.LeaderEpoch && (epoch > c.local.Last.Epoch() || !c.quorum(c.available)) {
		c.ready.Suggestion = &Suggestion{Follow: id,
			Reason: fmt.Sprintf("server %d was established in epoch %d first", id, epoch)}
	} else if rival := c.rival(); rival != 0 {
		c.ready.Suggestion = &Suggestion{Follow: rival,
			Reason: fmt.Sprintf("server %d has won too, and the followers are split", rival)}
	}
}

// available reports whether a server follows this one, or still may.
func (c *Core) available(id zxid.ServerID) bool {
	p := c.peers[id]
	return id == c.opt.Self || c.up(id) && (p.last.Role == Looking || p.last.Leader == c.opt.Self)
}

// rival returns another winner with a higher rank, if too many servers follow others for this winner to get a quorum. With an
// even number of voters, each may have half of them, and both would wait until their time runs out.
func (c *Core) rival() zxid.ServerID {
	if c.local.LeaderEpoch != 0 || c.quorum(c.available) {
		return 0
	}
	for _, id := range c.local.Peers {
		if p := c.peers[id]; p.up() && p.last.Role == Leading && !p.last.Established && c.now >= p.suspendedUntil &&
			p.last.Rank().Above(c.rank()) {
			return id
		}
	}
	return 0
}

// knownLeader returns a server that itself reports to be an established leader (rules ask-before-standing,
// leader-stays). Reports about a third server do not count, because they may be outdated.
func (c *Core) knownLeader() (zxid.ServerID, zxid.Epoch) {
	var best zxid.ServerID
	var epoch zxid.Epoch
	for _, id := range c.local.Peers {
		p := c.peers[id]
		outdated := c.handedOver != 0 && p.last.LeaderEpoch <= c.handedOver
		if p.inbound && p.last.Role == Leading && p.last.Established && c.now >= p.suspendedUntil && !outdated &&
			(best == 0 || p.last.LeaderEpoch > epoch) {
			best, epoch = id, p.last.LeaderEpoch
		}
	}
	return best, epoch
}

// mayStand reports whether this server is eligible (rule only-the-fit-stand), hears a quorum
// (rule no-quorum-no-veto) that has no leader (rule ask-before-standing), and knows no server with
// a higher rank that can win (rule highest-rank-first).
func (c *Core) mayStand() bool {
	if c.now < c.standAfter || !c.eligible() || !c.connected() || !c.leaderless() {
		return false
	}
	if c.local.Blank && !c.allBlank() {
		return false
	}
	for _, id := range c.local.Peers {
		p := c.peers[id]
		if !p.up() || !c.voter(id) || c.now < p.suspendedUntil {
			continue
		}
		if h := &p.last; h.Role == Looking && h.Eligible && h.Connected && h.Rank().Above(c.rank()) {
			c.becomeStandingBy(id)
			return false
		}
	}
	return true
}

// leaderless reports whether a quorum has no live leader (rule ask-before-standing).
func (c *Core) leaderless() bool {
	return c.quorum(func(id zxid.ServerID) bool {
		if id == c.opt.Self {
			return true
		}
		p := c.peers[id]
		return p != nil && p.up() && !p.last.Live
	})
}

// allBlank reports whether every voter of the node table has an empty log. Only then may a server
// with an empty log stand (rule found-together).
func (c *Core) allBlank() bool {
	missing, history := c.founders()
	return len(missing) == 0 && !history
}

// Missing returns the voters that must still connect before a new cluster can be founded. It is
// empty if any server has a history.
func (c *Core) Missing() []zxid.ServerID {
	if !c.local.Blank || c.local.Role != Looking {
		return nil
	}
	missing, history := c.founders()
	if history {
		return nil
	}
	return missing
}

// Unheard returns the voters without a working link to this server, if it looks for a leader and too few have one.
func (c *Core) Unheard() (silent []zxid.ServerID) {
	if c.local.Role != Looking || c.connected() {
		return nil
	}
	for _, id := range c.local.Peers {
		if c.voter(id) && !c.up(id) {
			silent = append(silent, id)
		}
	}
	return silent
}

// founders returns the voters that are not connected, and reports whether another one has a history.
func (c *Core) founders() (missing []zxid.ServerID, history bool) {
	for _, set := range c.local.Electorates {
		for _, v := range set {
			switch p := c.peers[v.ID]; {
			case v.ID == c.opt.Self || slices.Contains(missing, v.ID):
			case p == nil || !p.up():
				missing = append(missing, v.ID)
			default:
				history = history || !p.last.Blank
			}
		}
	}
	return missing, history
}

func (c *Core) considerWin() {
	supported := func(id zxid.ServerID) bool { return id == c.opt.Self || slices.Contains(c.supporters, id) }
	if c.quorum(supported) && (c.allUpAnswered() || c.now-c.roundStarted >= c.opt.Timing.Settle+c.farthest()) {
		c.ready.Suggestion = &Suggestion{Lead: true, Supporters: len(c.supporters) + 1,
			Reason: fmt.Sprintf("elected with %s in round %d, last record %s", votes(len(c.supporters)+1), c.round,
				c.local.Last)}
		c.broadcast(Message{Kind: Coordinator, Round: c.round})
		c.becomeProbing(0)
		return
	}
	if c.now-c.roundStarted >= c.roundLength() {
		c.failures++
		c.broadcast(Message{Kind: Withdraw, Round: c.round})
		wait := min(c.opt.Timing.Heartbeat<<min(c.failures, 10), c.opt.Timing.BackoffMax)
		c.becomeProbing(c.jitter(c.opt.Timing.Heartbeat/2, wait))
	}
}

func votes(n int) string {
	if n == 1 {
		return "1 vote"
	}
	return fmt.Sprintf("%d votes", n)
}

func (c *Core) allUpAnswered() bool {
	for _, id := range c.local.Peers {
		if c.voter(id) && c.peers[id].up() && !slices.Contains(c.supporters, id) {
			return false
		}
	}
	return true
}

func (c *Core) strike(id zxid.ServerID) {
	p := c.peers[id]
	if p == nil {
		return
	}
	p.strikes++
	if p.strikes < 2 {
		return
	}
	p.strikes = 0
	p.suspensions++
	wait := min(c.opt.Timing.PenaltyMin<<min(p.suspensions-1, 10), c.opt.Timing.PenaltyMax)
	p.suspendedUntil = c.now + c.jitter(wait/2, wait+wait/2)
}

func (c *Core) becomeProbing(wait clock.Millis) {
	c.candidacy = candidacy{phase: probing, standAfter: c.now + wait}
}

func (c *Core) becomeStanding() {
	c.candidacy = candidacy{phase: standing, roundStarted: c.now}
	c.round++
	for _, id := range c.local.Peers {
		if c.voter(id) {
			c.send(id, Message{Kind: Election, Round: c.round})
		}
	}
	c.considerWin()
}

func (c *Core) becomeStandingBy(expected zxid.ServerID) {
	if c.vetoedBy != expected {
		c.ready.Expected = expected
	}
	wait := 3*c.farthest() + c.jitter(c.opt.Timing.Standby, c.opt.Timing.Standby*5/3)
	c.candidacy = candidacy{phase: standingBy, vetoedBy: expected, standbyUntil: c.now + wait}
}

// FollowFailed reports that the suggested leader did not answer on its leader_port. The election
// does not suggest it again for a while, longer after each failure.
func (c *Core) FollowFailed(id zxid.ServerID) {
	p := c.peers[id]
	if p == nil {
		return
	}
	p.followFailures++
	wait := min(c.opt.Timing.Heartbeat<<min(p.followFailures, 6), c.opt.Timing.PenaltyMin)
	p.suspendedUntil = max(p.suspendedUntil, c.now+c.jitter(wait/2, wait))
}

// Followed reports that this server follows id successfully. Its own penalty has then done its work, and soon ends: if that leader
// is lost, the cluster must not wait for failures of the past (rule failed-leader-waits).
func (c *Core) Followed(id zxid.ServerID) {
	c.penaltyUntil = min(c.penaltyUntil, c.now+c.opt.Timing.PenaltyMin)
	if p := c.peers[id]; p != nil {
		p.followFailures, p.suspensions, p.strikes = 0, 0, 0
	}
}

// CallElection makes a server without a leader stand as soon as the rules allow it. It cancels any back-off.
func (c *Core) CallElection() {
	c.standAfter, c.failures = 0, 0
	if c.phase == standingBy {
		c.becomeProbing(0)
	}
	c.consider()
}
