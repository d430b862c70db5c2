package clients

import "sync"

// A recipe that runs in the background, such as Curator's LeaderLatch or kazoo's DataWatch, stops at an error until its client
// reconnects. So if a connection got an error for a watch or a lock, the server closes it once memory is free again. Its
// session continues (decision 32).

// reconnectLimits has a number of bytes for each Part. The connection is closed when the usage of that part falls below it;
// 0 for never.
type reconnectLimits [parts]int64

func (r *reconnectLimits) isDue(usage *[parts]Usage) bool {
	for part, below := range r {
		if usage[part].Bytes < below {
			return true
		}
	}
	return false
}

// highestReconnectLimits has the highest reconnectLimits of all connections, so that a sweep seldom has to visit them. Its
// lock may be taken while any other is held.
type highestReconnectLimits struct {
	mu      sync.Mutex
	highest reconnectLimits
}

func (h *highestReconnectLimits) add(r reconnectLimits) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for part, below := range r {
		h.highest[part] = max(h.highest[part], below)
	}
}

func (h *highestReconnectLimits) take() reconnectLimits {
	h.mu.Lock()
	defer h.mu.Unlock()
	highest := h.highest
	h.highest = reconnectLimits{}
	return highest
}

// reconnectBelow makes a later sweep close the connection, once the part uses fewer than these bytes. mu is held.
func (c *Conn) reconnectBelow(part Part, bytes int64) {
	c.reconnectLimits[part] = bytes
	c.s.highestReconnectLimits.add(c.reconnectLimits)
}

// reconnectRefusedClients closes the connections for which memory is free again. The caller holds no lock.
func (s *Service) reconnectRefusedClients() {
	highest := s.highestReconnectLimits.take()
	if highest == (reconnectLimits{}) {
		return
	}
	usage := s.Memory()
	if !highest.isDue(&usage) {
		s.highestReconnectLimits.add(highest)
		return
	}
	for _, c := range s.directory.all() {
		c.mu.Lock()
		switch {
		case c.stage >= draining:
		case c.reconnectLimits.isDue(&usage):
			s.refused("a client was disconnected, so that it asks again for the watches or locks that were refused",
				refusal{client: c.remote})
			c.closeWhenSent()
		default:
			s.highestReconnectLimits.add(c.reconnectLimits)
		}
		c.mu.Unlock()
	}
}
