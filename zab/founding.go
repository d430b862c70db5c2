package zab

import (
	"cmp"
	"crypto/sha256"
	"slices"
)

// maybeFound prepares the configuration of a new cluster if every voter of the node table is connected, has no
// history, and has the same table (rule found-together).
func (c *Core) maybeFound() {
	for _, m := range c.opt.Table {
		if !m.Voter || m.ID == c.opt.Self {
			continue
		}
		l := c.lead.peer(m.ID)
		if l == nil || !l.introduced() || !l.empty {
			return
		}
		if l.table != c.opt.TableHash {
			c.event(Event{Kind: TableDiffers, Server: m.ID})
			return
		}
	}
	c.lead.foundingConfig = c.foundingConfig()
}

// allFounders reports whether has is true for the links of all other voters of the cluster that this leader is founding (rule
// found-together). A majority is not enough: a server that has said that it is empty, but has promised nothing, may since
// have joined a cluster of which it now has the only copy.
func (c *Core) allFounders(has func(*link) bool) bool {
	cfg := c.lead.foundingConfig
	for _, m := range cfg.Members {
		if !m.Voter || m.ID == c.opt.Self {
			continue
		}
		l := c.lead.peer(m.ID)
		if l == nil || !l.hasVoteIn(cfg) || !has(l) {
			return false
		}
	}
	return true
}

// foundingConfig returns the configuration of a new cluster. The cluster id is a hash of the founders'
// data directories, so no two clusters share one.
func (c *Core) foundingConfig() *Configuration {
	cfg := &Configuration{Members: c.table(), Table: cmp.Or(c.opt.TableHash, noTable)}
	h := sha256.New()
	for i := range cfg.Members {
		m := &cfg.Members[i]
		if m.ID == c.opt.Self {
			m.Incarnation = c.opt.Incarnation
		} else if l := c.lead.peer(m.ID); l != nil {
			m.Incarnation = l.incarnation
		}
		h.Write(m.Incarnation[:])
	}
	copy(cfg.Cluster[:], h.Sum(nil))
	return cfg
}

// table returns the members in the node table, with their complete addresses.
func (c *Core) table() []Member {
	members := slices.Clone(c.opt.Table)
	for i := range members {
		members[i].Address = c.address(&members[i])
	}
	return members
}

func (c *Core) address(m *Member) string {
	if c.opt.Complete == nil {
		return m.Address
	}
	return c.opt.Complete(m)
}
