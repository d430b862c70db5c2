package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
)

// LeaseStart returns the earliest time from which any leader can be counting the session's timeout; 0 without a global
// session.
func (c *Conn) LeaseStart() time.Duration { return c.lease.Start() }

// ReadIndexConfirmed notes that a leader with a quorum has granted the read indexes up to this round. This server need
// not have applied them.
func (s *Service) ReadIndexConfirmed(round uint64) { s.reports.Confirm(round, s.host.Now()) }

// renewLease extends c's lease by the confirmed reports. It closes the connection if they were confirmed too late.
func (s *Service) renewLease(c *Conn) {
	inTime := s.reports.Renew(&c.lease, c.session.Load() != 0)
	if !inTime {
		s.endLease(c)
	}
}

// hasLeasedSession reports whether the connection has a global session.
func (c *Conn) hasLeasedSession() bool { return c.lease.Exists() && c.session.Load() != 0 }

// forgetReports gives up the reports that are not confirmed, and marks their sessions as active, so that they are reported
// again. They may be lost with the link, so the grant of a later round must not confirm them.
func (s *Service) forgetReports() {
	for _, c := range s.directory.All() {
		s.renewLease(c)
		if had := c.lease.ClearReports(); had && c.lease.Exists() {
			c.active.Store(true)
		}
	}
	s.reports.Forget()
}

// EndLeases disconnects the clients whose leases are ending. It does nothing while this server applies the read indexes
// of its reports within interval: then only silent clients can lose their sessions, and this server learns of it at
// once. Prompt grants are not enough for that, because the record that ends a session may be among those that wait.
//
// The event loop calls it once in every period of that length, which renews the loop token for the connections that stay.
func (s *Service) EndLeases(interval time.Duration) {
	now := s.host.Now()
	s.renewLoopToken(now, interval)
	if !s.holding() && !s.reports.Overdue(now, interval) {
		return
	}
	for _, c := range s.directory.All() {
		s.renewLease(c)
		if c.hasLeasedSession() && c.lease.NearlyExpired(now) {
			s.endLease(c)
		}
	}
}

func (s *Service) endLease(c *Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.abortUnconfirmed()
}

// abortUnconfirmed closes a connection whose lease has ended. mu is held.
func (c *Conn) abortUnconfirmed() {
	if c.stage == closed {
		return
	}
	c.abortLocked()
	c.who.Refuse(clientlog.LeaseEnded, clientlog.Details{})
}

// renewLoopToken renews the token. If that had expired, it first disconnects the clients whose sessions may have expired by
// now, or could expire before the loop knows whether it still has a leader. Then it wakes the remaining connections.
func (s *Service) renewLoopToken(now, period time.Duration) {
	if period == 0 { // the end of a hold, and not the periodic call
		return
	}
	var conns []*Conn
	if s.loopToken.Expired(now) {
		conns = s.directory.All()
	}
	for _, c := range conns {
		s.renewLease(c)
		if c.hasLeasedSession() && !c.lease.OutlastsRecovery(now, period) {
			s.endLease(c)
		}
	}
	s.loopToken.Renew(now, period)
	for _, c := range conns {
		c.notify(flowcontrol.LeasesChecked)
	}
}

// checkLoopToken reports whether the loop token is valid. If not, it closes the connection itself when its lease is ending. mu is held.
func (c *Conn) checkLoopToken() bool {
	valid, leaseEnds := c.tokenWait.Check(&c.s.loopToken, &c.lease, c.s.host.Now())
	if leaseEnds {
		c.abortUnconfirmed()
	}
	return valid
}

// checkLeaseOfQueue closes the connection if its lease is ending while the loop token is expired. A sender calls it
// before it answers queued requests: a slow reader may take long over those, and causes no checkLoopToken until then. mu is held.
func (c *Conn) checkLeaseOfQueue() {
	now := c.s.host.Now()
	if c.s.loopToken.Expired(now) && c.lease.NearlyExpired(now) {
		c.abortUnconfirmed()
	}
}
