package zab

import (
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/internal/nodetable"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file is not part of the protocol. It tells package nodetable about the cluster, and turns its decisions into
// ordinary changes of members and leadership transfers.

// yieldInterval limits how often a leader transfers leadership to a server with another node table, because that server
// may be unable to lead.
const yieldInterval clock.Millis = 30_000

// followTable takes the next step toward the members that the node tables ask for.
func (c *Core) followTable() {
	if !c.CanPropose() || c.members.pending() {
		return
	}
	if cfg := c.members.newest(); cfg.AwaitsVoters() && !c.tableAddsVoters() {
		c.proposeMembers(&Configuration{Cluster: cfg.Cluster, Members: slices.Clone(cfg.Members), Table: noTable})
		return
	}
	situation := c.tableSituation()
	step := situation.Next()
	switch step.Action {
	case nodetable.Wait:
	case nodetable.Follow:
		next, err := c.nextConfiguration(membersOf(step.Rows))
		if err != nil {
			return // the next review tries again
		}
		next.Table = c.opt.TableHash
		if situation.Request() != nil {
			c.event(Event{Kind: TableFollowed, Count: len(next.Members)})
		}
		c.proposeMembers(next)
	case nodetable.Readdress:
		cfg := c.members.newest()
		next := &Configuration{Cluster: cfg.Cluster, Members: slices.Clone(cfg.Members), Table: cfg.Table}
		for _, row := range step.Rows {
			next.Member(row.ID).Address = row.Address
		}
		c.proposeMembers(next)
	case nodetable.Yield:
		c.yieldTo(step.Successors)
	}
}

// tableAddsVoters reports whether this server has a node table with other voters.
func (c *Core) tableAddsVoters() bool {
	isOtherVoter := func(m Member) bool { return m.Voter && m.ID != c.opt.Self }
	return c.opt.TableHash != 0 && slices.ContainsFunc(c.opt.Table, isOtherVoter)
}

// yieldTo transfers leadership to the first of these servers that can take over.
func (c *Core) yieldTo(successors []zxid.ServerID) {
	if c.now < c.nextYieldAt {
		return
	}
	for _, id := range successors {
		handedOver := c.HandOver(id, "most voters were started with another node table")
		if handedOver {
			c.nextYieldAt = c.now + yieldInterval
			return
		}
	}
}

// SetTable replaces Options.Table and Options.TableHash, as a restart would. A follower reconnects to its leader,
// because it sends the hash only in follower_info.
func (c *Core) SetTable(table []Member, hash uint64) {
	if c.opt.EarlierTables != nil {
		var listed []zxid.ServerID
		for _, m := range c.opt.Table {
			listed = append(listed, m.ID)
		}
		c.opt.EarlierTables = maps.Clone(c.opt.EarlierTables) // the caller owns the original
		c.opt.EarlierTables[c.opt.TableHash] = listed
	}
	c.opt.Table = table
	c.opt.TableHash = hash
	c.membersAtStart, c.beganEmpty = nil, false
	c.noteMembersAtStart()
	if l := c.follow.link; c.role == Following && l != nil {
		c.closeLink(l.id)
		c.LinkDown(l.id)
	}
}

// noteMembersAtStart remembers the members that a server finds when it first serves, if it could not recover them from its disk.
func (c *Core) noteMembersAtStart() {
	cfg := c.members.committed.c
	if c.membersAtStart != nil || cfg == nil {
		return
	}
	c.membersAtStart = cfg.Members
	// A new server may get no data until a reconfig has added it. Its table then dates from before that change. A member
	// that has only lost its disk is told apart by the configuration, which still names its earlier data directory.
	if own := cfg.Member(c.opt.Self); c.beganEmpty && own != nil && (own.Incarnation == Incarnation{} || own.Incarnation == c.opt.Incarnation) {
		c.membersAtStart = slices.DeleteFunc(slices.Clone(cfg.Members), func(m Member) bool { return m.ID == own.ID })
	}
}

// tableSituation describes the committed configuration, which must exist, and what this server knows about node tables.
func (c *Core) tableSituation() nodetable.Situation {
	cfg := c.members.committed.c
	situation := nodetable.Situation{
		Self:      c.opt.Self,
		Table:     nodetable.Table{Hash: c.opt.TableHash, Incomplete: c.opt.TableIncomplete},
		Members:   c.rowsOf(cfg.Members),
		Follows:   cfg.Table,
		Unchanged: c.members.committed.at.Counter() == 0,

		SameAddress: c.opt.SameAddress,
	}
	if c.opt.TableHash != 0 && c.opt.TableHash != cfg.Table { // otherwise, as nearly always, the rows ask for nothing
		situation.Table.Rows = c.rowsOf(c.opt.Table)
		situation.Unlisted = c.unlistedMembers(cfg)
	}
	if c.opt.TableRewritten && c.membersAtStart != nil {
		situation.Table.WrittenFor = c.rowsOf(c.membersAtStart)
	}
	for i := range cfg.Members {
		if situation.Members[i].Address != cfg.Members[i].Address {
			situation.Completed = true
		}
	}
	if c.role != Leading {
		return situation
	}
	situation.Connected = make([]nodetable.Server, 0, 1+len(c.lead.links))
	situation.Connected = append(situation.Connected, nodetable.Server{
		ID:       c.opt.Self,
		Table:    c.opt.TableHash,
		Votes:    c.hasVoteIn(cfg),
		UpToDate: true,
	})
	for _, l := range c.lead.links {
		situation.Connected = append(situation.Connected, nodetable.Server{
			ID:       l.peer,
			Table:    l.table,
			Votes:    l.hasVoteIn(cfg),
			UpToDate: c.nearlyCaughtUp(l),
		})
	}
	return situation
}

// unlistedMembers returns the members of the committed configuration that the table which it follows
// is not known to list. A table that is rewritten lists all members, and so does the one with which
// they have bootstrapped the cluster.
func (c *Core) unlistedMembers(cfg *Configuration) (ids []zxid.ServerID) {
	if c.opt.EarlierTables == nil || c.opt.TableRewritten || c.members.committed.at.Counter() == 0 {
		return nil
	}
	for _, m := range cfg.Members {
		if !slices.Contains(c.opt.EarlierTables[cfg.Table], m.ID) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// rowsOf returns members with their complete addresses.
func (c *Core) rowsOf(members []Member) []nodetable.Row {
	rows := make([]nodetable.Row, 0, len(members))
	for i := range members {
		m := &members[i]
		rows = append(rows, nodetable.Row{ID: m.ID, Voter: m.Voter, Vote: m.Vote, Address: c.address(m)})
	}
	return rows
}

func membersOf(rows []nodetable.Row) (members []Member) {
	for _, row := range rows {
		members = append(members, Member{ID: row.ID, Voter: row.Voter, Vote: row.Vote, Address: row.Address})
	}
	return members
}

// TableRequest is a change of the members that a node table asks for, and what it waits for.
type TableRequest struct {
	Adds, Removes, Changes []zxid.ServerID
	// Elsewhere lists the voters that are not known to run with this table. It is set only if the voters that do run
	// with it are not a quorum. Awaits lists the servers that must be up to date before the change. Only a leader fills
	// in these fields.
	Elsewhere, Awaits []zxid.ServerID
	// TooFew is set if the table omits so many of the present voters that those it lists are not a quorum. Such a table
	// can never take effect.
	TooFew bool
}

// TableRequest returns the change that this server's node table asks for, or nil if it asks for none.
func (c *Core) TableRequest() *TableRequest {
	if c.members.committed.c == nil {
		return nil
	}
	situation := c.tableSituation()
	return (*TableRequest)(situation.Request())
}
