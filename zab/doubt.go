package zab

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// Doubt says why this leader cannot count on a voter for the next write; "" if it can. The voter must have the records
// up to z on its disk.
func (c *Core) Doubt(id zxid.ServerID, z zxid.Zxid) string {
	incarnation := c.opt.Incarnation
	if id == c.opt.Self {
		if c.Stuck() {
			return "has a stuck disk"
		}
	} else {
		l := c.lead.peer(id)
		if l == nil {
			return "is not connected"
		}
		switch {
		case !c.answers(l):
			return "does not answer"
		case !l.caughtUp():
			return "is catching up"
		case !c.synced(l):
			return "is not in sync"
		}
		incarnation = l.incarnation
	}
	if c.members.any(func(cfg *Configuration) bool { return cfg.voter(id) && !cfg.binds(id, incarnation) }) {
		return "has a new data directory, which cannot vote yet"
	}
	if c.Acknowledged(id) < z {
		return "did not get a new write on its disk in time"
	}
	return ""
}
