package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
)

// LeaseStart returns when the session's lease began. A lease is the period for which the session is sure to last; see
// package lease. No leader can have begun to count down the session's timeout before the lease began. LeaseStart
// returns 0 if the connection has no global session.
func (c *Conn) LeaseStart() time.Duration { return c.lease.StartTime() }

// ReadIndexConfirmed notes that a leader with a quorum has granted the read indexes up to this round. This server need
// not have applied them.
func (s *Service) ReadIndexConfirmed(round uint64) { s.reports.Confirm(round, s.host.Now()) }

// renewLease extends c's lease if the leader has confirmed a report of the session's activity. It closes the connection
// if the confirmation came too late.
func (s *Service) renewLease(c *Conn) {
	inTime := s.reports.RenewLease(&c.lease, c.session.Load() != 0)
	if !inTime {
		s.disconnectForExpiredLease(c)
	}
}

// hasGlobalSession reports whether the connection has a global session.
func (c *Conn) hasGlobalSession() bool { return c.lease.Exists() && c.session.Load() != 0 }

// discardUnconfirmedSessionReports discards the reports of active sessions that the leader has not confirmed, and marks these sessions as
// active, so that they are reported again. The reports may have been lost with the link to the leader, so the grant of
// a later read index must not confirm them.
func (s *Service) discardUnconfirmedSessionReports() {
	for _, c := range s.conns.All() {
		s.renewLease(c)
		if had := c.lease.ClearReports(); had && c.lease.Exists() {
			c.active.Store(true)
		}
	}
	s.reports.DiscardUnconfirmed()
}

// DisconnectExpiringLeases disconnects the clients whose sessions the leader may be about to expire; see package lease.
//
// A read index follows each report of active sessions. As long as this server applies each of these read indexes within
// the given interval, DisconnectExpiringLeases disconnects no client: only silent clients can then lose their sessions, and this
// server learns of it at once. It is not enough that the leader grants the read indexes promptly, because the record
// that ends a session may still be waiting to be applied.
//
// The event loop calls DisconnectExpiringLeases once in every interval. Each call also renews the loop token, without which
// connections accept no requests.
func (s *Service) DisconnectExpiringLeases(interval time.Duration) {
	now := s.host.Now()
	s.renewLoopLivenessToken(now, interval)
	if !s.isWaitingForLeader() && !s.reports.Overdue(now, interval) {
		return
	}
	for _, c := range s.conns.All() {
		s.renewLease(c)
		if c.hasGlobalSession() && c.lease.NearlyExpired(now) {
			s.disconnectForExpiredLease(c)
		}
	}
}

func (s *Service) disconnectForExpiredLease(c *Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.abortOnExpiredLease()
}

// abortOnExpiredLease closes a connection whose lease has ended. mu is held.
func (c *Conn) abortOnExpiredLease() {
	if c.stage == closed {
		return
	}
	c.abortLocked()
	c.client.LogRefusal(clientlog.LeaseEnded, clientlog.Details{})
}

// renewLoopLivenessToken renews the token that tells connections that the event loop is running. If the token had expired, the
// loop has stalled. In that case renewLoopLivenessToken first disconnects the clients whose sessions may have expired by now,
// or could expire before the loop knows whether this server still has a leader. After the renewal, it wakes the
// remaining connections.
func (s *Service) renewLoopLivenessToken(now, period time.Duration) {
	if period == 0 { // the call comes from resumeHeldClients, not from the event loop's timer
		return
	}
	var conns []*Conn
	if s.loopToken.Expired(now) {
		conns = s.conns.All()
	}
	for _, c := range conns {
		s.renewLease(c)
		if c.hasGlobalSession() && !c.lease.OutlastsLoopStall(now, period) {
			s.disconnectForExpiredLease(c)
		}
	}
	s.loopToken.Renew(now, period)
	for _, c := range conns {
		c.wakeIfAwaiting(flowcontrol.LeasesChecked)
	}
}

// checkEventLoopLiveness reports whether the loop token is valid. If it is not, the event loop has stalled and cannot end
// leases, so the connection closes itself when its lease is about to end. mu is held.
func (c *Conn) checkEventLoopLiveness() bool {
	valid, leaseEnds := c.tokenWait.Check(&c.s.loopToken, &c.lease, c.s.host.Now())
	if leaseEnds {
		c.abortOnExpiredLease()
	}
	return valid
}

// closeIfLeaseEndsDuringStall closes the connection if its lease is about to end while the loop token is expired. A sender calls
// it before it answers queued requests. If the client reads slowly, answering them can take long, and checkEventLoopLiveness
// does not run in that time. mu is held.
func (c *Conn) closeIfLeaseEndsDuringStall() {
	now := c.s.host.Now()
	if c.s.loopToken.Expired(now) && c.lease.NearlyExpired(now) {
		c.abortOnExpiredLease()
	}
}
