package zab

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Audit checks that the fields of each core mean what their comments say. It checks each core by itself, and then
// compares what that core believes about the other cores with their real state (rule fields-mean-what-they-say). It
// returns an error for the first violation. It is for tests that run whole clusters in one process, and may be called
// between any two calls of the cores. It changes nothing.
//
// The cores are those of the running servers of one cluster. Leave out a server whose disk has lost what it
// had reported as durable, unless it has a new incarnation.
func Audit(cores []*Core) error {
	for _, c := range cores {
		if err := c.auditOwn(); err != nil {
			return fmt.Errorf("server %d: %w (rule fields-mean-what-they-say)", c.opt.Self, err)
		}
		for _, other := range cores {
			if err := c.auditAgainst(other); err != nil {
				return fmt.Errorf("server %d, about server %d: %w (rule fields-mean-what-they-say)",
					c.opt.Self, other.opt.Self, err)
			}
		}
	}
	return nil
}

// Deviations returns the deviations from the Zab paper that this server has gone through since it began to lead; none if it
// does not lead. Tests use it to measure their coverage.
func (c *Core) Deviations() deviation.Set { return c.lead.deviations }

// noteDeviation notes that this leader is in a situation that the Zab paper does not have. The protocol never reads
// the notes.
func (c *Core) noteDeviation(s deviation.Set) { c.lead.deviations |= s }

// hasOnDisk reports whether this server's history includes z, and z has reached its disk.
func (c *Core) hasOnDisk(z zxid.Zxid) bool {
	// While a snapshot is being installed, durable is 0, although the disk has the old history or the new one.
	return c.has(z) && (z <= c.durable || c.installing > 0)
}

func (c *Core) auditOwn() error {
	switch {
	case !slices.IsSorted([]zxid.Zxid{c.base, c.delivered, c.committed, c.last}):
		return fmt.Errorf("base %s, delivered %s, committed %s and last %s are out of order",
			c.base, c.delivered, c.committed, c.last)
	case c.durable > c.last:
		return fmt.Errorf("%s is durable, but the log ends at %s", c.durable, c.last)
	case max(c.epoch, c.last.Epoch()) > c.accepted:
		return fmt.Errorf("it is in epoch %d and has %s, but has accepted only epoch %d", c.epoch, c.last, c.accepted)
	}
	switch c.role {
	case Leading:
		return c.auditLeadership()
	case Following:
		return c.auditFollowership()
	case Looking:
	}
	return nil
}

func (c *Core) auditLeadership() error {
	lead := &c.lead
	established := c.phase >= Synchronization
	switch {
	case lead.promised && !c.hasPromisedItself():
		return fmt.Errorf("promised is set, but its disk has no promise of epoch %d to itself", c.epoch)
	case c.phase != Discovery && !lead.promised:
		return errors.New("it has left discovery without its own promise")
	case c.phase != Pull && lead.pull != (pull{}):
		return errors.New("a pull is left over")
	case lead.donor != 0 && lead.link(lead.donor) == nil:
		return errors.New("it waits for a donor whose link has ended")
	case established && lead.bootstrapConfig != nil: // only the bootstrap of a new cluster sets it
		return errors.New("a foundation is left over")
	case established && c.last.Epoch() != c.epoch:
		return fmt.Errorf("it is established in epoch %d, but its log ends at %s", c.epoch, c.last)
	case established && (c.phase == Broadcast) != (c.committed.Epoch() == c.epoch):
		return fmt.Errorf("it is in phase %s of epoch %d with the commit point %s", c.phase, c.epoch, c.committed)
	case c.phase == Broadcast && lead.renewing:
		return errors.New("renewing is left over")
	case c.phase != Broadcast && slices.ContainsFunc(lead.reads, func(r pendingRead) bool { return r.pingSeq != 0 }):
		return errors.New("a read has an index from before the epoch was committed")
	case lead.leaving != (established && c.leaving()):
		return fmt.Errorf("leaving is %v, and the newest configuration says otherwise", lead.leaving)
	}
	for _, l := range lead.links {
		if err := c.auditLink(l); err != nil {
			return fmt.Errorf("link of server %d: %w", l.peer, err)
		}
	}
	return nil
}

func (c *Core) hasPromisedItself() bool {
	inProgress := slices.ContainsFunc(c.persist.ops, func(op PersistOp) bool { return op.Kind == PersistPromise })
	return c.accepted == c.epoch && c.promisedTo == c.opt.Self && !inProgress
}

// auditLink checks a leader's link.
func (c *Core) auditLink(l *link) error {
	switch {
	case l.stage >= offered && !c.lead.promised:
		return errors.New("an epoch is offered before the leader's own promise is durable")
	case l.stage >= promised && (l.reply.Epoch != c.epoch || l.reply.Seq != l.offer):
		return errors.New("the answer is not to the latest offer")
	case l.hasCursor() && c.phase < Synchronization:
		return errors.New("a cursor is open before the leader is established")
	case !l.hasCursor() && max(l.sent, l.matched, l.leaderAcked) != 0:
		return errors.New("a cursor is left over")
	case l.matched > l.sent || !c.has(l.sent):
		return fmt.Errorf("%s is matched and %s sent, and the log ends at %s", l.matched, l.sent, c.last)
	case l.leaderAcked > min(c.durable, c.lead.acknowledged):
		return fmt.Errorf("%s is acknowledged, but only %s is durable, and %s remembered",
			l.leaderAcked, c.durable, c.lead.acknowledged)
	}
	return l.auditWindow()
}

func (c *Core) auditFollowership() error {
	follow := &c.follow
	switch {
	case follow.link == nil && follow.offer != (offer{}):
		return errors.New("an offer has outlived its link")
	case follow.link == nil && follow.upToDate:
		return errors.New("it is up to date without a link")
	case follow.serving && !follow.upToDate:
		return errors.New("it serves clients before it is up to date")
	case follow.vote && (c.accepted != c.epoch || c.promisedTo != c.leader):
		return fmt.Errorf("it votes for server %d in epoch %d, but has promised epoch %d to server %d",
			c.leader, c.epoch, c.accepted, c.promisedTo)
	case !c.hasOnDisk(follow.acknowledged):
		return fmt.Errorf("it has acknowledged %s, which its disk does not have", follow.acknowledged)
	}
	return nil
}

// auditAgainst checks what c believes about another server.
func (c *Core) auditAgainst(other *Core) error {
	if c == other {
		return nil
	}
	if c.committed <= other.committed && !other.has(c.committed) {
		return fmt.Errorf("server %d has committed %s, but server %d lacks that record and has committed up to %s",
			c.opt.Self, c.committed, other.opt.Self, other.committed)
	}
	if l := c.lead.peer(other.opt.Self); l != nil && l.incarnation == other.opt.Incarnation {
		return c.auditFollower(l, other)
	}
	if l := c.follow.link; l != nil && l.incarnation == other.opt.Incarnation {
		return c.auditLeader(l, other)
	}
	return nil
}

// auditFollower checks what a leader believes about the server at the other end of l.
func (c *Core) auditFollower(l *link, follower *Core) error {
	switch {
	case l.stage < promised:
		return nil
	case follower.accepted < c.epoch:
		return fmt.Errorf("it has an answer for epoch %d, but only epoch %d is accepted", c.epoch, follower.accepted)
	case follower.accepted > c.epoch:
		return nil // a later leader may have changed that log
	case l.reply.Vote && follower.promisedTo != c.opt.Self:
		return fmt.Errorf("it has a vote for epoch %d, which is promised to server %d", c.epoch, follower.promisedTo)
	case !follower.hasOnDisk(l.matched):
		return fmt.Errorf("%s is matched, but not on that server's disk", l.matched)
	}
	return nil
}

// auditLeader checks what a follower believes about the server at the other end of l.
func (c *Core) auditLeader(l *link, leader *Core) error {
	if leader.role != Leading || leader.epoch != c.epoch {
		return nil // the follower's state is about an epoch that the leader has given up
	}
	if c.follow.aligned && !leader.has(c.last) { // aligned: this log is a prefix of the leader's
		return fmt.Errorf("it is aligned, but its leader lacks %s", c.last)
	}
	if l.leaderAcked.Epoch() == c.epoch && !leader.hasOnDisk(l.leaderAcked) {
		return fmt.Errorf("it believes that its leader's disk has %s", l.leaderAcked)
	}
	return nil
}
