package election

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Fit reports whether a server's heartbeats say that it could lead: it may stand, is not stopping, and its disk works and has room.
func (c *Core) Fit(id zxid.ServerID) bool {
	if id == c.opt.Self {
		return !c.local.Full
	}
	return c.up(id) && c.peers[id].last.Eligible
}

// Hears reports whether another server's heartbeats say that it hears whom.
func (c *Core) Hears(id, whom zxid.ServerID) bool {
	p := c.peers[id]
	return p != nil && p.inbound && slices.Contains(p.last.Heard, whom)
}
