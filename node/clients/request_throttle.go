package clients

import (
	"cmp"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Throttle sets when requests wait and when they are refused.
type Throttle struct {
	// Requests is the number of writes in flight above which all connections wait, even those without a
	// write; 0 for no limit.
	Requests int
	// RefuseWait is how long a request may wait before it is handled. After that it gets an error and is not
	// executed. 0 for no limit.
	RefuseWait time.Duration
	// Requests of more than LargeThreshold bytes are large. LargeBytesMax limits the bytes of all large
	// requests together. 0 for no limit. Those of more than FrameBytesMax, which only some clients may send, always are.
	LargeThreshold int
	LargeBytesMax  int
}

// waitedTooLong reports whether a request must be refused because it has waited longer than RefuseWait. A wait for a
// leader or for a slowdown does not count. mu is held.
func (c *Conn) waitedTooLong(op wire.OpCode) bool {
	limit := c.s.opt.Throttle.RefuseWait
	if limit <= 0 || neverRefused(op) {
		return false
	}
	if c.pace.slowdown != nil { // an operator has slowed it, and was promised that no request fails
		return false
	}
	since := max(c.in.at, time.Duration(c.s.releasedAt.Load()), c.pace.changedAt)
	if c.s.host.Now()-since <= limit {
		return false
	}
	c.s.Counters.Throttled.Add(1)
	c.s.refused("a request was refused, because it had waited too long", refusal{client: c.remote,
		setting: "throttle.refuse_wait", metric: "throttled_ops"})
	return true
}

// neverRefused reports whether op is exempt from RefuseWait. Libraries send these requests by themselves, and do not repeat them.
func neverRefused(op wire.OpCode) bool {
	return op == wire.OpPing || op == wire.OpCloseSession || isLogin(op) || renewsWatches(op)
}

// largeFrom returns the size above which requests are large.
func (o *Options) largeFrom() int {
	return min(cmp.Or(o.Throttle.LargeThreshold, o.FrameBytesMax), o.FrameBytesMax)
}

// reserveLarge reserves memory for a request of n bytes, once, while it is received or handled. It returns false
// if the limit is reached. mu is held.
func (c *Conn) reserveLarge(n int) bool {
	if n <= c.s.opt.largeFrom() || c.large > 0 {
		return true
	}
	return c.reserve(n)
}

func (c *Conn) reserve(n int) bool {
	limit := int64(c.s.opt.Throttle.LargeBytesMax)
	reserved := c.s.Counters.largeBytes.Add(int64(n))
	if limit > 0 && reserved > limit {
		c.s.Counters.largeBytes.Add(-int64(n))
		c.s.Counters.LargeRejected.Add(1)
		c.s.refused("a client was disconnected, because there is no room for its large request", refusal{client: c.remote,
			size: int64(n), limit: limit, setting: "throttle.large_bytes_max", metric: "large_requests_rejected"})
		return false
	}
	c.large = n
	return true
}

// moveLarge moves the reservation for the current request to its queue entry. mu is held.
func (c *Conn) moveLarge(r *request) {
	r.large = c.large
	c.large = 0
}

// releaseLarge releases a reservation. mu is held.
func (c *Conn) releaseLarge(n *int) {
	if *n > 0 {
		c.s.Counters.largeBytes.Add(-int64(*n))
		*n = 0
	}
}
