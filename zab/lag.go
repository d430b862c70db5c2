package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file finds servers that still reply, but do not keep up
// (design note "A leader with a stuck disk hands over late").

// diskWatch times this server's disk while operations are under way. Timing only completed operations would miss a
// sync that never returns.
type diskWatch struct {
	since clock.Millis // when the disk last completed an operation, or got work after it had none

	// usualWait is the longest time that the disk has recently needed for an operation. A slower operation raises it at
	// once, up to SyncLimit, and each faster one lowers it by at most an eighth. So a disk that is always slow does not
	// count as stuck.
	usualWait clock.Millis
}

// noteDiskProgress notes that the disk has completed an operation.
func (c *Core) noteDiskProgress() {
	disk := &c.disk
	if wait := c.now - disk.since; wait > 0 {
		disk.usualWait = max(min(wait, c.opt.Timing.SyncLimit), disk.usualWait-disk.usualWait/8)
	}
	disk.since = c.now
}

// DiskWait returns how long this server's disk has had work without completing any.
func (c *Core) DiskWait() clock.Millis {
	if len(c.persist.ops) == 0 {
		return 0
	}
	return c.now - c.disk.since
}

// diskTimeout returns how long the disk may complete nothing before it counts as stuck.
func (c *Core) diskTimeout() clock.Millis {
	return withAllowance(c.opt.Timing.Disk, 2*c.disk.usualWait, c.opt.Timing.SyncLimit)
}

// Stuck reports whether this server's disk has made no progress for much longer than it usually needs.
func (c *Core) Stuck() bool { return c.DiskWait() > c.diskTimeout() }

// HeldUpByDisk reports whether this server leads with a stuck disk, and should transfer leadership
// (rule stuck-leader-steps-aside). A stuck disk alone is not enough: while the followers can commit without it, a
// change of leader would disturb clients more than the disk does.
func (c *Core) HeldUpByDisk() bool {
	if c.role != Leading || !c.Stuck() {
		return false
	}
	if c.phase != Broadcast {
		return true // a new epoch needs the leader's disk
	}
	if c.Congested() && c.committed > c.durable {
		return true // writes wait, although the followers' disks work
	}
	if slices.ContainsFunc(c.lead.links, func(l *link) bool { return l.reading }) {
		return true // a follower waits for records from this disk
	}
	return c.DiskWait() > c.diskTimeout()+c.opt.Timing.SyncLimit // the disk is unlikely to recover
}

// lag measures how long records take to reach a stage, such as being acknowledged, committed or applied. It times one
// record at a time.
type lag struct {
	awaited zxid.Zxid    // the record being timed; 0 if nothing is missing
	since   clock.Millis // when it became due
	last    clock.Millis // how long the previously timed record took
}

// note updates the measurement. The argument 'due' is the last record that should have reached the stage, and 'arrived'
// is the last one that has reached it.
func (g *lag) note(now clock.Millis, arrived, due zxid.Zxid) {
	switch {
	case arrived >= due:
		*g = lag{}
	case g.awaited == 0:
		*g = lag{awaited: due, since: now}
	case arrived >= g.awaited:
		*g = lag{awaited: due, since: now, last: now - g.since}
	}
}

// at returns the lag: how long the timed record has been due, or how long the previous one took if that is more.
func (g *lag) at(now clock.Millis) clock.Millis {
	if g.awaited == 0 {
		return 0
	}
	return max(g.last, now-g.since)
}

// timeFollowers measures how long the followers take to acknowledge.
func (c *Core) timeFollowers() {
	c.lead.commitLag.note(c.now, c.committed, min(c.last, c.committed+1))
	c.lead.commitLag.last = 0 // only the current wait matters
	for _, l := range c.lead.links {
		if l.hasCursor() {
			l.lag.note(c.now, l.matched, c.cursorEnd(l))
		}
	}
}

// synced reports whether l's server is up to date, answers, and gets new records on its disk in time
// (rule synced-means-durable).
func (c *Core) synced(l *link) bool {
	return l.caughtUp() && c.responsive(l) && l.lag.at(c.now) <= c.timeoutFor(2*c.opt.Timing.Disk, l.peer)
}

// checkLag stops serving clients while this follower is far behind its leader (rule laggards-send-clients-away). It
// serves again only when the lag is small, so that clients are not sent away again and again.
func (c *Core) checkLag() {
	follow := &c.follow
	if !follow.upToDate {
		follow.lag = lag{}
		follow.lagging = false
		return
	}
	follow.lag.note(c.now, c.applied(), follow.leaderCommit)
	currentLag := follow.lag.at(c.now)
	catchUpLimit := c.timeoutFor(c.opt.Timing.Peer, c.leader)
	limit := max(catchUpLimit, 2*c.opt.Timing.Disk, c.opt.Timing.SyncLimit)
	if c.Stuck() {
		limit = catchUpLimit // it will not catch up, so there is no point in waiting
	}
	if currentLag > limit {
		follow.lagging = true
		follow.serving = false
		return
	}
	if follow.lagging && currentLag <= catchUpLimit && !c.Stuck() {
		follow.lagging = false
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

// Prompt reports whether follower id keeps up with this leader (see Synced), and its disk is not much slower than the
// leader's.
func (c *Core) Prompt(id zxid.ServerID) bool {
	if !c.Synced(id) {
		return false
	}
	limit := c.timeoutFor(c.opt.Timing.Peer, id) + 2*c.disk.usualWait
	return c.lead.peer(id).lag.at(c.now) <= limit
}

// WritesWait reports whether this server leads, and has waited too long for a quorum to get the next record on
// its disks.
func (c *Core) WritesWait() bool {
	if !c.lead.serving {
		return false
	}
	limit := c.diskTimeout() + c.opt.Timing.Disk + roundTripsExtra*c.longestRoundTrip()
	return c.lead.commitLag.at(c.now) > limit
}
