package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file finds servers that answer, but do not keep up (decision 18).

// diskWatch times this server's disk while it works, because a sync that never returns reports nothing.
type diskWatch struct {
	since clock.Millis // when the disk last completed an operation, or got work after it had none
	usual clock.Millis // the longest of its recent waits
}

// diskMoved notes that the disk has completed an operation.
func (c *Core) diskMoved() {
	d := &c.disk
	if wait := c.now - d.since; wait > 0 {
		d.usual = max(min(wait, c.opt.Timing.SyncLimit), d.usual-d.usual/8)
	}
	d.since = c.now
}

// DiskWait returns how long this server's disk has had work without completing any.
func (c *Core) DiskWait() clock.Millis {
	if len(c.persist.ops) == 0 {
		return 0
	}
	return c.now - c.disk.since
}

func (c *Core) diskPatience() clock.Millis {
	return grown(c.opt.Timing.Disk, 2*c.disk.usual, c.opt.Timing.SyncLimit)
}

// Stuck reports whether this server's disk has made no progress for much longer than it usually needs.
func (c *Core) Stuck() bool { return c.DiskWait() > c.diskPatience() }

// HeldUpByDisk reports whether this server leads and should leave that to one whose disk works
// (rule stuck-leader-steps-aside). While the followers commit without it, a change of leader would disturb more than the disk
// does, so it waits until others need the disk, or until the disk is unlikely to return.
func (c *Core) HeldUpByDisk() bool {
	if c.role != Leading || !c.Stuck() {
		return false
	}
	return c.phase != Broadcast || c.Congested() && c.committed > c.durable ||
		slices.ContainsFunc(c.lead.links, func(l *link) bool { return l.reading }) ||
		c.DiskWait() > c.diskPatience()+c.opt.Timing.SyncLimit
}

// lag measures how long records take to arrive somewhere. It times one record at a time.
type lag struct {
	awaited zxid.Zxid // 0 if nothing is missing
	since   clock.Millis
	last    clock.Millis // what the previous one took
}

// note records that the records up to wanted should have arrived, and those up to has did.
func (g *lag) note(now clock.Millis, has, wanted zxid.Zxid) {
	switch {
	case has >= wanted:
		*g = lag{}
	case g.awaited == 0:
		*g = lag{awaited: wanted, since: now}
	case has >= g.awaited:
		*g = lag{awaited: wanted, since: now, last: now - g.since}
	}
}

func (g *lag) at(now clock.Millis) clock.Millis {
	if g.awaited == 0 {
		return 0
	}
	return max(g.last, now-g.since)
}

// timeFollowers measures how long the followers take to acknowledge.
func (c *Core) timeFollowers() {
	c.lead.commitLag.note(c.now, c.committed, min(c.last, c.committed+1))
	c.lead.commitLag.last = 0
	for _, l := range c.lead.links {
		if l.stage >= copying {
			l.lag.note(c.now, l.matched, c.cursorEnd(l))
		}
	}
}

// synced reports whether l's server is up to date, answers, and gets new records on its disk in time
// (rule synced-means-durable).
func (c *Core) synced(l *link) bool {
	return l.caughtUp() && c.answers(l) && l.lag.at(c.now) <= c.patience(2*c.opt.Timing.Disk, l.peer)
}

// caughtUp reports whether l's server has what it missed. On a narrow link, the last records may take long.
func (l *link) caughtUp() bool { return l.stage == upToDate && l.matched >= l.serveFrom }

// checkLag stops serving clients while this follower is far behind its leader (rule laggards-send-clients-away). With a stuck
// disk it will not catch up, so it does not wait long.
func (c *Core) checkLag() {
	f := &c.follow
	if !f.upToDate {
		f.lag, f.lagging = lag{}, false
		return
	}
	f.lag.note(c.now, c.applied(), f.leaderCommit)
	behind, little := f.lag.at(c.now), c.patience(c.opt.Timing.Peer, c.leader)
	switch {
	case behind > max(little, 2*c.opt.Timing.Disk, c.opt.Timing.SyncLimit), behind > little && c.Stuck():
		f.lagging, f.serving = true, false
	case f.lagging && behind <= little && !c.Stuck():
		f.lagging = false
		c.checkServing()
	}
}

// Lag returns how long this follower takes to apply what its leader has committed; 0 on other servers.
func (c *Core) Lag() clock.Millis {
	if c.role != Following {
		return 0
	}
	return c.follow.lag.at(c.now)
}

// Lagging reports whether this follower is too far behind its leader to serve clients.
func (c *Core) Lagging() bool { return c.follow.lagging }

// Synced reports whether this server leads and id keeps up with it.
func (c *Core) Synced(id zxid.ServerID) bool {
	l := c.lead.peer(id)
	return l != nil && c.synced(l)
}

// Prompt reports whether id is synced, and its disk not much slower than this leader's.
func (c *Core) Prompt(id zxid.ServerID) bool {
	return c.Synced(id) && c.lead.peer(id).lag.at(c.now) <= c.patience(c.opt.Timing.Peer, id)+2*c.disk.usual
}

// WritesWait reports whether this server leads, and has waited too long for a quorum to get the next record on its disks.
func (c *Core) WritesWait() bool {
	return c.lead.serving && c.lead.commitLag.at(c.now) > c.diskPatience()+c.opt.Timing.Disk+roundTripsExtra*c.farthest()
}
