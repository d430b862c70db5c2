package zab

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// Doubt returns why this leader cannot count on a voter for the next write, or "" if it can. One such reason is that
// the voter does not have the records up to z on its disk. The result is a phrase for people, such as "is catching up",
// to be printed after the server's name.
func (c *Core) Doubt(id zxid.ServerID, z zxid.Zxid) string {
	if id == c.opt.Self {
		if c.Stuck() {
			return "has a stuck disk"
		}
		return c.doubtAboutDirectory(id, c.opt.Incarnation, z)
	}
	l := c.lead.peer(id)
	switch {
	case l == nil:
		return "is not connected"
	case !c.responsive(l):
		return "does not answer"
	case !l.caughtUp():
		return "is catching up"
	case !c.synced(l):
		return "is not in sync"
	}
	return c.doubtAboutDirectory(id, l.incarnation, z)
}

// doubtAboutDirectory is the part of Doubt that is the same for the leader and its followers.
func (c *Core) doubtAboutDirectory(id zxid.ServerID, incarnation Incarnation, z zxid.Zxid) string {
	if c.members.any(func(cfg *Configuration) bool { return cfg.voter(id) && !cfg.countsVote(id, incarnation) }) {
		return "has a new data directory, which cannot vote yet"
	}
	if c.Acknowledged(id) < z {
		return "did not get a new write on its disk in time"
	}
	return ""
}
