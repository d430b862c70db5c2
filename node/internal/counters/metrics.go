package counters

import (
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
)

// Metric is a counter, with the name under which the log and monitoring show it.
type Metric struct {
	Name string
	Of   func(*Counters) *atomic.Uint64
}

// The metrics. A line here is all that mntr and /metrics need.
var (
	Rejected      = declare("connection_rejected", func(c *Counters) *atomic.Uint64 { return &c.Rejected })
	AuthFailed    = declare("auth_failed_count", func(c *Counters) *atomic.Uint64 { return &c.AuthFailed })
	BadHandshakes = declare("unsuccessful_handshake", func(c *Counters) *atomic.Uint64 { return &c.BadHandshakes })
	Ahead         = declare("clients_ahead_refused", func(c *Counters) *atomic.Uint64 { return &c.Ahead })
	Unconfirmed   = declare("unconfirmed_sessions_closed", func(c *Counters) *atomic.Uint64 { return &c.Unconfirmed })
	SlowClosed    = declare("slow_connections_closed", func(c *Counters) *atomic.Uint64 { return &c.SlowClosed })
	TooLong       = declare("long_requests_refused", func(c *Counters) *atomic.Uint64 { return &c.TooLong })
	ReplyRefused  = declare("large_replies_refused", func(c *Counters) *atomic.Uint64 { return &c.ReplyRefused })
	LargeRejected = declare("large_requests_rejected", func(c *Counters) *atomic.Uint64 { return &c.LargeRejected })
	Throttled     = declare("throttled_ops", func(c *Counters) *atomic.Uint64 { return &c.Throttled })
	QuotaExceeded = declare("quota_exceeded", func(c *Counters) *atomic.Uint64 { return &c.QuotaExceeded })
	TooCostly     = declare("large_writes_refused", func(c *Counters) *atomic.Uint64 { return &c.TooCostly })
	TooManyOwned  = declare("ephemerals_refused", func(c *Counters) *atomic.Uint64 { return &c.TooManyOwned })
	ReplaysShort  = declare("watch_replays_short", func(c *Counters) *atomic.Uint64 { return &c.ReplaysShort })
	DiskRefused   = declare("disk_growth_refused", nil)
)

const metricsMax = 32

var all []Metric

// All returns the declared metrics.
func All() []Metric { return all }

// declare adds a metric to All. Released counters have a field in Counters. For a new metric, pass nil as the second
// argument, so that the metric adds no exported name.
func declare(name string, field func(*Counters) *atomic.Uint64) Metric {
	index := len(all)
	invariant.Assert(index < metricsMax, "raise metricsMax for the metric %s", name)
	if field == nil {
		field = func(c *Counters) *atomic.Uint64 { return &c.declared[index] }
	}
	all = append(all, Metric{name, field})
	return all[index]
}

// MemoryLimitMetric returns the metric of a part's memory limit. It is not in All, because monitoring adds the part as a label.
func MemoryLimitMetric(p usage.Part) Metric {
	return Metric{"growth_refused", func(c *Counters) *atomic.Uint64 { return &c.GrowthRefused[p] }}
}
