package roster

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// Nanos is a time on a server's monotonic clock, or a duration, in nanoseconds.
type Nanos int64

// roundTrip measures the round-trip time to another server with heartbeats, which never wait behind records. Each
// heartbeat has its sender's time. It also echoes the time in the last heartbeat from the other direction, plus how
// long ago that heartbeat arrived. So the two clocks need not agree.
type roundTrip struct {
	sent    Nanos // by the other server's clock: when it sent its last heartbeat; 0 before the first
	arrived Nanos // by this server's clock: when that heartbeat arrived
	mean    Nanos // 0 until it is measured
}

// roundTripMax limits a measurement to 3 seconds. A longer one is an outage, and says nothing about distance.
const roundTripMax Nanos = 3e9

// HeartbeatEcho returns the time to echo in a heartbeat to a server; 0 if no heartbeat from that server has arrived.
func (r *Roster) HeartbeatEcho(to zxid.ServerID, now Nanos) Nanos {
	trip := &r.find(to).roundTrip
	if trip.sent == 0 {
		return 0
	}
	return trip.sent + now - trip.arrived
}

// ObserveHeartbeat notes the times of a heartbeat. If they measure a round trip, it returns the new mean.
func (r *Roster) ObserveHeartbeat(from zxid.ServerID, sent, echo, arrived Nanos) (mean Nanos, measured bool) {
	trip := &r.findOrAdd(from).roundTrip
	trip.sent = sent
	trip.arrived = arrived
	took := arrived - echo
	if echo == 0 || took <= 0 || took > roundTripMax {
		return 0, false
	}
	if trip.mean == 0 {
		trip.mean = took
	} else {
		trip.mean += (took - trip.mean) / 8
	}
	return trip.mean, true
}

// RoundTrip returns the recent round trip to a server, or 0 if it is not known.
func (r *Roster) RoundTrip(id zxid.ServerID, now Nanos) Nanos {
	trip := &r.find(id).roundTrip
	if now-trip.arrived >= roundTripMax {
		return 0
	}
	return trip.mean
}
