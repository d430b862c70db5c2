package zab

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// If one follower and the leader form a quorum, as in a cluster of three, they are called a pair. The leader then
// acknowledges records to that follower, which commits them itself. That saves the follower's clients a round trip
// (rule a-pair-commits).

// pairRoundTripMin is the shortest round trip for which that saving is worth an extra message after each of the
// leader's syncs.
const pairRoundTripMin clock.Millis = 2

// acknowledgeTo tells a follower what this leader has on disk, if those records are committed once the follower has
// them too.
func (c *Core) acknowledgeTo(l *link) {
	if c.durable <= max(l.leaderAcked, c.committed) {
		return // the follower would learn nothing
	}
	if c.phase != Broadcast || l.stage != upToDate {
		return
	}
	if c.roundTrips[l.peer] < pairRoundTripMin {
		return
	}
	if c.members.pending() {
		return // while the members change, records need different quorums, and only the leader knows which
	}
	if !c.quorumOfLinks(func(other *link) bool { return other == l }) {
		return
	}
	l.leaderAcked = c.durable
	c.lead.acknowledged = c.durable
	c.noteDeviation(deviation.Pair)
	c.send(l.id, Message{Kind: Acknowledge, Epoch: c.epoch, Zxid: c.durable})
}

// onLeaderAcknowledge notes that the leader's disk has the records up to z. The leader sends such an acknowledgment to
// a follower with which it forms a pair. It also sends one to a donor, which is a follower whose more recent log the
// leader copies before it is established (adoption.go).
func (c *Core) onLeaderAcknowledge(l *link, z zxid.Zxid) {
	l.freeWindow(z)
	l.leaderAcked = z
	c.commitInPair()
}

// commitInPair commits what this follower and its leader have on disk.
func (c *Core) commitInPair() {
	l := c.follow.link
	if l == nil {
		return
	}
	z := min(l.leaderAcked, c.durable)
	// The records that a leader acknowledges to a donor belong to earlier epochs, so they commit nothing
	// (rule commit-own-epoch).
	if z.Epoch() == c.epoch {
		c.learnCommit(l, z)
	}
}
