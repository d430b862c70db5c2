package window

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// IdleWriteLatency is how long a write of this server's clients takes on an idle cluster. Only the event loop changes it.
//
// It is the longer of two times, because each has a weakness. The estimate from heartbeats stays current under heavy
// load, but misses any delay that affects only records. The latency of a lone write, which had no other write ahead of
// it in the whole cluster, includes every delay. But under heavy load there are no lone writes.
type IdleWriteLatency struct {
	estimate atomic.Int64
	lone     atomic.Int64 // the quicker of the last two lone writes, so that one slow fsync does not count
	lastLone time.Duration
}

// Get returns the baseline.
func (b *IdleWriteLatency) Get() time.Duration {
	return time.Duration(max(b.estimate.Load(), b.lone.Load()))
}

// SetEstimate changes the estimate; see PeerLatencies.EstimateWriteLatency.
func (b *IdleWriteLatency) SetEstimate(estimate time.Duration) { b.estimate.Store(int64(estimate)) }

// loneExcessMax is how far lone writes may raise the baseline above the estimate. They may have hit a stall, and a
// heavy load that follows must not keep all of that stall in its baseline.
const loneExcessMax = 100 * time.Millisecond

func (b *IdleWriteLatency) observeUnloadedWrite(took time.Duration) {
	b.lone.Store(int64(min(took, b.lastLone, b.estimated()+loneExcessMax)))
	b.lastLone = took
}

func (b *IdleWriteLatency) estimated() time.Duration { return time.Duration(b.estimate.Load()) }

// FsyncTime is how long a server needs to fsync a short batch. Only one goroutine calls Observe.
type FsyncTime struct{ nanos atomic.Int64 }

// shortBatchBytes is the size up to which the time of an fsync says more about the disk than about the load.
const shortBatchBytes = 256 << 10

// Get returns the recent mean; 0 before the first fsync.
func (s *FsyncTime) Get() time.Duration { return time.Duration(s.nanos.Load()) }

// Observe notes an fsync. A long batch can only lower the mean. If it could raise the mean, wider windows would raise
// their own target latency, because they cause longer fsyncs.
func (s *FsyncTime) Observe(took time.Duration, bytes int) {
	mean := s.Get()
	if bytes <= shortBatchBytes || took < mean {
		s.nanos.Store(int64(mean + (took-mean)/4))
	}
}

// PeerLatencies remembers what the heartbeats of other servers have shown. Only the event loop uses it.
type PeerLatencies struct{ servers map[zxid.ServerID]peerLatency }

type peerLatency struct {
	roundTrip, fsync time.Duration
	heardAt          time.Duration
}

// silenceMax is the time after which a server no longer counts toward a quorum.
const silenceMax = 500 * time.Millisecond

// ObserveHeartbeat notes a heartbeat. The fsync time is 0 if the sender does not report it.
func (d *PeerLatencies) ObserveHeartbeat(id zxid.ServerID, roundTrip, fsync, now time.Duration) {
	if d.servers == nil {
		d.servers = map[zxid.ServerID]peerLatency{}
	}
	d.servers[id] = peerLatency{roundTrip, fsync, now}
}

// EstimateWriteLatency estimates the IdleWriteLatency: the round trip to the leader, plus the time until the quickest quorum has fsynced a
// record. It assumes that the leader's round trips to other servers equal this server's. It also forgets the servers
// that are not members.
func (d *PeerLatencies) EstimateWriteLatency(members *zab.Configuration, self, leader zxid.ServerID, ownFsync, now time.Duration) time.Duration {
	acknowledges := map[zxid.ServerID]time.Duration{self: ownFsync}
	times := []time.Duration{ownFsync}
	for id, server := range d.servers {
		if members.Member(id) == nil {
			delete(d.servers, id)
			continue
		}
		took := server.roundTrip + cmp.Or(server.fsync, ownFsync)
		times = append(times, took)
		if now-server.heardAt <= silenceMax {
			acknowledges[id] = took
		}
	}
	slices.Sort(times)
	quorum := slices.IndexFunc(times, func(limit time.Duration) bool {
		return members.Quorum(func(m *zab.Member) bool {
			took, heard := acknowledges[m.ID]
			return heard && took <= limit
		})
	})
	if quorum < 0 {
		quorum = len(times) - 1
	}
	return d.servers[leader].roundTrip + times[quorum]
}
