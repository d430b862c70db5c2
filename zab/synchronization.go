package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/deviation"
	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// establish appends the epoch record and starts to synchronize followers.
func (c *Core) establish() {
	if c.lead.foundation == nil && !c.boundSomewhere() {
		c.becomeLooking("the adopted history removes this server from the voters")
		return
	}
	var body []byte
	if c.lead.foundation != nil {
		body = AppendConfiguration(nil, c.lead.foundation)
		c.meet(deviation.Founding)
	}
	if c.members.pending() {
		c.meet(deviation.InheritedChange)
	}
	c.enter(Synchronization)
	c.lead.foundation = nil
	for _, l := range c.lead.links {
		if l.stage == promised && l.answer.Vote {
			c.lead.heard[l.incarnation] = c.now // it has just promised
		}
	}
	c.propose(zxid.New(c.epoch, 0), record.Epoch, func(dst []byte) []byte { return append(dst, body...) })
	c.meet(deviation.EpochRecord)
	c.leadMembers()
	c.progress()
	n := 1
	for _, l := range c.lead.links {
		if l.stage == promised {
			n++
			c.startSync(l)
		}
	}
	c.event(Event{Kind: Established, Epoch: c.epoch, Zxid: c.last, Count: n})
}

// startSync decides how l's server gets the leader's history (rule compare-epochs-not-zxids) and
// opens the cursor for old and new records (rule one-cursor).
func (c *Core) startSync(l *link) {
	a := &l.answer
	how := c.openCursor(l, a.Spans, a.Zxid, a.Base)
	if l.stage == copying {
		c.meet(deviation.Snapshot)
	} else if l.sent != a.Zxid {
		c.meet(deviation.Truncation)
	}
	if !c.members.votes(l.peer) {
		c.meet(deviation.Observer)
	}
	c.event(Event{Kind: SyncStarted, Server: l.peer, Zxid: l.sent, Detail: how})
}

// openCursor places l's cursor after the last common record. It sends a Truncate first if the other log has
// more, or a snapshot if this log does not reach back far enough. It returns ZooKeeper's word for what it did.
func (c *Core) openCursor(l *link, spans []record.Span, last, base zxid.Zxid) string {
	l.stage = streaming
	l.cursor = cursor{}
	cp, shared := commonPoint(spans, c.spans)
	fromStart := c.base == 0 && base == 0 // both logs begin at the start of history
	if (!shared && !fromStart) || cp < c.base || cp < base {
		l.stage = copying
		c.ready.SendSnapshot = append(c.ready.SendSnapshot, l.id)
		return "SNAP"
	}
	l.sent = cp
	how := "DIFF"
	if last != cp {
		c.send(l.id, Message{Kind: Truncate, Epoch: c.epoch, Zxid: cp})
		how = "TRUNC"
	}
	// An empty proposal tells the other server that its log is now a prefix of this one. There may
	// be nothing else to send, and the other server may have to repeat an acknowledgement that was
	// lost with an earlier link.
	c.send(l.id, Message{Kind: Proposal, Epoch: c.epoch, Prev: cp, Commit: c.committed})
	return how
}

// truncateTo drops every record after z. None of them was committed, because a leader has every
// committed record. If the log cannot end with z, it returns false and changes nothing.
func (c *Core) truncateTo(z zxid.Zxid) bool {
	chain := c.deliveredChain
	if z != c.delivered {
		r, ok := c.tail.at(z)
		if !ok || z < c.delivered {
			return false
		}
		chain = r.Chain
	}
	c.flushAppends()
	c.tail.truncate(z)
	c.members.truncated(z)
	c.spans = record.CutSpans(c.spans, z)
	c.last, c.lastChain = z, chain
	c.committed = min(c.committed, z)
	c.durable = min(c.durable, z)
	c.persist.clamp(z)
	c.addPersist(PersistOp{Kind: PersistTruncate, Zxid: z})
	return true
}

// Snapshot describes a snapshot that was received completely and verified.
type Snapshot struct {
	Zxid  zxid.Zxid
	Chain uint64
	Spans []record.Span
	// Config is the configuration that was committed by then, and ConfigZxid its record.
	Config     *Configuration
	ConfigZxid zxid.Zxid
}

// AwaitsSnapshot reports whether the snapshot that Ready asked for is still needed on link id. The caller asks right before it
// sends one: any other snapshot would replace records that the receiver may have acknowledged.
func (c *Core) AwaitsSnapshot(id LinkID) bool {
	l := c.link(id)
	return l != nil && l.stage == copying
}

// SnapshotSent reports that the snapshot as of z was sent on link id. The records after z follow it.
func (c *Core) SnapshotSent(id LinkID, z zxid.Zxid) {
	if l := c.link(id); l != nil && l.stage == copying {
		invariant.Hold(z >= c.base, "zab: snapshot %s is older than the log, which begins after %s", z, c.base)
		l.stage, l.sent = streaming, z
	}
}

// SnapshotReceived replaces this server's history with the snapshot received on link id. The caller
// replaces the state when it carries out the PersistInstall that follows. It returns false and closes
// the link if it refuses the snapshot: the link is no longer in use, the snapshot is older than the
// delivered state, newer than the other server's log can be, or of another cluster, or the installation of
// an earlier one is not complete. A correct server sends none before that, because it waits for an answer.
func (c *Core) SnapshotReceived(id LinkID, s Snapshot) bool {
	if !c.expectsSnapshot(id, &s) {
		c.closeLink(id)
		return false
	}
	c.flushAppends()
	c.tail.reset(s.Zxid)
	known := c.members.committed
	c.members = membership{}
	c.members.learn(configAt{s.ConfigZxid, s.Config})
	c.members.learn(known)
	c.event(Event{Kind: MembersChanged, Zxid: c.members.committed.at, Count: len(c.members.committed.c.Members)})
	c.spans = slices.Clone(s.Spans)
	c.base, c.last, c.lastChain = s.Zxid, s.Zxid, s.Chain
	c.committed, c.delivered, c.deliveredChain = s.Zxid, s.Zxid, s.Chain
	c.durable = 0
	c.installing++
	c.persist.clamp(0)
	if c.role == Following {
		c.enter(Synchronization)
		c.follow.aligned = true
		c.follow.upToDate, c.follow.serving = false, false // rule clients-see-every-change
	} else {
		c.meet(deviation.PullSnapshot)
	}
	c.addPersist(PersistOp{Kind: PersistInstall, Zxid: s.Zxid, Link: id})
	return true
}

// expectsSnapshot reports whether a correct server can have sent s on link id now.
func (c *Core) expectsSnapshot(id LinkID, s *Snapshot) bool {
	if c.link(id) == nil || c.epoch == 0 {
		return false
	}
	if c.installing > 0 || s.Zxid < c.delivered {
		return false
	}
	// Without a committed configuration, the snapshot may replace a founding that never succeeded.
	if c.members.committed.c != nil && c.foreign(s.Config) {
		return false
	}
	if c.role == Leading {
		return id == c.lead.donor && s.Zxid <= c.lead.donorLast
	}
	return s.Zxid.Epoch() <= c.epoch
}
