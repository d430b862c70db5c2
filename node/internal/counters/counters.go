// Package counters holds the figures about a server's clients that monitoring reads.
//
// Contract. Any goroutine may change or read Counters, with any lock held.
package counters

import (
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
)

// Counters count events of connections, under the names of ZooKeeper's metrics. A new counter needs no field; see metrics.go.
type Counters struct {
	Rejected      atomic.Uint64 // refused connections
	AuthFailed    atomic.Uint64
	ReplyRefused  atomic.Uint64 // replies that were too long for the client
	SlowClosed    atomic.Uint64 // connections closed because the client did not read
	Unconfirmed   atomic.Uint64 // connections closed because their lease ended
	HoldClosed    atomic.Uint64 // connections that waited for a new leader, and were then closed
	ThrottleWaits atomic.Uint64 // request_throttle_wait_count
	Throttled     atomic.Uint64 // throttled_ops
	LargeRejected atomic.Uint64 // large_requests_rejected
	TooLong       atomic.Uint64 // requests of more than FrameBytesMax, which end the connection
	Ahead         atomic.Uint64 // connections of clients that have seen a later zxid than this server
	QuotaExceeded atomic.Uint64 // writes that a quota has refused
	TooCostly     atomic.Uint64 // writes that change too much for one transaction
	TooManyOwned  atomic.Uint64 // ephemeral znodes that were refused, because their sessions have too many
	AccessRefused atomic.Uint64 // requests and events that the access rules have refused
	AccessTrials  atomic.Uint64 // requests and events that dry-run rules (trial = true) would have refused
	GrowthRefused [usage.Parts]atomic.Uint64
	Namespaces    Namespaces
	Operations    Operations
	Opened        atomic.Uint64 // connections
	Ended         atomic.Uint64 // connections
	Renewed       atomic.Uint64 // sessions that continued on a new connection
	Silent        atomic.Uint64 // connections without a connect request in time
	BadHandshakes atomic.Uint64 // failed TLS handshakes
	Handshaking   atomic.Int64  // connections that are in the middle of a TLS handshake
	WatchBytes    atomic.Uint64 // bytes of the watch events that were sent
	Replays       atomic.Uint64 // renewals of watches for which the server replayed any missed events
	ReplaysShort  atomic.Uint64 // renewals for which the history did not reach back far enough
	Reads, Writes latency.Meter
	Watchers      [5]latency.Numbers                        // how many clients each event was for, by its type
	Ensemble      struct{ Right, Wrong, Any atomic.Uint64 } // requests with the name of an ensemble

	ReadsWithoutPings latency.Meter // for people; Reads includes pings, as in ZooKeeper

	declared [metricsMax]atomic.Uint64 // the metrics that have no field of their own
}
