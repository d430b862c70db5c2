package standin

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Situation tells operators which servers run what, and what to do next.
type Situation struct {
	Replaced   []zxid.ServerID // the servers that run zabkeeper, including this one
	ZooKeepers []zxid.ServerID
	Missing    []zxid.ServerID // the servers that this one cannot reach
	Leader     zxid.ServerID   // the ZooKeeper that this server follows; 0 for none
	Tolerates  bool            // a majority remains if any one more server fails
	Next       string          // what the operator should do next
}

// Situation describes the ensemble as this server sees it.
func (c *Core) Situation() (situation Situation) {
	situation.Leader = c.Leader()
	// Find the ZooKeeper to replace next. Observers come first, because they need a ZooKeeper that leads.
	next := zxid.ServerID(0)
	for _, m := range c.options.Members {
		switch {
		case m.ID == c.options.Self || c.peers[m.ID] != nil:
			situation.Replaced = append(situation.Replaced, m.ID)
		case c.ranZooKeeper[m.ID] || m.ID == situation.Leader:
			situation.ZooKeepers = append(situation.ZooKeepers, m.ID)
			if m.ID != situation.Leader && (next == 0 || !m.Voter && c.isVoter(next)) {
				next = m.ID
			}
		default:
			situation.Missing = append(situation.Missing, m.ID)
		}
	}
	situation.Tolerates = situation.Leader != 0 && c.toleratesOneFailure()
	situation.Next = c.advice(&situation, next)
	return situation
}

// advice returns what the operator should do next. It names a ZooKeeper to replace only if all replaced voters follow
// the leader, and every replaced server could continue without ZooKeeper.
func (c *Core) advice(situation *Situation, next zxid.ServerID) string {
	behind := zxid.ServerID(0)
	for _, id := range situation.Replaced {
		if why := c.statusOf(id).Obstacle; why != "" {
			return fmt.Sprintf("stop no ZooKeeper, because server %d could not continue without one: %s", c.options.Theirs(id), why)
		}
		if behind == 0 && c.isVoter(id) && !c.counts(id) {
			behind = id
		}
	}
	switch waits := c.waitsFor(); {
	case len(waits) > 1:
		return fmt.Sprintf("start zabkeeper on %s: they may know whether the servers have already left the ensemble",
			c.nameServers(waits))
	case len(waits) == 1:
		return fmt.Sprintf("start zabkeeper on %s: it may know whether the servers have already left the ensemble",
			c.nameServers(waits))
	case situation.Leader == 0 && len(situation.Missing) > 0:
		return "the servers have no leader; start " + c.nameServers(situation.Missing)
	case situation.Leader == 0:
		return "wait: the servers are looking for a leader"
	case behind != 0:
		return fmt.Sprintf("wait until server %d follows the leader", c.options.Theirs(behind))
	case !situation.Tolerates && len(situation.Missing) > 0:
		return fmt.Sprintf("start %s before you stop another one", c.nameServers(situation.Missing))
	case next != 0:
		return fmt.Sprintf("replace ZooKeeper on server %d", c.options.Theirs(next))
	}
	return fmt.Sprintf("replace ZooKeeper on server %d, the leader; the other servers then continue without ZooKeeper",
		c.options.Theirs(situation.Leader))
}

// nameServers returns a text such as "server 1 and server 3".
func (c *Core) nameServers(ids []zxid.ServerID) string {
	var names []string
	for _, id := range ids {
		names = append(names, "server "+strconv.FormatInt(c.options.Theirs(id), 10))
	}
	return strings.Join(names, " and ")
}

// statusOf returns nil unless the server is this one, or a connected stand-in.
func (c *Core) statusOf(id zxid.ServerID) *Status {
	if id == c.options.Self {
		return &c.self
	}
	return c.peers[id]
}

// counts reports whether a server counts toward the majority of the ZooKeeper that this server follows.
func (c *Core) counts(id zxid.ServerID) bool {
	if s := c.statusOf(id); s != nil {
		return s.Role == Following && s.Leader == c.Leader() && !s.Behind
	}
	return c.ranZooKeeper[id] || id == c.Leader()
}

// toleratesOneFailure reports whether a majority remains if any one voter fails.
func (c *Core) toleratesOneFailure() bool {
	for _, failed := range c.options.Members {
		if !c.quorum(func(id zxid.ServerID, _ *Status) bool { return id != failed.ID && c.counts(id) }) {
			return false
		}
	}
	return true
}

// waitsFor returns the unreachable servers that this server's bootstrap record names. They may know whether that record
// has already started a cluster.
func (c *Core) waitsFor() (founders []zxid.ServerID) {
	f := c.self.Disk.Founding
	if f == nil || c.self.Role == Ended {
		return nil
	}
	for _, m := range c.options.Members {
		if m.ID != c.options.Self && c.peers[m.ID] == nil && f.isFounder(m.ID) {
			founders = append(founders, m.ID)
		}
	}
	return founders
}

// Obstacle records why this server could not start without ZooKeeper; "" if it could. With an obstacle, the server
// takes no part in a bootstrap, so that ZooKeeper can still be put back. If its files are fenced already, it has to
// continue, and the obstacle is ignored.
func (c *Core) Obstacle(why string) {
	c.self.Obstacle = why
	if c.self.Disk.Founding != nil {
		c.self.Obstacle = ""
	}
}
