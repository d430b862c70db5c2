package clients

// What encryption adds to ConnectionBytes. The buffer for a record grows with the longest one, and never shrinks.
const (
	tlsIdleBytes        = 14 << 10
	tlsRecordBytes      = 40 << 10 // added once the client has sent a record that is not short
	tlsShortRecordBytes = 2 << 10
)

// countTLS sets what encryption adds to the connection's memory. Only the goroutine that steps the connection calls it.
func (c *Conn) countTLS(bytes int64) {
	if before := c.tlsBytes.Load(); bytes != before {
		c.tlsBytes.Store(bytes)
		c.s.tlsBytes.Add(bytes - before)
	}
}

// Bytes estimates the memory of the connection while it is idle.
func (c *Conn) Bytes() int64 { return ConnectionBytes + c.tlsBytes.Load() }

// tlsExcessBytes returns how much of the buffers of TLS does not fit into the memory that the parts leave free. Only that counts
// toward the sessions, so a limit admits as many sessions with TLS as without, unless the server runs short (decision 44).
func (s *Service) tlsExcessBytes(withoutTLS [parts]Usage) int64 {
	if s.opt.RoomBytes == 0 {
		return 0
	}
	free := s.opt.RoomBytes
	for _, u := range withoutTLS {
		free -= u.Bytes
	}
	return max(s.tlsBytes.Load()-max(free, 0), 0)
}

// shedTLSBuffers closes idle connections whose buffers for records have grown, while these keep new sessions out. Nothing else
// frees such a buffer. The clients reconnect, and their sessions continue.
func (s *Service) shedTLSBuffers() {
	limit := s.opt.SessionsBytesMax
	if limit == 0 || s.tlsBytes.Load() == 0 {
		return
	}
	usage := s.memoryWithoutTLS()
	counted := s.tlsExcessBytes(usage)
	excess := min(counted, usage[PartSessions].Bytes+counted-limit)
	if excess <= 0 {
		return
	}
	for _, c := range s.directory.all() {
		if excess <= 0 {
			return
		}
		if c.tlsBytes.Load() <= tlsIdleBytes {
			continue
		}
		ending := c.closeIfIdle()
		if ending {
			excess -= tlsRecordBytes
		}
	}
}

// closeIfIdle closes the connection for shedTLSBuffers, unless it has requests.
func (c *Conn) closeIfIdle() (ending bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage >= draining {
		return true
	}
	if c.queue.len() > 0 || c.flow.Paused().Rule().Alive {
		return false
	}
	c.s.Counters.GrowthRefused[PartSessions].Add(1)
	c.s.refused("a client was disconnected to free its TLS buffers, because the sessions have reached their memory limit",
		refusal{client: c.remote, limit: c.s.opt.SessionsBytesMax, setting: PartSessions.setting(), metric: "growth_refused"})
	c.closeWhenSent()
	return true
}
