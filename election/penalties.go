package election

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file keeps a server with a high rank that cannot lead from blocking every election.

const (
	// doublingsMax bounds how often a wait doubles, so that it cannot overflow.
	doublingsMax = 10
	// unusedVetoesMax is the number of unused vetoes at which a peer is suspended. A veto is unused if the peer then
	// fails to win itself. A single one may be bad luck.
	unusedVetoesMax = 2
	// idlePenalties is how long a penalty lasts while no server tries to lead, in units of Timing.PenaltyMin.
	idlePenalties = 3
)

// backoff doubles a wait n times, and caps the result at the given limit.
func backoff(wait clock.Millis, n int, limit clock.Millis) clock.Millis {
	return min(wait<<min(n, doublingsMax), limit)
}

// penalty returns the length of a server's nth penalty or suspension in a row, counting from 1.
func (c *Core) penalty(n int) clock.Millis {
	wait := backoff(c.opt.Timing.PenaltyMin, n-1, c.opt.Timing.PenaltyMax)
	return c.jitter(wait/2, wait+wait/2)
}

// LeaderFailed reports that this server did not get established as leader, or lost its quorum. It will not campaign
// for a while (rule failed-leader-waits).
func (c *Core) LeaderFailed() {
	c.penalties++
	c.penaltyUntil = c.now + c.penalty(c.penalties)
	c.lastAttemptAt = c.now
	c.broadcast(Message{Kind: Withdraw, Round: c.round})
}

// LeaderEstablished reports that this server is established as leader. Its earlier failures no longer count.
func (c *Core) LeaderEstablished() {
	c.penalties = 0
	c.penaltyUntil = 0
	c.failures = 0
	c.forgetFollowFailures()
}

// adjustPenalty fits this server's penalty to its purpose, which is to give other servers a turn
// (rule failed-leader-waits).
//
// While another server tries to lead, the penalty lasts beyond that attempt and the election that follows it. Otherwise
// two servers that cannot lead would take turns, and a third would never win. If no server uses its turn, the penalty
// ends early. Otherwise all servers could still be waiting long after a repair.
func (c *Core) adjustPenalty(now clock.Millis) {
	if c.now >= c.penaltyUntil {
		return
	}
	unit, election := c.opt.Timing.PenaltyMin, 3*c.longestRoundTrip()
	if c.peerTriesToLead() {
		c.lastAttemptAt = now
		c.penaltyUntil = max(c.penaltyUntil, now+unit/2+election)
	} else if now-c.lastAttemptAt >= idlePenalties*unit+election {
		c.penaltyUntil = 0
	}
}

// peerTriesToLead reports whether another server has won, and is not established yet.
func (c *Core) peerTriesToLead() bool {
	for _, id := range c.local.Peers {
		if p := c.peers[id]; p.inbound && p.triesToLead() {
			return true
		}
	}
	return false
}

// countUnusedVeto notes that this server stood by for id, which then did not win. If that happens again, it
// suspends id (rule unused-veto-lapses).
func (c *Core) countUnusedVeto(id zxid.ServerID) {
	p := c.peers[id]
	if p == nil {
		return
	}
	p.unusedVetoes++
	if p.unusedVetoes < unusedVetoesMax {
		return
	}
	p.unusedVetoes = 0
	p.suspensions++
	p.suspendedUntil = c.now + c.penalty(p.suspensions)
}

// FollowFailed reports that the suggested leader did not answer on its leader_port. The election
// does not suggest it again for a while, longer after each failure.
func (c *Core) FollowFailed(id zxid.ServerID) {
	p := c.peers[id]
	if p == nil {
		return
	}
	p.followFailures++
	wait := backoff(c.opt.Timing.Heartbeat, min(p.followFailures, 6), c.opt.Timing.PenaltyMin)
	p.suspendedUntil = max(p.suspendedUntil, c.now+c.jitter(wait/2, wait))
}

// Followed reports that this server follows id successfully. The earlier failures of id no longer count. This
// server's own penalty has served its purpose and ends soon, so that it does not delay the next election
// (rule failed-leader-waits).
func (c *Core) Followed(id zxid.ServerID) {
	c.penaltyUntil = min(c.penaltyUntil, c.now+c.opt.Timing.PenaltyMin)
	c.forgetFollowFailures()
	if p := c.peers[id]; p != nil {
		p.suspensions = 0
		p.unusedVetoes = 0
	}
}

// forgetFollowFailures resets the counts of failures at the end of an election. The next election may be days later, and a
// single failure then must not cause the long back-off of a series of failures.
func (c *Core) forgetFollowFailures() {
	for _, p := range c.peers {
		p.followFailures = 0
	}
}
