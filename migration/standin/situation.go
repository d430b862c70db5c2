package standin

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Situation tells operators which servers run what, and what to do next.
type Situation struct {
	Replaced   []zxid.ServerID // that run zabkeeper, with this one
	ZooKeepers []zxid.ServerID
	Missing    []zxid.ServerID // that this server cannot reach
	Leader     zxid.ServerID   // the ZooKeeper that this server follows; 0 for none
	Tolerates  bool            // that any one more server fails
	Next       string          // a sentence
}

// Situation describes the ensemble as this server sees it.
func (c *Core) Situation() (s Situation) {
	s.Leader = c.Leader()
	next := zxid.ServerID(0) // the ZooKeeper to replace next: observers first, because they need a ZooKeeper that leads
	for _, m := range c.opt.Members {
		switch {
		case m.ID == c.opt.Self || c.peers[m.ID] != nil:
			s.Replaced = append(s.Replaced, m.ID)
		case c.ran[m.ID] || m.ID == s.Leader:
			s.ZooKeepers = append(s.ZooKeepers, m.ID)
			if m.ID != s.Leader && (next == 0 || !m.Voter && c.isVoter(next)) {
				next = m.ID
			}
		default:
			s.Missing = append(s.Missing, m.ID)
		}
	}
	s.Tolerates = s.Leader != 0 && c.tolerates()
	switch waits := c.waitsFor(); {
	case waits != 0:
		s.Next = fmt.Sprintf("start zabkeeper on server %d: it may know whether the servers have already left the ensemble", c.opt.Theirs(waits))
	case s.Leader == 0 && len(s.Missing) > 0:
		s.Next = fmt.Sprintf("the servers have no leader; start server %d", c.opt.Theirs(s.Missing[0]))
	case s.Leader == 0:
		s.Next = "wait: the servers are looking for a leader"
	case !s.Tolerates && len(s.Missing) > 0:
		s.Next = fmt.Sprintf("start server %d before you stop another one", c.opt.Theirs(s.Missing[0]))
	case next != 0:
		s.Next = fmt.Sprintf("replace ZooKeeper on server %d", c.opt.Theirs(next))
	default:
		s.Next = fmt.Sprintf("replace ZooKeeper on server %d, the leader; the other servers then continue without ZooKeeper", c.opt.Theirs(s.Leader))
	}
	return s
}

// tolerates reports whether a majority remains if any one voter fails.
func (c *Core) tolerates() bool {
	for _, failed := range c.opt.Members {
		var count quorum.Count
		for _, m := range c.opt.Members {
			if m.Voter {
				up := m.ID == c.opt.Self || c.peers[m.ID] != nil || c.ran[m.ID] || c.link != nil && c.link.Server == m.ID
				count.Add(m.Vote, up && m.ID != failed.ID)
			}
		}
		if !count.Quorum() {
			return false
		}
	}
	return true
}

// waitsFor returns a founder of a record that may already have founded a cluster, but that does not run zabkeeper now; 0 if this
// server waits for none.
func (c *Core) waitsFor() zxid.ServerID {
	f := c.self.Disk.Founding
	if f == nil || c.self.Role == Ended {
		return 0
	}
	for _, m := range c.opt.Members {
		if m.ID != c.opt.Self && c.peers[m.ID] == nil && f.names(m.ID) {
			return m.ID
		}
	}
	return 0
}
