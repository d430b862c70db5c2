package engine

import (
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/latency"
)

// LongFsync is a time that a healthy disk seldom needs for an fsync. The histogram of fsyncs has no bound near it.
const LongFsync = 100 * time.Millisecond

// Counters hold the engine's statistics.
type Counters struct {
	// Elections counts how often this server began to look for a leader. Diffs and Snaps count how often it synchronized a
	// follower with records, and with a snapshot.
	Elections, Diffs, Snaps atomic.Uint64
	Fsync, Snapshot         latency.Meter   // how long it took to fsync the log, and to write a snapshot
	Pauses                  latency.Meter   // pauses of the event loop that were longer than clock.PauseMax
	SlowFsyncs              atomic.Uint64   // fsyncs that took at least slowFsync
	LongFsyncs              atomic.Uint64   // fsyncs that took more than LongFsync
	Applied                 atomic.Uint64   // records that were applied
	Received                atomic.Uint64   // records that were received from a leader
	Learned                 atomic.Uint64   // records that were applied while another server led
	Batches                 latency.Numbers // records that one fsync covered
	Expired                 atomic.Uint64   // sessions that this server expired
	ExpiredInUse            atomic.Uint64   // the same, without those whose logins were refused
	Scrubs                  atomic.Uint64   // complete checks of all stored files for damage
	Proposals               Proposals
	FollowerSync            latency.Meter // how long a voter took from choosing a leader until it served clients
	ObserverSync            latency.Meter // the same, as an observer
	Looking                 latency.Meter // how long each search for a leader took, until clients were served
	LookingToLead           latency.Meter // the same, for searches after which this server led
	Holds                   latency.Meter // how long clients waited, still connected, for a new leader
	Resent                  atomic.Uint64 // transactions that were sent late or again
	LeadsSince              atomic.Int64  // when it became leader, by the server's clock; 0 if it is not leader
}
