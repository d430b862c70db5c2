package clients

import (
	"sync/atomic"
	"time"
)

// Connections answer reads and pings without the event loop, but only the loop reports sessions and ends leases. If it stalls, the
// other servers may expire a session whose client still gets answers. So a connection accepts requests only while the loop has
// looked at the leases a moment ago (rule answer-only-while-vouched-for).

// voucher is the event loop's word that connections may accept requests.
type voucher struct {
	// until is when the word runs out. It is 0 before the first call of EndLeases: a loop that ends no leases gives no word, and
	// its connections need none.
	until atomic.Int64
	// period is the time between two calls of EndLeases.
	period atomic.Int64
}

const (
	// vouchedPeriods is for how many periods the word holds. Four are an eighth of the shortest session, and so end before a lease
	// that had a fifth left.
	vouchedPeriods = 4
	// overduePeriods is how long a loop that has returned needs to notice that its first report is overdue.
	overduePeriods = 2
	// vouchedPeriodMin keeps the word from running out between two ticks, if sessions may be very short.
	vouchedPeriodMin = 10 * time.Millisecond
)

func (v *voucher) expired(now time.Duration) bool {
	until := v.until.Load()
	return until != 0 && int64(now) > until
}

// vouch renews the loop's word. If that had run out, it first disconnects the clients whose sessions may have expired since, or
// could before the loop knows whether it still has a leader. Afterwards it lets the others go on.
func (s *Service) vouch(now, period time.Duration) {
	if period == 0 { // a call outside the usual rhythm
		return
	}
	period = max(period, vouchedPeriodMin)
	var conns []*Conn
	if s.voucher.expired(now) {
		conns = s.directory.all()
	}
	for _, c := range conns {
		if s.renewLease(c) && c.session.Load() != 0 && c.lease.over(now+overduePeriods*period) {
			s.endLease(c)
		}
	}
	s.voucher.period.Store(int64(period))
	s.voucher.until.Store(int64(now + vouchedPeriods*period))
	for _, c := range conns {
		c.mu.Lock()
		c.resume()
		c.mu.Unlock()
	}
}

// checkVoucher reports whether the event loop vouches for the connection. If not, it sets an alarm, and closes the connection in
// the loop's stead when its lease is ending. The loop first gets two periods to return, because after a pause of the whole process
// it is only a moment behind. mu is held.
func (c *Conn) checkVoucher() bool {
	now := c.s.host.Now()
	if !c.s.voucher.expired(now) {
		c.unvouchedSince = 0
		return true
	}
	if c.unvouchedSince == 0 {
		c.unvouchedSince = now
	}
	grace := 2 * time.Duration(c.s.voucher.period.Load())
	if now-c.unvouchedSince >= grace && c.lease.ending(now) {
		c.cutUnconfirmed()
		return false
	}
	// The alarm also covers a word that ran out while the loop renewed it, and so woke no connection.
	c.pace.alarm = now + grace
	return false
}
