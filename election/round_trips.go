package election

import (
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Knows reports whether id is one of the peers. The election ignores the messages of other servers.
func (c *Core) Knows(id zxid.ServerID) bool { return c.peers[id] != nil }

// forgetFormerPeers drops the servers that are no longer in Local.Peers, but only once they are silent. A removed
// member is missing from Local.Peers for a moment, until the caller lists it again as a server without a vote, and its
// link must stay up in that time.
func (c *Core) forgetFormerPeers() {
	if len(c.peers) <= len(c.local.Peers) {
		return
	}
	maps.DeleteFunc(c.peers, func(id zxid.ServerID, p *peer) bool {
		silent := c.now-p.lastMessageAt > c.opt.Timing.LinkTimeout
		return silent && !slices.Contains(c.local.Peers, id)
	})
}

// SetRoundTrip reports the measured round trip to a server. Every wait for that server's replies grows with the round
// trip (rule timeouts-follow-round-trips).
func (c *Core) SetRoundTrip(id zxid.ServerID, roundTrip clock.Millis) {
	if p := c.peers[id]; p != nil {
		p.roundTrip = roundTrip
	}
}

// RoundTrip returns the round trip to a server that this one hears, and 0 for others.
func (c *Core) RoundTrip(id zxid.ServerID) clock.Millis {
	if p := c.peers[id]; p != nil && p.inbound {
		return p.roundTrip
	}
	return 0
}

// longestRoundTrip returns the longest round trip to a voter that this server hears.
func (c *Core) longestRoundTrip() (longest clock.Millis) {
	for _, id := range c.local.Peers {
		if c.voter(id) {
			longest = max(longest, c.RoundTrip(id))
		}
	}
	return longest
}

// roundLength returns how long a candidate waits for a quorum of replies. The wait doubles after each failed round,
// because the round trips to servers of earlier releases are not known (rule retries-wait-longer).
func (c *Core) roundLength() clock.Millis {
	timing := &c.opt.Timing
	first := 2*timing.Settle + timing.Heartbeat + 2*c.longestRoundTrip()
	return max(first, min(first<<min(c.failures, 10), timing.BackoffMax))
}
