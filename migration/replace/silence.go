package replace

import (
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/zab"
)

// silences measures how long nothing has arrived on each link to another stand-in. Stand-ins of all versions repeat
// their status every second, and the transport reports progress while a history is being sent. So a silent link is
// dead, although the kernel would keep it open for a quarter of an hour.
type silences struct {
	// byLink grows with ticks instead of the clock, so that a pause of this server does not count against the others.
	// Only the stand-in's goroutine uses it.
	byLink map[zab.LinkID]time.Duration
	// storing is above 0 while this server writes or verifies a received history. The sender is blocked during that
	// time, and cannot send its status.
	storing atomic.Int32
}

// excuseSender stops counting the silence of the server that sends a history, until the returned function is called.
func (s *silences) excuseSender() (done func()) {
	s.storing.Add(1)
	return func() { s.storing.Add(-1) }
}

// closeSilentLinks closes the links that have been silent for too long. It is called at each tick. Of the two servers,
// the one with the lower number then connects again.
func (s *server) closeSilentLinks() {
	silences := &s.links.silences
	if history := s.links.expected.Load(); history != nil && silences.storing.Load() > 0 {
		delete(silences.byLink, history.link)
	}
	limit := s.ensemble.silenceLimit(s.ensemble.SyncLimit, syncTicks)
	for from, id := range s.links.linked {
		silences.byLink[id] += tickEvery
		if silences.byLink[id] <= limit {
			continue
		}
		s.Log.Warn().Int64("peer", s.ensemble.Theirs(from)).Dur("silent_for", limit).
			Msg("another server has stopped answering; closing the connection to it")
		delete(silences.byLink, id)
		s.links.transport.CloseLink(id)
	}
}
