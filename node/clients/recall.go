package clients

import "sync"

// A recipe that runs in the background, such as Curator's LeaderLatch or kazoo's DataWatch, stops at an error until its client
// reconnects. So a connection that got an error for a watch or a lock is recalled: the server closes it once there is room again. Its
// session continues (decision 32).

// recall says, for each Part, below how many bytes a connection is closed; 0 for never.
type recall [parts]int64

func (r *recall) isDue(usage *[parts]Usage) bool {
	for part, below := range r {
		if usage[part].Bytes < below {
			return true
		}
	}
	return false
}

// recalls has the highest marks of all connections, so that a sweep seldom has to visit them. Its lock may be taken while any other is
// held.
type recalls struct {
	mu      sync.Mutex
	highest recall
}

func (rs *recalls) add(r recall) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for part, below := range r {
		rs.highest[part] = max(rs.highest[part], below)
	}
}

func (rs *recalls) take() recall {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	highest := rs.highest
	rs.highest = recall{}
	return highest
}

// recallBelow has the connection closed when a part has fewer than these bytes. mu is held.
func (c *Conn) recallBelow(part Part, bytes int64) {
	c.recall[part] = bytes
	c.s.recalls.add(c.recall)
}

// recallRefused closes the connections for which there is room again. The caller holds no lock.
func (s *Service) recallRefused() {
	highest := s.recalls.take()
	if highest == (recall{}) {
		return
	}
	usage := s.Memory()
	if !highest.isDue(&usage) {
		s.recalls.add(highest)
		return
	}
	for _, c := range s.directory.all() {
		c.mu.Lock()
		switch {
		case c.stage >= draining:
		case c.recall.isDue(&usage):
			s.refused("a client was disconnected, so that it asks again for the watches or locks that were refused",
				refusal{client: c.remote})
			c.closeWhenSent()
		default:
			s.recalls.add(c.recall)
		}
		c.mu.Unlock()
	}
}
