package zab

import (
	"cmp"
	"crypto/sha256"
	"slices"
)

// maybeBootstrap prepares the configuration of a new cluster if every voter of the node table is connected, has no
// history, and has the same table. The rules call bootstrapping "founding" (rule found-together).
func (c *Core) maybeBootstrap() {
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
	c.lead.bootstrapConfig = c.bootstrapConfig()
}

// allBootstrapVoters reports whether the function 'has' returns true for the link of every other voter of the cluster
// that this leader is bootstrapping (rule found-together). A majority is not enough. A server that reported an empty
// log, but has not promised this epoch, may since have joined another cluster, and may now hold the only copy of that
// cluster's data.
func (c *Core) allBootstrapVoters(has func(*link) bool) bool {
	cfg := c.lead.bootstrapConfig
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

// bootstrapConfig returns the configuration of a new cluster. The cluster id is a hash of the incarnations of its first
// members' data directories, so no two clusters share an id.
func (c *Core) bootstrapConfig() *Configuration {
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
