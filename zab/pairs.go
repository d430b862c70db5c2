package zab

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/deviation"
)

// A follower that is a quorum together with its leader counts the two acknowledgements itself, which saves its clients a
// round trip (rule a-pair-commits, decision 31).

// pairsFrom is the round trip from which that is worth one more message for each sync.
const pairsFrom clock.Millis = 2

// acknowledgeTo tells a follower what this leader has on disk, if those records are committed once the follower has them too.
func (c *Core) acknowledgeTo(l *link) {
	if c.durable <= max(l.leaderHas, c.committed) || l.stage != upToDate || c.roundTrips[l.peer] < pairsFrom {
		return
	}
	// While the members change, records need different quorums, and only the leader knows which.
	if c.phase != Broadcast || c.members.pending() || !c.quorumOfLinks(true, func(o *link) bool { return o == l }) {
		return
	}
	l.leaderHas = c.durable
	c.lead.acknowledged = c.durable
	c.meet(deviation.Pair)
	c.send(l.id, Message{Kind: Acknowledge, Epoch: c.epoch, Zxid: c.durable})
}

// commitInPair commits what this follower and its leader have on disk. A leader that copies this server's history
// acknowledges too, but only records of earlier epochs (rule commit-own-epoch).
func (c *Core) commitInPair() {
	if l := c.follow.link; l != nil {
		if z := min(l.leaderHas, c.durable); z.Epoch() == c.epoch {
			c.learnCommit(l, z)
		}
	}
}
