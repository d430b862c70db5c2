package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/deviation"
	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Serving reports whether this server may serve clients: it is a leader whose epoch record is
// committed, or a follower that is up to date.
func (c *Core) Serving() bool {
	return c.lead.serving || c.follow.serving
}

// CanPropose reports whether Propose may be called now.
func (c *Core) CanPropose() bool {
	return c.role == Leading && c.phase == Broadcast && !c.countersUsedUp() && !c.lead.leaving
}

// Congested reports whether this server's own disk lags by a full follower window, or its backlog is full. The followers
// can commit without it, so a leader that kept proposing would use ever more memory.
func (c *Core) Congested() bool { return c.unsynced >= c.opt.WindowBytes || c.backlogFull() }

func (c *Core) countersUsedUp() bool { return c.last.Counter() >= zxid.CounterMax-1 }

// Propose orders one transaction and returns its zxid; fill appends its bytes.
func (c *Core) Propose(fill func(dst []byte) []byte) zxid.Zxid {
	invariant.Hold(c.CanPropose(), "zab: server %d proposes while it does not serve", c.opt.Self)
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

func (c *Core) onAcknowledge(l *link, z zxid.Zxid) {
	if l.stage < copying || z > l.sent {
		return // for an older cursor, or invalid
	}
	if z > l.matched {
		l.matched = z
	}
	l.acked(z)
	if c.phase == Synchronization {
		c.progress()
	}
	c.advanceCommit()
	c.maybeUpToDate(l)
	c.deliver()
}

// advanceCommit commits what a majority of every configuration in force has
// (rule majority-commits), and only records of this leader's own epoch
// (rule commit-own-epoch).
func (c *Core) advanceCommit() {
	if c.role != Leading || c.phase < Synchronization {
		return
	}
	z := c.committable()
	if z <= c.committed || z.Epoch() != c.epoch {
		return
	}
	c.setCommitted(z)
	if z > c.durable {
		c.meet(deviation.AheadOfDisk)
	}
	if c.phase == Synchronization {
		c.enter(Broadcast)
		c.lead.renewing = false
	}
	for _, l := range c.lead.links {
		c.maybeUpToDate(l)
	}
	if c.last.Counter() >= c.opt.CounterLimit {
		c.renew()
	}
}

// committable returns the last record that every configuration in force allows to commit.
func (c *Core) committable() zxid.Zxid {
	force := c.members.inForce()
	switch len(force) {
	case 0:
		return 0
	case 1:
		return c.reached(force[0].c)
	}
	return quorum.Joint(c.reached(force[0].c), c.reached(force[1].c), force[1].at)
}

// reached returns the last record that a majority of cfg's voters has on disk.
func (c *Core) reached(cfg *Configuration) zxid.Zxid {
	return cfg.reached(func(m *Member) zxid.Zxid {
		if m.ID == c.opt.Self {
			if m.Incarnation != c.opt.Incarnation {
				return 0
			}
			return c.durable
		}
		if l := c.lead.peer(m.ID); l != nil && l.stage >= copying && l.incarnation == m.Incarnation {
			return l.matched
		}
		return 0
	})
}

// upToDateLag is how many records a follower may lag when the leader calls it up to date. It
// applies them before it serves clients (rule catch-up-before-serving).
const upToDateLag = 2000

func (c *Core) maybeUpToDate(l *link) {
	if c.phase != Broadcast || l.stage < copying || l.stage == upToDate || l.matched < zxid.New(c.epoch, 0) {
		return
	}
	if c.committed > l.matched+upToDateLag {
		return
	}
	l.stage, l.serveFrom = upToDate, c.committed
	c.send(l.id, Message{Kind: UpToDate, Epoch: c.epoch, Zxid: c.committed, AdoptsNothing: !c.opt.RenewalAdopts})
	c.rebind(l)
}

// rebind lets a voter that returned with a new data directory vote again. The voter has caught up;
// the configuration that names its new directory commits without its vote
// (rule votes-belong-to-directories). It must run at the voter's address (rule a-number-is-no-identity).
func (c *Core) rebind(l *link) {
	cfg := c.members.newest()
	m := cfg.Member(l.peer)
	if m == nil || !m.Voter || m.Incarnation == l.incarnation || c.members.pending() || !c.CanPropose() {
		return
	}
	if c.opt.AtAddress != nil && !c.opt.AtAddress(m, l.incarnation) {
		return
	}
	next := Configuration{Cluster: cfg.Cluster, Members: slices.Clone(cfg.Members), Table: cfg.Table}
	next.Member(l.peer).Incarnation = l.incarnation
	c.meet(deviation.NewDirectory)
	c.propose(c.last+1, record.Config, func(dst []byte) []byte { return AppendConfiguration(dst, &next) })
}

func (c *Core) checkServing() {
	if c.role == Leading && c.phase == Broadcast && !c.lead.serving && c.delivered >= zxid.New(c.epoch, 0) {
		c.lead.serving = true
		c.event(Event{Kind: ServingStarted, Epoch: c.epoch, Zxid: c.delivered})
	}
	if f := &c.follow; c.role == Following && !f.serving && !f.lagging && f.upToDate && c.delivered >= f.serveFrom {
		f.serving = true
		c.event(Event{Kind: ServingStarted, Server: c.leader, Epoch: c.epoch, Zxid: c.delivered})
	}
	if cfg := c.members.committed.c; c.started == nil && cfg != nil && (c.lead.serving || c.follow.serving) {
		c.started = cfg.Members
	}
}
