// Package counters holds the figures about a server's clients that monitoring reads.
//
// Contract. Any goroutine may change or read Counters, with any lock held. Package clients exports that type, so its fields are frozen.
package counters

import (
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/node/latency"
)

// Counters count events of connections, under the names of ZooKeeper's metrics.
type Counters struct {
	Rejected      atomic.Uint64 // refused connections
	AuthFailed    atomic.Uint64
	ReplyRefused  atomic.Uint64 // replies that were too long for the client
	SlowClosed    atomic.Uint64 // connections closed because the client did not read
	Unconfirmed   atomic.Uint64 // connections closed because their lease ended
	HoldClosed    atomic.Uint64 // connections that were kept without a leader, and then closed
	ThrottleWaits atomic.Uint64 // request_throttle_wait_count
	Throttled     atomic.Uint64 // throttled_ops
	LargeRejected atomic.Uint64 // large_requests_rejected
	TooLong       atomic.Uint64 // requests of more than FrameBytesMax, which end the connection
	Ahead         atomic.Uint64 // connections of clients that have seen a later zxid than this server
	QuotaExceeded atomic.Uint64 // writes that a quota has refused
	TooCostly     atomic.Uint64 // writes that change too much for one transaction
	TooManyOwned  atomic.Uint64 // ephemeral znodes that were refused, because their sessions have too many
	AccessRefused atomic.Uint64 // requests and events that the access rules have refused
	AccessTrials  atomic.Uint64 // those that rules on trial would have refused
	GrowthRefused [usage.Parts]atomic.Uint64
	Namespaces    Namespaces
	Opened        atomic.Uint64 // connections
	Ended         atomic.Uint64 // connections
	Renewed       atomic.Uint64 // sessions that continued on a new connection
	Silent        atomic.Uint64 // connections without a connect request in time
	BadHandshakes atomic.Uint64 // failed TLS handshakes
	Handshaking   atomic.Int64  // connections that have begun a handshake of TLS and not completed it
	WatchBytes    atomic.Uint64 // bytes of the watch events that were sent
	Replays       atomic.Uint64 // renewals of watches that got missed events, if there were any
	ReplaysShort  atomic.Uint64 // renewals for which the history did not reach back far enough
	Reads, Writes latency.Meter
	Watchers      [5]latency.Numbers                        // how many clients each event was for, by its type
	Ensemble      struct{ Right, Wrong, Any atomic.Uint64 } // requests with the name of an ensemble
}

// Metric is a counter of refusals, with the name under which the log and monitoring show it.
type Metric struct {
	Name string
	Of   func(*Counters) *atomic.Uint64
}

// The metrics.
var (
	Rejected      = Metric{"connection_rejected", func(c *Counters) *atomic.Uint64 { return &c.Rejected }}
	AuthFailed    = Metric{"auth_failed_count", func(c *Counters) *atomic.Uint64 { return &c.AuthFailed }}
	BadHandshakes = Metric{"unsuccessful_handshake", func(c *Counters) *atomic.Uint64 { return &c.BadHandshakes }}
	Ahead         = Metric{"clients_ahead_refused", func(c *Counters) *atomic.Uint64 { return &c.Ahead }}
	Unconfirmed   = Metric{"unconfirmed_sessions_closed", func(c *Counters) *atomic.Uint64 { return &c.Unconfirmed }}
	SlowClosed    = Metric{"slow_connections_closed", func(c *Counters) *atomic.Uint64 { return &c.SlowClosed }}
	TooLong       = Metric{"long_requests_refused", func(c *Counters) *atomic.Uint64 { return &c.TooLong }}
	ReplyRefused  = Metric{"large_replies_refused", func(c *Counters) *atomic.Uint64 { return &c.ReplyRefused }}
	LargeRejected = Metric{"large_requests_rejected", func(c *Counters) *atomic.Uint64 { return &c.LargeRejected }}
	Throttled     = Metric{"throttled_ops", func(c *Counters) *atomic.Uint64 { return &c.Throttled }}
	QuotaExceeded = Metric{"quota_exceeded", func(c *Counters) *atomic.Uint64 { return &c.QuotaExceeded }}
	TooCostly     = Metric{"large_writes_refused", func(c *Counters) *atomic.Uint64 { return &c.TooCostly }}
	TooManyOwned  = Metric{"ephemerals_refused", func(c *Counters) *atomic.Uint64 { return &c.TooManyOwned }}
	ReplaysShort  = Metric{"watch_replays_short", func(c *Counters) *atomic.Uint64 { return &c.ReplaysShort }}
)

// GrowthRefused returns the metric of a part's memory limit.
func GrowthRefused(p usage.Part) Metric {
	return Metric{"growth_refused", func(c *Counters) *atomic.Uint64 { return &c.GrowthRefused[p] }}
}
