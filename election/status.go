package election

import (
	"cmp"
	"math"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file tells the caller what the heartbeats say. Nothing in it changes the Core.

// Connected reports whether this server and those with a working link to it are a quorum
// (rule no-quorum-no-veto).
func (c *Core) Connected() bool { return c.quorum(c.up) }

// Electing reports whether an election can succeed: this server hears a quorum, and none of the servers that it
// hears has an established leader other than this server.
func (c *Core) Electing() bool {
	if !c.Connected() {
		return false
	}
	for _, id := range c.local.Peers {
		p := c.peers[id]
		if p.up() && p.heartbeat.Established && p.heartbeat.Leader != c.opt.Self {
			return false
		}
	}
	return true
}

// Missing returns the voters that must still connect before a new cluster can be bootstrapped. The result is empty if
// this server or a connected voter has a history, or if this server is not looking for a leader.
func (c *Core) Missing() []zxid.ServerID {
	if !c.local.Blank || c.local.Role != Looking {
		return nil
	}
	missing, history := c.absentVoters()
	if history {
		return nil
	}
	return missing
}

// Unheard returns the voters without a working link to this server. It is empty unless this server looks for a
// leader and hears no quorum.
func (c *Core) Unheard() (silent []zxid.ServerID) {
	if c.local.Role != Looking || c.Connected() {
		return nil
	}
	for _, id := range c.local.Peers {
		if c.voter(id) && !c.up(id) {
			silent = append(silent, id)
		}
	}
	return silent
}

// RoomElsewhere reports whether enough other servers have free disk space: the other servers that can lead and can
// still write their logs are a quorum. If they are not, every commit needs a server with a full disk anyway, so such a
// server may as well lead (rule foresee-a-full-disk).
func (c *Core) RoomElsewhere() bool {
	return c.quorum(func(id zxid.ServerID) bool {
		p := c.peers[id]
		return p != nil && p.up() && p.heartbeat.Eligible
	})
}

// Fit reports whether a server's heartbeats say that it could lead: it may campaign, it is not stopping, and its disk
// works and has free space. For this server's own ID, Fit checks only that it is not stopping and that its disk is
// usable.
func (c *Core) Fit(id zxid.ServerID) bool {
	if id == c.opt.Self {
		return !c.local.Full
	}
	return c.up(id) && c.peers[id].heartbeat.Eligible
}

// Closed reports whether a server's latest heartbeat says that its settings forbid it to serve clients.
func (c *Core) Closed(id zxid.ServerID) bool {
	if id == c.opt.Self {
		return c.local.Closed
	}
	p := c.peers[id]
	return p != nil && p.heartbeat.Closed
}

// Hears reports whether server id receives the heartbeats of the server 'whom', according to the latest heartbeat from
// server id.
func (c *Core) Hears(id, whom zxid.ServerID) bool {
	p := c.peers[id]
	return p != nil && p.inbound && slices.Contains(p.heartbeat.Heard, whom)
}

// QuorumTreeRoom returns the largest Message.TreeRoom that a quorum has, given this server's own; 0 for no limit. A server
// that is down counts with its last heartbeat, so that its absence does not let one small disk limit the cluster.
func (c *Core) QuorumTreeRoom(own int64) int64 {
	const unlimited = math.MaxInt64
	limitOf := func(id zxid.ServerID) int64 {
		if id == c.opt.Self {
			return cmp.Or(own, unlimited)
		}
		if p := c.peers[id]; p != nil {
			return cmp.Or(p.heartbeat.TreeRoom, unlimited)
		}
		return unlimited
	}
	var largest int64
	for _, set := range c.local.Electorates {
		for _, v := range set {
			limit := limitOf(v.ID)
			if limit > largest && c.quorum(func(id zxid.ServerID) bool { return limitOf(id) >= limit }) {
				largest = limit
			}
		}
	}
	if largest == unlimited {
		return 0
	}
	return largest
}
