package clients

import (
	"sync"
	"sync/atomic"
)

// syncWaiters are the connections whose syncs wait for a read index.
type syncWaiters struct {
	reached atomic.Uint64 // the last completed round of read indexes

	mu      sync.Mutex
	waiting []*Conn
}

// add makes c continue when a read index is reached. c.mu is held.
func (s *syncWaiters) add(c *Conn) {
	if c.waitsForIndex {
		return
	}
	c.waitsForIndex = true
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, c)
}

func (s *syncWaiters) take() []*Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting := s.waiting
	s.waiting = nil
	return waiting
}

// ReadIndexReached answers the syncs up to this round.
func (s *Service) ReadIndexReached(round uint64) {
	// The round must never decrease, because writes that were queued behind the syncs of the reached round have already
	// been submitted.
	s.syncs.reached.Store(max(round, s.syncs.reached.Load()))
	s.ReadIndexConfirmed(round)
	s.reports.NoteApplied(round)
	for _, c := range s.syncs.take() {
		c.mu.Lock()
		c.waitsForIndex = false
		if c.stage < flushing {
			c.answerQueuedRequests()
			if c.queue.PendingSyncs() > 0 {
				s.syncs.add(c)
			}
		}
		s.markDirty(c)
		c.mu.Unlock()
	}
}

// RequestReadIndex asks the leader what is committed. The returned function reports whether this server has applied all of it.
func (s *Service) RequestReadIndex() (reached func() bool) {
	round := s.loop.ReadIndex()
	s.loop.Wake(false)
	return func() bool { return s.syncs.reached.Load() >= round }
}
