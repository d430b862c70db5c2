package clients

import (
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/flow"
)

// Connections answer reads and pings without the event loop, but only the loop reports sessions and ends leases. If it
// stalls, the other servers may expire a session whose client still gets answers. So a connection accepts requests only
// while the loop has looked at the leases a moment ago (rule answer-only-with-a-loop-token).

// loopToken is the event loop's permission for connections to accept requests. It expires unless the loop renews it.
type loopToken struct {
	// until is when the token expires. It is 0 before the first call of EndLeases, and then never expires: a loop
	// that ends no leases issues no token, and its connections need none.
	until atomic.Int64
	// period is the longest time between two calls of EndLeases.
	period atomic.Int64
}

const (
	// loopTokenPeriods is for how many periods a token is valid. Four periods are an eighth of the shortest session, so
	// the token expires before any lease that had a fifth left when it was issued.
	loopTokenPeriods = 4
	// overduePeriods is how long a loop needs after a stall to notice that its first report is overdue.
	overduePeriods = 2
	// loopTokenPeriodMin keeps the token from expiring between two ticks, if sessions may be very short.
	loopTokenPeriodMin = 10 * time.Millisecond
)

func (t *loopToken) expired(now time.Duration) bool {
	until := t.until.Load()
	return until != 0 && int64(now) > until
}

// grace returns how long connections wait for a stalled loop before they look at their leases themselves.
func (t *loopToken) grace() time.Duration { return 2 * time.Duration(t.period.Load()) }

// renewLoopToken renews the token. If that had expired, it first disconnects the clients whose sessions may have expired by
// now, or could expire before the loop knows whether it still has a leader. Then it wakes the remaining connections.
func (s *Service) renewLoopToken(now, period time.Duration) {
	if period == 0 { // the end of a hold, and not the periodic call
		return
	}
	period = max(period, loopTokenPeriodMin)
	var conns []*Conn
	if s.loopToken.expired(now) {
		conns = s.directory.all()
	}
	for _, c := range conns {
		s.renewLease(c)
		if c.hasLeasedSession() && c.lease.expired(now+overduePeriods*period) {
			s.endLease(c)
		}
	}
	s.loopToken.period.Store(int64(period))
	s.loopToken.until.Store(int64(now + loopTokenPeriods*period))
	for _, c := range conns {
		c.notify(flow.LeasesChecked)
	}
}

// checkLoopToken reports whether the loop token is valid. If not, it closes the
// connection itself when its lease is ending. The loop first gets two periods to run again, because after a pause of
// the whole process it is only a moment behind. mu is held.
func (c *Conn) checkLoopToken() bool {
	now := c.s.host.Now()
	if !c.s.loopToken.expired(now) {
		c.awaitsLoopSince = 0
		return true
	}
	if c.awaitsLoopSince == 0 {
		c.awaitsLoopSince = now
	}
	if now-c.awaitsLoopSince >= c.s.loopToken.grace() && c.lease.nearlyExpired(now) {
		c.abortUnconfirmed()
	}
	return false
}

// checkLeaseOfQueue closes the connection if its lease is ending while the loop token is expired. The sender calls it
// before it answers queued requests: a slow reader may take long over those, and causes no checkLoopToken until then. mu is held.
func (c *Conn) checkLeaseOfQueue() {
	now := c.s.host.Now()
	if c.s.loopToken.expired(now) && c.lease.nearlyExpired(now) {
		c.abortUnconfirmed()
	}
}
