package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/internal/latency"
)

// Traffic returns the traffic since the start or the last ResetTraffic, and the number of unanswered
// requests. It also does the work of FlushConnCounters, so that a probe visits each connection only once.
func (s *Service) Traffic() (t Traffic, outstanding int) {
	s.traffic.Lock()
	defer s.traffic.Unlock()
	t = s.traffic.OfClosedConns()
	s.forEachConnLocked(func(c *Conn) {
		c.stats.FlushCounters()
		c.stats.AddTo(&t)
		outstanding += c.queue.Len()
	})
	return t, outstanding
}

// ResetTraffic resets the server's counters, but not those of single connections.
func (s *Service) ResetTraffic() {
	s.traffic.Lock()
	defer s.traffic.Unlock()
	s.traffic.Reset()
	s.forEachConnLocked(func(c *Conn) { s.traffic.SubtractTrafficOf(&c.stats) })
}

// ResetConnectionStats resets the counters of all connections.
func (s *Service) ResetConnectionStats() {
	s.traffic.Lock()
	defer s.traffic.Unlock()
	s.forEachConnLocked(func(c *Conn) { s.traffic.MoveStatsFrom(&c.stats) })
}

// FlushConnCounters adds the reads since the last sweep to Counters.Reads and Counters.Namespaces.
func (s *Service) FlushConnCounters() { s.forEachConnLocked(func(c *Conn) { c.stats.FlushCounters() }) }

// forEachConnLocked calls do for each connection, with its lock held.
func (s *Service) forEachConnLocked(do func(*Conn)) {
	for _, c := range s.conns.All() {
		c.mu.Lock()
		do(c)
		c.mu.Unlock()
	}
}

// Latency returns the combined latencies of reads and writes.
func (s *Service) Latency() latency.Sum {
	s.FlushConnCounters()
	l := s.Counters.Reads.Get().Sum
	l.Merge(s.Counters.Writes.Get().Sum)
	return l
}

// SampledActivity returns an estimate of the traffic in the last seconds, with one entry for each path of a sampled frame. The
// caller adds them up.
func (s *Service) SampledActivity() []Activity { return s.sampler.Activity(s.host.Now()) }

// LongMessages returns the latest requests and replies that were near or above their size limit. The argument is their
// maximum age.
func (s *Service) LongMessages(within time.Duration) []LongMessage { return s.log.LongMessages(within) }

// RecentlyExceededQuotas returns the paths of the hard quotas that have lately refused writes of this server's clients, the
// latest first. Only operators may see them.
func (s *Service) RecentlyExceededQuotas() []string {
	return s.fullQuotas.Since(s.host.Now() - diagnosis.QuotaWindow)
}

// ForgetDeletedNamespaces frees the counters of the top-level znodes that no longer exist. The caller holds no lock.
func (s *Service) ForgetDeletedNamespaces() {
	s.state.RLock()
	defer s.state.RUnlock()
	s.Counters.Namespaces.Retain(s.hasNamespace)
}

// hasNamespace reports whether the root has a child with this name. The state is locked.
func (s *Service) hasNamespace(name string) bool {
	_, exists := s.state.Current().Tree.Subtree("/" + name)
	return exists
}
