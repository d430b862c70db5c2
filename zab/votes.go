package zab

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// This file says whose votes count. A vote belongs to a data directory, not to a server number
// (rule votes-belong-to-directories), and two configurations are in force while the members change.

// isVoter reports whether id is a voter, whatever its data directory.
func (c *Core) isVoter(id zxid.ServerID) bool {
	cfg := c.members.newest()
	if cfg == nil {
		cfg = &Configuration{Members: c.opt.Table}
	}
	return cfg.voter(id)
}

// hasHadVote reports whether the cluster has recorded a data directory for a member. It has none for a server that
// still ran ZooKeeper when the others bootstrapped the cluster.
func (c *Core) hasHadVote(id zxid.ServerID) bool {
	return c.members.any(func(cfg *Configuration) bool {
		m := cfg.Member(id)
		return m != nil && m.Incarnation != Incarnation{}
	})
}

// hasVoteIn reports whether cfg counts this server's own vote.
func (c *Core) hasVoteIn(cfg *Configuration) bool {
	return cfg.countsVote(c.opt.Self, c.opt.Incarnation)
}

// hasVote reports whether a configuration in force counts this server's vote. Even if a pending configuration removes
// this server, the server may still have to lead, because it can be the only one that has the record with that
// configuration.
func (c *Core) hasVote() bool {
	return c.members.any(c.hasVoteIn)
}

// peerHasVote reports whether a configuration in force counts l's vote. While a cluster is being bootstrapped, no
// configuration is in force, and every server counts.
func (c *Core) peerHasVote(l *link) bool {
	configs := c.members.inForce()
	for _, config := range configs {
		if l.hasVoteIn(config.c) {
			return true
		}
	}
	return len(configs) == 0
}

// quorumOfLinks counts this leader and the links for which the function 'has' returns true. It reports whether they are
// a quorum of every configuration in force (rule quorum-of-promises). To bootstrap a cluster, all voters are needed.
func (c *Core) quorumOfLinks(has func(*link) bool) bool {
	if c.lead.bootstrapConfig != nil {
		return c.allBootstrapVoters(has)
	}
	configs := c.members.inForce()
	for _, config := range configs {
		agrees := func(m *Member) bool {
			if m.ID == c.opt.Self {
				return c.hasVoteIn(config.c)
			}
			l := c.lead.peer(m.ID)
			return l != nil && l.hasVoteIn(config.c) && has(l)
		}
		if !config.c.Quorum(agrees) {
			return false
		}
	}
	return len(configs) > 0
}
