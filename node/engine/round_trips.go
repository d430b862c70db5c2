package engine

import (
	"time"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// roundTrip measures the distance to another server with heartbeats, which never wait behind records. Each heartbeat has its
// sender's time, and returns the time of the last one in the other direction, plus how long that one was held. So the two
// clocks need not agree.
type roundTrip struct {
	sent    time.Duration // by the other server's clock: when it sent its last heartbeat
	arrived time.Duration
	mean    time.Duration // 0 until it is measured
}

// roundTripMax limits a measurement. A longer one is an outage, and says nothing about distance.
const roundTripMax = 3 * time.Second

// stamp adds the times to a heartbeat for a server.
func (e *Engine) stamp(to zxid.ServerID, m *election.Message) {
	now := e.host.Now()
	m.Sent = int64(now)
	if r := e.roundTrips[to]; r != nil {
		m.Echo = int64(r.sent + now - r.arrived)
	}
}

// timeHeartbeat reads the times of a heartbeat. Releases before 0.4.0 send none.
func (e *Engine) timeHeartbeat(m *election.Message, arrived time.Duration) {
	if m.Sent == 0 || !e.replica.Election().Knows(m.From) {
		return
	}
	r := e.roundTrips[m.From]
	if r == nil {
		r = &roundTrip{}
		e.roundTrips[m.From] = r
	}
	r.sent, r.arrived = time.Duration(m.Sent), arrived
	took := arrived - time.Duration(m.Echo)
	switch {
	case m.Echo == 0 || took <= 0 || took > roundTripMax:
		return
	case r.mean == 0:
		r.mean = took
	default:
		r.mean += (took - r.mean) / 8
	}
	e.replica.SetRoundTrip(m.From, clock.Millis(r.mean/time.Millisecond))
}

// RoundTrip returns the recent round trip to a server, or 0 if it is not known. Only the event loop may call it.
func (e *Engine) RoundTrip(id zxid.ServerID) time.Duration {
	if r := e.roundTrips[id]; r != nil && e.host.Now()-r.arrived < roundTripMax {
		return r.mean
	}
	return 0
}
