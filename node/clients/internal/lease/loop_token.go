package lease

import (
	"sync/atomic"
	"time"
)

// Connections answer reads and pings without the event loop, but only the loop reports sessions and ends leases. If the
// loop stalls, the other servers may expire a session whose client still gets replies. So a connection accepts requests
// only if the loop has checked the leases recently (rule answer-only-with-a-loop-token).

// LoopLivenessToken is the event loop's permission for connections to accept requests. It expires unless the loop renews it.
type LoopLivenessToken struct {
	// until is when the token expires. It is 0 before the first renewal, and as long as it is 0, the token does not
	// expire. That suits a loop that ends no leases: it issues no token, and its connections need none.
	until atomic.Int64
	// period is the longest time between two renewals.
	period atomic.Int64
}

const (
	// loopTokenPeriods says for how many periods a token is valid. Four periods are an eighth of the shortest session
	// timeout. So if a lease has a fifth of its time left when a token is issued, the token expires before the lease
	// does.
	loopTokenPeriods = 4
	// overduePeriods is how long a loop needs after a stall to notice that its first report is overdue.
	overduePeriods = 2
	// loopTokenPeriodMin keeps the token from expiring between two ticks, if sessions may be very short.
	loopTokenPeriodMin = 10 * time.Millisecond
)

// Expired reports whether the event loop is late.
func (t *LoopLivenessToken) Expired(now time.Duration) bool {
	until := t.until.Load()
	return until != 0 && int64(now) > until
}

// GracePeriod returns how long connections wait for a stalled loop before they check their leases themselves. They wait
// because after a pause of the whole process, the loop continues only a moment later than they do.
func (t *LoopLivenessToken) GracePeriod() time.Duration { return 2 * time.Duration(t.period.Load()) }

// Renew issues a token, and promises the next one within a period.
func (t *LoopLivenessToken) Renew(now, period time.Duration) {
	period = max(period, loopTokenPeriodMin)
	t.period.Store(int64(period))
	t.until.Store(int64(now + loopTokenPeriods*period))
}

// OutlastsLoopStall reports whether the lease will last for overduePeriods more. After a stall, the event loop needs
// that long to find out whether it still has a leader.
func (l *Lease) OutlastsLoopStall(now, period time.Duration) bool {
	return !l.Expired(now + overduePeriods*max(period, loopTokenPeriodMin))
}

// TokenWait is a connection's wait for the token. The caller guards it with a lock.
type TokenWait struct {
	since time.Duration // 0 if no request waits
}

// Check reports whether the token is valid. If it is not, leaseEnds reports whether the connection must close itself,
// because the loop has not continued within GracePeriod and the lease has nearly expired.
func (w *TokenWait) Check(t *LoopLivenessToken, l *Lease, now time.Duration) (valid, leaseEnds bool) {
	if !t.Expired(now) {
		w.since = 0
		return true, false
	}
	if w.since == 0 {
		w.since = now
	}
	return false, now-w.since >= t.GracePeriod() && l.NearlyExpired(now)
}
