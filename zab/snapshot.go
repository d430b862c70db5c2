package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Snapshot describes a snapshot that was received completely and verified.
type Snapshot struct {
	Zxid  zxid.Zxid
	Chain uint64
	Spans []record.Span
	// Config is the configuration that was committed by then, and ConfigZxid its record.
	Config     *Configuration
	ConfigZxid zxid.Zxid
}

// AwaitsSnapshot reports whether the snapshot that Ready asked for is still needed on link id. The caller must check
// this right before it sends a snapshot, because a snapshot that is no longer needed would replace records that the
// receiver may have acknowledged.
func (c *Core) AwaitsSnapshot(id LinkID) bool {
	l := c.link(id)
	return l != nil && l.stage == sendingSnapshot
}

// OldestSnapshotFor returns the zxid of the oldest snapshot that may be sent on link id. An older one is unusable,
// either because the log no longer has the records after it, or because Options.Shortcut has asked for a later one.
func (c *Core) OldestSnapshotFor(id LinkID) zxid.Zxid {
	if l := c.link(id); l != nil {
		return max(c.base, l.shortcut)
	}
	return c.base
}

// SnapshotSent reports that the snapshot as of z was sent on link id. The records after z follow it.
func (c *Core) SnapshotSent(id LinkID, z zxid.Zxid) {
	if !c.AwaitsSnapshot(id) {
		return
	}
	oldest := c.OldestSnapshotFor(id)
	invariant.Assert(z >= oldest, "zab: snapshot %s was sent, but the oldest usable one is %s", z, oldest)
	l := c.link(id)
	l.stage = streaming
	l.sent = z
}

// SnapshotReceived replaces this server's history with the snapshot received on link id. The caller replaces the state
// when it performs the PersistInstall that follows. If the link is no longer in use, or a correct server cannot have
// sent this snapshot now, it closes the link and returns false.
//
// A snapshot that lacks committed records is refused. A caller that has found this out by itself, and has not stored the
// snapshot, reports it without a Config.
func (c *Core) SnapshotReceived(id LinkID, s Snapshot) bool {
	if l := c.link(id); l != nil && c.epoch != 0 && (s.Config == nil || c.lacksCommitted(s.Spans)) {
		c.refuseSnapshot(l, &s)
		return false
	}
	if !c.expectsSnapshot(id, &s) {
		c.closeLink(id)
		return false
	}
	c.replaceLog(&s)
	if c.role == Following {
		c.enter(Synchronization)
		c.follow.aligned = true
		// Its clients must reconnect: a snapshot does not say which watches to fire (rule clients-see-every-change).
		c.follow.upToDate = false
		c.follow.serving = false
	} else {
		c.noteDeviation(deviation.PullSnapshot)
	}
	c.installing++
	c.addPersist(PersistOp{Kind: PersistInstall, Zxid: s.Zxid, Link: id})
	return true
}

// expectsSnapshot reports whether a correct server can have sent s on link id now.
func (c *Core) expectsSnapshot(id LinkID, s *Snapshot) bool {
	if c.link(id) == nil || s.Config == nil {
		return false
	}
	if c.epoch == 0 {
		return false // a snapshot comes only after the offer of an epoch
	}
	if c.installing > 0 {
		// A correct sender sends no second snapshot before it has a reply, and this server replies only after it has
		// installed the first one.
		return false
	}
	if s.Zxid < c.delivered {
		return false // it would undo what clients have seen
	}
	// A snapshot of another cluster is accepted only if this server has no committed configuration. It then replaces a
	// bootstrap that never succeeded.
	if c.members.committed.c != nil && c.isOtherCluster(s.Config) {
		return false
	}
	// The snapshot cannot be newer than the sender's log.
	if c.role == Leading {
		return id == c.lead.donor && s.Zxid <= c.lead.donorLast
	}
	return s.Zxid.Epoch() <= c.epoch
}

// replaceLog empties the log in memory, so that it begins after s.
func (c *Core) replaceLog(s *Snapshot) {
	c.flushAppends()
	c.tail.reset(s.Zxid)

	// This server may know a committed configuration that is newer than the snapshot's.
	known := c.members.committed
	c.members = membership{}
	c.members.learn(configAt{s.ConfigZxid, s.Config})
	c.members.learn(known)
	c.event(Event{Kind: MembersChanged, Zxid: c.members.committed.at, Count: len(c.members.committed.c.Members)})

	c.spans = slices.Clone(s.Spans)
	c.base = s.Zxid
	c.delivered = s.Zxid
	c.committed = s.Zxid
	c.last = s.Zxid
	c.lastChain = s.Chain
	c.deliveredChain = s.Chain

	// What the disk has, or is still writing, belongs to the old log.
	c.durable = 0
	c.persist.clamp(0)
}
