package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// followTable brings the members in line with the node table (decision 12). An edited table is only a request for a
// configuration record, so all rules for those apply. It needs a quorum of the present voters and one of the new voters
// (rule quorum-of-tables).
func (c *Core) followTable() {
	cfg, table := c.members.newest(), c.opt.TableHash
	if !c.CanPropose() || c.members.pending() {
		return
	}
	if !c.tableAsks(cfg) || !c.haveTable(cfg, table) {
		if !c.completeAddresses(cfg) {
			c.yieldToTable(cfg)
		}
		return
	}
	members := c.tableMembers()
	if len(c.awaited(cfg, members)) > 0 {
		c.takeAddress(cfg)
		return
	}
	next, err := c.nextConfiguration(members)
	if err != nil || !c.haveTable(next, table) {
		return
	}
	next.Table = table
	if c.TableRequest() != nil {
		c.event(Event{Kind: TableFollowed, Count: len(members)})
	}
	c.orderMembers(next)
}

// completeAddresses stores what members have told about their addresses since the last change. Only a server's own file may have
// its port for clients, and the server may not run while the members change. Each address changes once.
func (c *Core) completeAddresses(cfg *Configuration) bool {
	next := Configuration{Cluster: cfg.Cluster, Members: slices.Clone(cfg.Members), Table: cfg.Table}
	for i := range next.Members {
		next.Members[i].Address = c.address(&cfg.Members[i])
	}
	if slices.Equal(next.Members, cfg.Members) {
		return false
	}
	c.orderMembers(&next)
	return true
}

// takeAddress gives a server that founded its cluster without a node table the address that it has in one now. Without an
// address, no server could become a member next to it, with a table or with a command.
func (c *Core) takeAddress(cfg *Configuration) {
	own := (&Configuration{Members: c.tableMembers()}).Member(c.opt.Self)
	if len(cfg.Members) == 1 && cfg.Members[0].Address == "" && own.Address != "" {
		next := Configuration{Cluster: cfg.Cluster, Members: slices.Clone(cfg.Members), Table: cfg.Table}
		next.Members[0].Address = own.Address
		c.orderMembers(&next)
	}
}

// tableAsks reports whether this server was started with a table that the members have not been brought in line with
// yet (rule tables-ask-once).
func (c *Core) tableAsks(cfg *Configuration) bool {
	return c.opt.TableHash != 0 && c.opt.TableHash != cfg.Table && !c.opt.TableIncomplete && !c.tableOutdated(cfg)
}

// tableOutdated reports whether the members have changed since this server was started, and the file with its table too.
func (c *Core) tableOutdated(cfg *Configuration) bool {
	return c.opt.TableRewritten && c.started != nil && !slices.EqualFunc(c.started, cfg.Members, func(a, b Member) bool {
		return a.ID == b.ID && a.Voter == b.Voter
	})
}

// haveTable reports whether a quorum of cfg's voters was started with this table.
func (c *Core) haveTable(cfg *Configuration, table uint64) bool {
	return cfg.Quorum(func(m *Member) bool {
		if m.ID == c.opt.Self {
			return c.opt.TableHash == table && c.bound(cfg)
		}
		l := c.lead.peer(m.ID)
		return l != nil && l.table == table && l.counted(cfg)
	})
}

// tableMembers returns the members that the node table asks for. If an earlier version has changed the members since
// the cluster was founded, it is not known which table they follow. Then servers only join or move (decision 12).
func (c *Core) tableMembers() []Member {
	members := c.table()
	newest := c.members.committed
	if newest.c.Table != 0 || newest.at.Counter() == 0 || len(newest.c.Members) == 1 {
		return members
	}
	for _, m := range newest.c.Members {
		i, listed := slices.BinarySearchFunc(members, m.ID, func(m Member, id zxid.ServerID) int { return int(m.ID) - int(id) })
		if m.Address = c.address(&m); !listed {
			members = slices.Insert(members, i, m)
			continue
		}
		if m.Voter == members[i].Voter { // an address names the role too
			m.Address = members[i].Address
		}
		members[i] = m
	}
	return members
}

// awaited returns the voters that the change has to wait for: those that are new or have another address, and are not
// up to date here with the same table yet. Without this, a wrong address in all tables would cost a vote
// (rule new-rows-at-hand).
func (c *Core) awaited(cfg *Configuration, members []Member) (ids []zxid.ServerID) {
	for i := range members {
		m := &members[i]
		old := cfg.Member(m.ID)
		if !m.Voter || m.ID == c.opt.Self || old != nil && old.Voter && c.address(old) == m.Address {
			continue
		}
		if l := c.lead.peer(m.ID); l == nil || !c.synced(l) || l.table != c.opt.TableHash ||
			l.matched+upToDateLag < c.committed {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// yieldEvery limits how often a leader yields, because the other server may be unable to lead.
const yieldEvery clock.Millis = 30_000

// yieldToTable hands leadership to a server whose table asks for a change and has a quorum. This server was started with
// another table. If the new one removes this server, it can never be started with it (rule yield-to-the-table).
func (c *Core) yieldToTable(cfg *Configuration) {
	if c.now < c.yieldNext {
		return
	}
	for _, l := range c.lead.links {
		if t := l.table; t != 0 && t != cfg.Table && t != c.opt.TableHash && c.haveTable(cfg, t) &&
			c.HandOver(l.peer, "most voters were started with another node table") {
			c.yieldNext = c.now + yieldEvery
			return
		}
	}
}

// TableRequest is a change of the members that a node table asks for, and what it waits for.
type TableRequest struct {
	Adds, Removes, Changes []zxid.ServerID
	// Elsewhere are the voters that were not started with this table, if they are too many. Awaits are the servers
	// that have to be up to date first. Only a leader knows these.
	Elsewhere, Awaits []zxid.ServerID
	// TooFew is set if the table lacks so many voters that no quorum can ever be started with it.
	TooFew bool
}

// TableRequest returns what this server's node table asks for; nil for nothing.
func (c *Core) TableRequest() *TableRequest {
	cfg := c.members.committed.c
	if cfg == nil || !c.tableAsks(cfg) {
		return nil
	}
	r, members := &TableRequest{}, c.tableMembers()
	for _, m := range members {
		old := cfg.Member(m.ID)
		switch {
		case old == nil:
			r.Adds = append(r.Adds, m.ID)
		case old.Voter != m.Voter || !old.Vote.Equal(m.Vote) || c.address(old) != m.Address:
			r.Changes = append(r.Changes, m.ID)
		}
	}
	for _, m := range cfg.Members {
		if (&Configuration{Members: members}).Member(m.ID) == nil {
			r.Removes = append(r.Removes, m.ID)
		}
	}
	if len(r.Adds)+len(r.Changes)+len(r.Removes) == 0 {
		return nil
	}
	r.TooFew = !cfg.Quorum(func(m *Member) bool { return !slices.Contains(r.Removes, m.ID) })
	if c.role != Leading {
		return r
	}
	if !c.haveTable(cfg, c.opt.TableHash) {
		for _, v := range cfg.Voters() {
			if l := c.lead.peer(v.ID); v.ID != c.opt.Self && (l == nil || l.table != c.opt.TableHash) {
				r.Elsewhere = append(r.Elsewhere, v.ID)
			}
		}
	}
	r.Awaits = c.awaited(cfg, members)
	return r
}
