package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file changes the log and the positions in it, for leaders and followers alike.

// appendRecord adds r to the log: in memory now, on disk with the next Ready.
func (c *Core) appendRecord(r record.Record) {
	if !r.Zxid.Follows(c.last) {
		// Called only on failure, so that the hot path allocates no arguments.
		invariant.Assert(false, "zab: server %d: record %s does not follow %s", c.opt.Self, r.Zxid, c.last)
	}
	c.tail.append(r)
	c.appended = append(c.appended, r)
	c.unsynced += len(r.Raw)
	c.last = r.Zxid
	c.lastChain = r.Chain
	c.spans = record.ExtendSpans(c.spans, r.Zxid)
	if r.Kind != record.Transaction {
		c.noteConfiguration(r)
	}
}

// noteConfiguration remembers the configuration that r carries, if any.
func (c *Core) noteConfiguration(r record.Record) {
	if !hasConfiguration(&r) {
		return
	}
	cfg, err := DecodeConfiguration(r.Body())
	invariant.Assert(err == nil, "zab: record %s: %v", r.Zxid, err)
	c.members.appended(configAt{r.Zxid, cfg})
	c.event(Event{Kind: MembersProposed, Zxid: r.Zxid})
}

// appendProposal appends the records of m. At the first one that must not be in this log, it stops and returns
// false. So a faulty connection or server can bring neither a gap nor another history into a log.
func (c *Core) appendProposal(m *Message, limit zxid.Zxid) bool {
	if m.Prev != c.last {
		return false
	}
	if m.Chain != 0 && m.Chain != c.lastChain {
		return false // rule same-zxid-same-history
	}
	for _, run := range m.Runs {
		var err error
		c.decoded, err = record.DecodeAll(run, reuse.EmptiedBatch(c.decoded))
		if err != nil {
			return false
		}
		for i := range c.decoded {
			r := &c.decoded[i]
			if !c.mayAppend(r, limit) {
				return false
			}
			c.appendRecord(*r)
		}
	}
	return true
}

// mayAppend reports whether r, which another server has sent, may be the next record of this log. The argument 'limit'
// is the last record that the sender can have.
func (c *Core) mayAppend(r *record.Record, limit zxid.Zxid) bool {
	if !r.Zxid.Follows(c.last) {
		return false // rule no-gaps
	}
	if r.Zxid > limit {
		return false
	}
	if r.Chain != record.NextChain(c.lastChain, r.Zxid, r.Kind, r.Body()) {
		return false // it continues another history with the same zxids
	}
	if !hasConfiguration(r) {
		return true
	}
	cfg, err := DecodeConfiguration(r.Body())
	return err == nil && !c.isOtherCluster(cfg)
}

// hasConfiguration reports whether r is a configuration record, or the epoch record that bootstraps a cluster.
func hasConfiguration(r *record.Record) bool {
	return r.Kind != record.Transaction && len(r.Body()) > 0
}

// isOtherCluster reports whether cfg belongs to another cluster than this server does.
func (c *Core) isOtherCluster(cfg *Configuration) bool {
	own := c.members.newest()
	return own != nil && own.Cluster != cfg.Cluster
}

// has reports whether this server's history includes z, in the log or in a snapshot. Every history includes 0.
func (c *Core) has(z zxid.Zxid) bool {
	includes := func(s record.Span) bool { return s.Epoch == z.Epoch() && z.Counter() <= s.Last }
	return z == 0 || slices.ContainsFunc(c.spans, includes)
}

// canTruncateTo reports whether z is a record of this log, and no later one has been delivered. A correct server
// never asks for any other truncation, because the most recent log of a quorum has every committed record.
func (c *Core) canTruncateTo(z zxid.Zxid) bool {
	if z == c.delivered {
		return true
	}
	_, held := c.tail.at(z)
	return held && z > c.delivered
}

// chainAt returns the chain hash of this log at z. It is in memory for the last delivered record and all later ones.
func (c *Core) chainAt(z zxid.Zxid) (chain uint64, inMemory bool) {
	switch z {
	case 0:
		return 0, true
	case c.delivered:
		return c.deliveredChain, true
	}
	r, held := c.tail.at(z)
	return r.Chain, held
}

// truncateTo drops every record after z. canTruncateTo must hold. No correct server asks for a z below the commit
// point. But canTruncateTo protects only delivered records, so truncateTo lowers the commit point if necessary, to keep
// it within the log.
func (c *Core) truncateTo(z zxid.Zxid) {
	chain, _ := c.chainAt(z)
	c.flushAppends()
	c.tail.truncate(z)
	c.members.truncated(z)
	c.spans = record.CutSpans(c.spans, z)
	c.last = z
	c.lastChain = chain
	c.committed = min(c.committed, z)
	c.durable = min(c.durable, z)
	c.persist.clamp(z)
	c.addPersist(PersistOp{Kind: PersistTruncate, Zxid: z})
}

// setCommitted moves the commit point forward to z. If that commits a configuration, it notes so on disk.
func (c *Core) setCommitted(z zxid.Zxid) {
	invariant.Assert(z >= c.committed && z <= c.last, "zab: server %d: commit %s, was %s, last %s", c.opt.Self, z,
		c.committed, c.last)
	c.committed = z
	isFirst := c.members.committed.c == nil
	p, changed := c.members.commit(z)
	if changed {
		c.addPersist(PersistOp{Kind: PersistMark, Zxid: p.at, Cluster: p.c.Cluster})
		if isFirst {
			c.firstMark = c.persist.next
		}
		c.event(Event{Kind: MembersChanged, Zxid: p.at, Count: len(p.c.Members)})
	}
}

// deliver hands committed records to the caller. It does not wait for this server's own disk: a
// majority has the records, and after a crash this server gets them from its leader again. It waits
// while a snapshot is being installed.
func (c *Core) deliver() {
	if c.committed > c.delivered && c.installing == 0 {
		records := c.tail.between(c.delivered, c.committed)
		c.ready.Deliver = append(c.ready.Deliver, records...)
		c.delivered = c.committed
		c.deliveredChain = records[len(records)-1].Chain
		c.checkServing()
	}
	// Keep records in memory until they are durable, because a record that is dropped from memory can reach a follower
	// only by being read from the log on disk.
	c.tail.trim(min(c.delivered, c.durable), c.opt.HistoryBytes)
}

// Rebased reports that the oldest records were removed and the log now begins after z.
func (c *Core) Rebased(z zxid.Zxid) {
	if z > c.base && z <= c.delivered {
		c.base = z
	}
}
