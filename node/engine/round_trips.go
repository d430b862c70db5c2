package engine

import (
	"time"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// addTimingAndDiskStats adds timestamps to a heartbeat, with which both servers measure their round trip. It also adds the speed
// and the space of the disk.
func (e *Engine) addTimingAndDiskStats(to zxid.ServerID, m *election.Message) {
	now := e.host.Now()
	m.Sent = int64(now)
	m.SyncTime = int64(e.fsyncTime.Get())
	m.TreeRoom = e.disk.SpaceGauge().EnforcedTreeLimitBytes()
	e.members.roster.withLock(func(r *roster.Roster) { m.Echo = int64(r.HeartbeatEcho(to, roster.Nanos(now))) })
}

// measureRoundTrip reads the times of a heartbeat. It ignores one that has none.
func (e *Engine) measureRoundTrip(m *election.Message, arrived time.Duration) {
	if m.Sent == 0 || !e.replica.Election().Knows(m.From) {
		return
	}
	var mean roster.Nanos
	var measured bool
	e.members.roster.withLock(func(r *roster.Roster) {
		mean, measured = r.ObserveHeartbeat(m.From, roster.Nanos(m.Sent), roster.Nanos(m.Echo), roster.Nanos(arrived))
	})
	if measured {
		e.replica.SetRoundTrip(m.From, clock.Millis(time.Duration(mean).Milliseconds()))
		e.distances.ObserveHeartbeat(m.From, time.Duration(mean), time.Duration(m.SyncTime), arrived)
	}
}

// RoundTrip returns the recent round trip to a server, or 0 if it is not known.
func (e *Engine) RoundTrip(id zxid.ServerID) (took time.Duration) {
	now := roster.Nanos(e.host.Now())
	e.members.roster.withLock(func(r *roster.Roster) { took = time.Duration(r.RoundTrip(id, now)) })
	return took
}

// updateIdleWriteLatency estimates how long a write takes on an idle cluster. The limits for the clients' writes in flight
// depend on that; see package window.
func (e *Engine) updateIdleWriteLatency() {
	core := e.replica.Core()
	if members := core.Configuration(); members != nil {
		leader, _ := core.Leader()
		e.state.IdleWriteLatency().SetEstimate(e.distances.EstimateWriteLatency(members, e.opt.Self.ID, leader, e.fsyncTime.Get(), e.lastTick))
	}
}
