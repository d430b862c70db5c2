package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/deviation"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func (c *Core) onFollowerInfo(l *link, m *Message) {
	l.introduction = introduction{accepted: m.Accepted, blank: m.Blank, table: m.Table}
	l.exchange = exchange{stage: introduced}
	if c.epoch == 0 {
		c.maybeChooseEpoch()
		return
	}
	if c.lead.promised {
		c.offerEpoch(l)
	}
}

// maybeChooseEpoch chooses an epoch above all that a quorum has accepted
// (rule choose-unused-epoch).
func (c *Core) maybeChooseEpoch() {
	if c.phase != Discovery || c.epoch != 0 {
		return
	}
	c.lead.foundation = nil
	if c.Blank() {
		if !c.mayFound() {
			return
		}
		c.lead.foundation = c.foundation()
	}
	if !c.quorumOfLinks(true, func(l *link) bool { return l.stage >= introduced }) {
		return
	}
	highest := c.highestAccepted()
	if highest >= zxid.EpochMax {
		c.becomeLooking("all epochs are used up")
		return
	}
	c.epoch = highest + 1
	c.accepted = c.epoch
	c.promisedTo = c.opt.Self
	c.addPersist(PersistOp{Kind: PersistPromise, Epoch: c.epoch, To: c.opt.Self})
	c.progress()
	c.event(Event{Kind: EpochChosen, Epoch: c.epoch})
}

// The next epoch is above what the other servers claim to have accepted, and there are only 2^31
// epochs. So a claim is credible only up to a limit above this server's own accepted epoch. For a
// voter the limit is 1/2048 of the epochs left: more than any series of failed elections uses, and
// never all of them. For other servers it is learnerAheadMax, so that a server that was removed
// while it tried to lead can follow again.
const (
	voterAheadShare = 2048
	learnerAheadMax = 1 << 10
)

// credible reports whether l's server may really have accepted e.
func (c *Core) credible(l *link, e zxid.Epoch) bool {
	most := (zxid.EpochMax-c.accepted)/voterAheadShare + 1
	if !c.countedSomewhere(l) {
		most = min(most, learnerAheadMax)
	}
	return e <= c.accepted || e-c.accepted <= most
}

// highestAccepted returns the highest epoch that this server or a connected one has accepted.
// Claims that are not credible were refused before.
func (c *Core) highestAccepted() zxid.Epoch {
	e := max(c.accepted, c.last.Epoch(), c.lead.above)
	for _, l := range c.lead.links {
		e = max(e, l.accepted) // during a renewal this is still the previous answer
	}
	return e
}

// promiseDurable continues once the leader's own promise is on disk. Only then may it offer the
// epoch to others: a leader that forgot its epoch would use it again.
func (c *Core) promiseDurable() {
	if c.lead.promised {
		return
	}
	c.lead.promised = true
	c.progress()
	for _, l := range c.lead.links {
		if l.stage >= introduced {
			c.offerEpoch(l)
		}
	}
	c.evaluate()
}

// offerEpoch asks l's server for its promise and its history. The leader sends it no records before
// the answer, so the answer describes its log as it is when synchronization begins.
func (c *Core) offerEpoch(l *link) {
	c.lead.offers++
	l.exchange = exchange{stage: asked, offer: c.lead.offers}
	c.send(l.id, Message{Kind: NewEpoch, Epoch: c.epoch, Seq: l.offer})
}

// onAckEpoch accepts one answer to the latest offer. An answer to an earlier offer, or a second answer to
// this one, describes a log that has changed since; synchronizing from it could remove committed records.
func (c *Core) onAckEpoch(l *link, m *Message) {
	if m.Epoch != c.epoch || c.epoch == 0 || l.stage != asked || m.Seq != l.offer {
		return
	}
	l.stage = promised
	l.answer = *m
	if !m.Vote {
		c.meet(deviation.NoVote)
	}
	// A follower that keeps reconnecting is no progress.
	if c.phase != Broadcast && !slices.Contains(c.lead.answered, l.peer) {
		c.lead.answered = append(c.lead.answered, l.peer)
		c.progress()
	}
	if c.phase >= Synchronization {
		c.startSync(l)
		return
	}
	c.evaluate()
}

// evaluate looks at the answers to new_epoch and restarts discovery (rule restart-discovery),
// adopts a longer history (rule adopt-longer-history), or establishes the leader
// (rule quorum-of-promises).
func (c *Core) evaluate() {
	if c.phase != Discovery || c.epoch == 0 || !c.lead.promised {
		return
	}
	if c.mustRestartDiscovery() {
		return
	}
	votes := func(l *link) bool { return l.stage >= promised && l.answer.Vote }
	if !c.quorumOfLinks(true, votes) {
		return
	}
	var best *link
	for _, l := range c.lead.links {
		// A voter that the newest configuration removes counts while the previous configuration is
		// in force: it may have records that were committed since.
		if !votes(l) || !c.countedSomewhere(l) {
			continue
		}
		if l.answer.Zxid > c.last && (best == nil || l.answer.Zxid > best.answer.Zxid) {
			best = l
		}
	}
	if best != nil && c.lead.renewing && !c.opt.RenewalAdopts {
		// Writes that wait here may have been sent to the other leader, too (rule renewal-adopts-nothing).
		c.becomeLooking("another server has led in the meantime")
		return
	}
	if best != nil {
		c.pullFrom(best)
		return
	}
	c.establish()
}

// mustRestartDiscovery implements rule restart-discovery: an answer shows that the chosen epoch is
// already in use, or that the members have changed.
func (c *Core) mustRestartDiscovery() bool {
	restart := false
	for _, l := range c.lead.links {
		if l.stage < promised {
			continue
		}
		if c.learnFrom(&l.answer) {
			restart = true
		}
		if e := l.answer.Zxid.Epoch(); e >= c.epoch {
			l.accepted = max(l.accepted, e)
			restart = true
		}
	}
	if !restart {
		return false
	}
	c.restartDiscovery()
	return true
}

// restartDiscovery chooses a higher epoch, and asks all followers again.
func (c *Core) restartDiscovery() {
	c.meet(deviation.Restart)
	c.abandonEpoch(introduced)
	c.maybeChooseEpoch()
}

// abandonEpoch forgets the leader's epoch and everything that was asked, answered or sent in it. No link
// remains beyond stage furthest.
func (c *Core) abandonEpoch(furthest stage) {
	c.enter(Discovery)
	c.epoch = 0
	c.lead.attempt = attempt{}
	for _, l := range c.lead.links {
		l.exchange = exchange{stage: min(l.stage, furthest)}
	}
}

// isVoter reports whether id is a voter, whatever its data directory.
func (c *Core) isVoter(id zxid.ServerID) bool {
	cfg := c.members.newest()
	if cfg == nil {
		cfg = &Configuration{Members: c.opt.Table}
	}
	return cfg.voter(id)
}

// counted reports whether cfg counts the vote of l's server.
func (l *link) counted(cfg *Configuration) bool { return cfg.binds(l.peer, l.incarnation) }

// countedSomewhere reports whether a configuration in force counts l's vote. While a cluster is
// being founded there is none, and every server counts.
func (c *Core) countedSomewhere(l *link) bool {
	force := c.members.inForce()
	for _, p := range force {
		if l.counted(p.c) {
			return true
		}
	}
	return len(force) == 0
}

// quorumOfLinks reports whether the links for which has is true, and this server if self is true,
// are a quorum of every configuration in force (rule quorum-of-promises). Founding a cluster needs
// all voters of the node table (rule found-together), but once they agreed, its first epoch needs
// only a majority of them.
func (c *Core) quorumOfLinks(self bool, has func(*link) bool) bool {
	force := c.members.inForce()
	if c.lead.foundation != nil {
		force = []configAt{{c: c.lead.foundation}}
	}
	for _, p := range force {
		if !p.c.Quorum(func(m *Member) bool {
			if m.ID == c.opt.Self {
				return self && c.bound(p.c)
			}
			l := c.lead.peer(m.ID)
			return l != nil && l.counted(p.c) && has(l)
		}) {
			return false
		}
	}
	return len(force) > 0
}
