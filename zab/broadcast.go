package zab

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Phase 3, broadcast: the leader proposes, the followers acknowledge, and the leader commits what a quorum has on disk.
// In this file, the steps of both sides appear in the order in which they happen. cursor.go sends the proposals and the
// commits.

// Serving reports whether this server may serve clients: it is a leader whose epoch record is
// committed, or a follower that is up to date.
func (c *Core) Serving() bool {
	return c.lead.serving || c.follow.serving
}

// CanPropose reports whether Propose may be called now.
func (c *Core) CanPropose() bool {
	if c.role != Leading || c.phase != Broadcast {
		return false
	}
	if c.last.Counter() >= zxid.CounterMax-1 {
		return false // rule counter-never-wraps
	}
	return !c.lead.leaving
}

// Congested reports whether this server's own disk lags by a full follower window, or its backlog is full. The
// followers can commit without the leader's disk, so a leader that kept proposing would use ever more memory.
func (c *Core) Congested() bool { return c.unsynced >= c.opt.WindowBytes || c.backlogFull() }

// Propose orders one transaction and returns its zxid. It calls the function 'fill' to append the transaction's bytes
// to the record.
func (c *Core) Propose(fill func(dst []byte) []byte) zxid.Zxid {
	invariant.Assert(c.CanPropose(), "zab: a server proposes while it does not serve")
	c.propose(c.last+1, record.Transaction, fill)
	return c.last
}

// chunkBytes is the size of the buffers into which a leader encodes records. A record keeps
// its whole buffer alive.
const chunkBytes = 128 << 10

// propose encodes a record once; the log and all followers share the bytes. A record that does not fit into
// the rest of the chunk gets a buffer of its own, which is never reused (rule bounded-buffers).
func (c *Core) propose(z zxid.Zxid, kind record.Kind, fill func(dst []byte) []byte) {
	if cap(c.chunk) < chunkBytes/8 {
		c.chunk = make([]byte, 0, chunkBytes)
	}
	raw := record.Begin(c.chunk)
	raw = fill(raw)
	raw = record.Finish(raw, 0, c.lastChain, z, kind)
	if n := len(raw); n <= cap(c.chunk) {
		c.chunk = c.chunk[n:n]
	}
	c.appendRecord(record.View(raw))
}

// onProposal appends the leader's records to this follower's log.
func (c *Core) onProposal(l *link, m *Message) {
	if !c.inEpoch(m) {
		return
	}
	if c.phase == Discovery {
		c.enter(Synchronization)
	}
	ok := c.appendProposal(m, zxid.New(c.epoch, zxid.CounterMax))
	if !ok {
		c.rejectProposal(l, m)
		return
	}
	if !c.follow.aligned {
		// The leader does not know yet which of its records this disk has from earlier links.
		c.follow.aligned = true
		c.acknowledge()
	}
	c.learnCommit(l, m.Commit)
}

// rejectProposal leaves a leader whose proposal does not continue this log.
func (c *Core) rejectProposal(l *link, m *Message) {
	switch {
	case m.Prev != c.last:
		c.rejectLeader(l, fmt.Sprintf("sent records after %s, but the log ends at %s", m.Prev, c.last))
	case c.delivered == 0: // this log may be that of a bootstrap that never succeeded
		c.rejectLeader(l, fmt.Sprintf("has other records with the zxids up to %s", c.last))
	default: // the zxids fit, so the chain hashes differ
		c.diverge(l, reusesZxids(c.last))
	}
}

// acknowledge tells the leader what is durable on this follower, once per sync (rule cumulative-acknowledgements).
func (c *Core) acknowledge() {
	l := c.follow.link
	if l == nil {
		return
	}
	if !c.follow.aligned {
		return // the durable records may not be the leader's
	}
	if c.durable <= c.follow.acknowledged {
		return
	}
	if c.backlogFull() {
		return // SetBacklog acknowledges once the backlog has shrunk
	}
	c.follow.acknowledged = c.durable
	c.send(l.id, Message{Kind: Acknowledge, Epoch: c.epoch, Zxid: c.durable})
}

// onAcknowledge notes that a follower has the leader's log up to z on its disk. It need not compare epochs. A link
// keeps the order of messages, so an acknowledgment from an earlier epoch arrives before the reply to the offer of the
// current one. Until that reply the link has no cursor, and acknowledgments are ignored.
func (c *Core) onAcknowledge(l *link, z zxid.Zxid) {
	if !l.hasCursor() || z > l.sent {
		return // the acknowledgment belongs to an older cursor, or is invalid
	}
	l.matched = max(l.matched, z)
	l.freeWindow(z)
	if c.phase == Synchronization {
		c.extendDeadline()
	}
	c.advanceCommit()
	c.maybeUpToDate(l)
	c.deliver()
}

// advanceCommit moves the commit point to the last record that a majority of every configuration in force has on disk
// (rule majority-commits). It does so only if that record belongs to this leader's own epoch (rule commit-own-epoch).
func (c *Core) advanceCommit() {
	if c.role != Leading || c.phase < Synchronization {
		return
	}
	z := c.committable()
	if z <= c.committed {
		return
	}
	if z.Epoch() != c.epoch {
		return // a later leader could still remove such a record, although a quorum has it
	}
	c.setCommitted(z)
	if z > c.durable {
		c.noteDeviation(deviation.AheadOfDisk)
	}
	if c.phase == Synchronization {
		// The epoch record is committed, and with it the history that this leader took over.
		c.enter(Broadcast)
		c.lead.renewing = false
	}
	for _, l := range c.lead.links {
		c.maybeUpToDate(l)
	}
	if c.last.Counter() >= c.opt.CounterLimit && c.canRenew() {
		c.renew()
	}
}

// committable returns the last record that every configuration in force allows to commit.
func (c *Core) committable() zxid.Zxid {
	configs := c.members.inForce()
	switch len(configs) {
	case 0:
		return 0
	case 1:
		return configs[0].c.quorumPosition(c.matched)
	}
	return quorum.Joint(configs[0].c.quorumPosition(c.matched), configs[1].c.quorumPosition(c.matched), configs[1].at)
}

// matched returns the last record of this leader's log that the data directory of a member is known to have.
func (c *Core) matched(m *Member) zxid.Zxid {
	if m.ID == c.opt.Self {
		if m.Incarnation != c.opt.Incarnation {
			return 0
		}
		return c.durable
	}
	l := c.lead.peer(m.ID)
	if l == nil || !l.hasCursor() {
		return 0
	}
	if l.incarnation != m.Incarnation {
		return 0 // rule votes-belong-to-directories
	}
	return l.matched
}

// learnCommit makes this follower adopt the leader's commit point z, up to the end of its log.
func (c *Core) learnCommit(l *link, z zxid.Zxid) {
	if !c.follow.aligned {
		return // this log may have records below z that the leader does not (rule commit-needs-a-shared-log)
	}
	z = min(z, c.last)
	if z <= c.committed {
		return
	}
	if _, ok := c.tail.at(z); !ok {
		c.rejectLeader(l, fmt.Sprintf("commits %s, which is not in the log", z))
		return
	}
	c.setCommitted(z)
	c.deliver()
}

// leaderMayServe reports whether this server leads, and has delivered its epoch record.
func (c *Core) leaderMayServe() bool {
	if c.role != Leading || c.phase != Broadcast {
		return false
	}
	return c.delivered >= zxid.New(c.epoch, 0)
}

// followerMayServe reports whether this server follows, and has caught up with its leader.
func (c *Core) followerMayServe() bool {
	if c.role != Following || !c.follow.upToDate {
		return false
	}
	if c.follow.lagging {
		return false // rule laggards-send-clients-away
	}
	if c.persist.has(c.firstMark) {
		// Once its servers serve, a majority must be able to restart the cluster (rule mark-committed-members).
		return false
	}
	return c.delivered >= c.follow.serveFrom
}

// checkServing begins to serve clients if this server has delivered enough.
func (c *Core) checkServing() {
	if !c.lead.serving && c.leaderMayServe() {
		c.lead.serving = true
		c.divergence = divergence{}
		c.event(Event{Kind: ServingStarted, Epoch: c.epoch, Zxid: c.delivered})
	}
	if !c.follow.serving && c.followerMayServe() {
		c.follow.serving = true
		c.divergence = divergence{}
		c.event(Event{Kind: ServingStarted, Server: c.leader, Epoch: c.epoch, Zxid: c.delivered})
	}
	if c.lead.serving || c.follow.serving {
		c.noteMembersAtStart()
	}
}
