package zab

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Reasons to refuse a reconfiguration.
var (
	ErrReconfigPending  = errors.New("an earlier membership change is not committed yet")
	ErrReconfigMembers  = errors.New("the member list is too long, or an address in it is")
	ErrReconfigNoQuorum = errors.New("no quorum of the new voters is connected and up to date")
)

// Reconfigure proposes a configuration with these members (design note "One record changes any number of members").
// They must be in ascending order of their numbers, and at least one must vote. From its record on, a commit needs a
// majority of the old and of the new voters; once the configuration is committed, a majority of the new ones is enough
// (rule two-majorities). The vote of a new voter counts once the voter is up to date. CanPropose must hold.
func (c *Core) Reconfigure(members []Member, origin zxid.ServerID, request uint64) error {
	next, err := c.nextConfiguration(members)
	if err != nil {
		return err
	}
	next.Origin = origin
	next.Request = request
	c.proposeMembers(next)
	return nil
}

// proposeMembers proposes a configuration.
func (c *Core) proposeMembers(next *Configuration) {
	c.propose(c.last+1, record.Config, func(dst []byte) []byte { return AppendConfiguration(dst, next) })
	c.noteDeviation(deviation.Change)
	c.noteNewestMembers()
}

// noteNewestMembers notes what the newest configuration means for this established leader.
func (c *Core) noteNewestMembers() {
	c.lead.leaving = c.leaving()
	if c.lead.leaving {
		c.noteDeviation(deviation.LeaderRemoved)
	}
	if c.members.any((*Configuration).weighted) {
		c.noteDeviation(deviation.Weights)
	}
}

// CheckReconfigure returns the error that Reconfigure would return, and changes nothing.
func (c *Core) CheckReconfigure(members []Member) error {
	_, err := c.nextConfiguration(members)
	return err
}

// nextConfiguration returns the configuration with these members, or the reason why it must not be proposed.
func (c *Core) nextConfiguration(members []Member) (*Configuration, error) {
	invariant.Assert(c.CanPropose(), "zab: server %d reconfigures while it does not serve", c.opt.Self)
	if c.members.pending() {
		return nil, ErrReconfigPending // rule one-change-at-a-time
	}
	cfg := c.members.newest()
	next := &Configuration{Cluster: cfg.Cluster, Members: slices.Clone(members), Table: cfg.Table}
	if len(cfg.Members) == 1 {
		// If the only member has no table recorded, record noTable. An earlier version cannot have added members to
		// such a cluster, so its first node table may take full effect.
		next.Table = cmp.Or(next.Table, noTable)
	}
	for i := range next.Members {
		m := &next.Members[i]
		m.Incarnation = c.directoryOf(m, cfg)
	}
	if !next.survivesEncoding() {
		return nil, ErrReconfigMembers
	}
	if !next.Quorum(func(m *Member) bool { return c.canAcknowledgeSoon(next, m) }) {
		return nil, ErrReconfigNoQuorum // rule new-quorum-at-hand
	}
	return next, nil
}

// directoryOf returns the data directory to record for m in the configuration that follows cfg
// (rule votes-belong-to-directories). An existing member keeps its directory. A server that joins or becomes a voter
// gets the directory with which it is connected, if it is up to date. Otherwise it gets none, and bindNewDirectory
// records one later.
func (c *Core) directoryOf(m *Member, cfg *Configuration) Incarnation {
	if old := cfg.Member(m.ID); old != nil {
		promoted := m.Voter && !old.Voter
		if !promoted {
			return old.Incarnation
		}
	}
	if l := c.lead.peer(m.ID); l != nil && l.stage == upToDate {
		return l.incarnation
	}
	return Incarnation{}
}

// canAcknowledgeSoon reports whether m, a voter of the next configuration, can acknowledge soon: it is this server, or
// it is connected and nearly up to date.
func (c *Core) canAcknowledgeSoon(next *Configuration, m *Member) bool {
	if m.ID == c.opt.Self {
		return c.hasVoteIn(next)
	}
	l := c.lead.peer(m.ID)
	return l != nil && l.hasVoteIn(next) && c.nearlyCaughtUp(l)
}

// nearlyCaughtUp reports whether a follower keeps up, and has nearly all committed records.
func (c *Core) nearlyCaughtUp(l *link) bool {
	return c.synced(l) && l.matched+upToDateLag >= c.committed
}

// leaving reports whether the newest configuration does not count this leader's vote. Such a leader
// stops proposing (rule removed-leader-hands-over).
func (c *Core) leaving() bool {
	cfg := c.members.newest()
	return cfg != nil && !c.hasVoteIn(cfg)
}

// HandOver transfers leadership to the given follower. If the argument 'to' is 0, it chooses the follower with the most
// records. It returns false if that follower cannot take over; this server then keeps leading.
func (c *Core) HandOver(to zxid.ServerID, reason string) bool {
	if c.role != Leading || c.phase != Broadcast || c.members.pending() {
		return false
	}
	successor := c.successor(to)
	if successor == nil {
		return false
	}
	offered := Event{Kind: LeadershipOffered, Server: successor.peer, Epoch: c.epoch}
	for _, l := range c.lead.links {
		// The successor should have everything that was proposed so far.
		if l.hasCursor() {
			c.sendProposals(l)
		}
		c.send(l.id, Message{Kind: HandOver, Epoch: c.epoch, Seq: uint64(successor.peer)})
	}
	c.becomeLooking(reason)
	c.event(offered)
	return true
}

// successor returns the best follower to transfer leadership to, or nil if none can take over. Like an election, it
// prefers the most records, and then the highest server number. If the argument 'wanted' is not 0, it considers only
// that server.
func (c *Core) successor(wanted zxid.ServerID) (best *link) {
	for _, l := range slices.Backward(c.lead.links) {
		if wanted != 0 && l.peer != wanted {
			continue
		}
		if !c.synced(l) || !l.hasVoteIn(c.members.committed.c) {
			continue
		}
		if best == nil || l.matched > best.matched {
			best = l
		}
	}
	return best
}

// onHandOver handles a leadership transfer: the leader has named its successor, so this server stops following it. The
// name is only a hint about whom to follow; discovery decides.
func (c *Core) onHandOver(m *Message) {
	if !c.inEpoch(m) || m.Seq == 0 {
		return
	}
	from := c.leader
	c.becomeLooking(fmt.Sprintf("server %d hands over its leadership", from))
	c.event(Event{Kind: LeadershipOffered, Server: zxid.ServerID(m.Seq), Epoch: m.Epoch})
}

// bindNewDirectory lets a voter that returned with a new data directory vote again, by proposing a configuration that
// names the new directory. Call it once the voter has caught up. That configuration must commit without the voter's own
// vote (rule votes-belong-to-directories). The server must run at the address that is recorded for the voter
// (rule a-number-is-no-identity).
func (c *Core) bindNewDirectory(l *link) {
	cfg := c.members.newest()
	m := cfg.Member(l.peer)
	if m == nil || !m.Voter || m.Incarnation == l.incarnation {
		return
	}
	if c.members.pending() || !c.CanPropose() {
		return // the next review tries again
	}
	if c.opt.AtAddress != nil && !c.opt.AtAddress(m, l.incarnation) {
		return
	}
	next := Configuration{Cluster: cfg.Cluster, Members: slices.Clone(cfg.Members), Table: cfg.Table}
	next.Member(l.peer).Incarnation = l.incarnation
	c.noteDeviation(deviation.NewDirectory)
	c.propose(c.last+1, record.Config, func(dst []byte) []byte { return AppendConfiguration(dst, &next) })
}
