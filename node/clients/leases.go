package clients

import (
	"slices"
	"sync/atomic"
	"time"
)

// A server may be cut off without knowing it, while a majority expires the sessions of its clients. So each report of
// active sessions is followed by a read index. Its grant proves that a leader with a quorum got the report, and later
// leaders give a full timeout. A client whose reports are not confirmed is disconnected in time
// (rule leave-before-expiry).
//
// The grant alone is that proof. The records up to its index do not matter here, and may wait for a slow disk for a
// long time.

// lease says how long a connection's session is sure to last: until from plus timeout.
type lease struct {
	// from is the earliest time from which any leader can be counting the session's timeout. It is 0 without a global
	// session.
	from    atomic.Int64
	timeout atomic.Int64

	// first and latest are the times of the oldest and the newest unconfirmed report that names the session; 0 for
	// none. A confirmed report moves from to its time. Reports between the two are not remembered, which only delays a
	// renewal. Only the event loop uses them.
	first  time.Duration
	latest time.Duration
}

// begin starts the lease. Call it before the transaction for the session is submitted.
func (l *lease) begin(now time.Duration, timeoutMs int32) {
	l.timeout.Store(int64(timeoutMs) * int64(time.Millisecond))
	l.from.Store(max(1, int64(now)))
}

// reported notes that the session is in the report of this time.
func (l *lease) reported(now time.Duration) {
	l.latest = now
	if l.first == 0 {
		l.first = now
	}
}

// clearReports forgets the unconfirmed reports.
func (l *lease) clearReports() {
	l.first = 0
	l.latest = 0
}

// exists reports whether the connection has a global session, or has asked for one.
func (l *lease) exists() bool { return l.from.Load() != 0 }

// age returns how much of the lease is used up; 0 without a global session.
func (l *lease) age(now time.Duration) time.Duration {
	if from := l.from.Load(); from != 0 {
		return now - time.Duration(from)
	}
	return 0
}

// nearlyExpired reports whether less than a fifth of the lease is left.
func (l *lease) nearlyExpired(now time.Duration) bool {
	return int64(l.age(now)) > l.timeout.Load()*4/5
}

// expired reports whether nothing is left of the lease.
func (l *lease) expired(now time.Duration) bool { return int64(l.age(now)) >= l.timeout.Load() }

// LeaseStart returns the earliest time from which any leader can be counting the session's timeout; 0 without a global
// session.
func (c *Conn) LeaseStart() time.Duration { return time.Duration(c.lease.from.Load()) }

// reports tracks the reports of active sessions by the rounds of read indexes that follow them. Only the event loop
// uses them.
type reports struct {
	// unconfirmed are the reports whose rounds the leader has not granted yet, oldest first.
	unconfirmed []report
	// confirmed is the time of the newest report whose round was granted, and confirmedAt the time of that grant.
	confirmed, confirmedAt time.Duration
	// pending are the reports whose read indexes this server has not applied yet, granted or not, oldest first.
	pending []report
	// reached is the time of the newest report whose read index is applied. This server has applied whatever a leader
	// had committed by then.
	reached time.Duration
}

type report struct {
	round uint64
	at    time.Duration
}

// reportsMax bounds a list of reports. A later round covers the earlier ones, so the newest can be replaced.
const reportsMax = 256

func (r *reports) add(round uint64, at time.Duration) {
	r.pending = append(r.pending[:min(len(r.pending), reportsMax-1)], report{round, at})
	r.unconfirmed = append(r.unconfirmed[:min(len(r.unconfirmed), reportsMax-1)], report{round, at})
}

func (r *reports) confirm(round uint64, now time.Duration) {
	at, found := takeReports(&r.unconfirmed, round)
	if found {
		r.confirmed = at
		r.confirmedAt = now
	}
}

func (r *reports) reach(round uint64) {
	at, found := takeReports(&r.pending, round)
	if found {
		r.reached = at
	}
}

// overdue reports whether this server has waited this long to apply the read index of a report.
func (r *reports) overdue(now, limit time.Duration) bool {
	return len(r.pending) > 0 && now-r.pending[0].at >= limit
}

// takeReports removes the reports up to a round from a list, and returns the time of the newest.
func takeReports(list *[]report, round uint64) (newest time.Duration, found bool) {
	n := 0
	for n < len(*list) && (*list)[n].round <= round {
		newest = (*list)[n].at
		n++
	}
	*list = slices.Delete(*list, 0, n)
	return newest, n > 0
}

// ReadIndexConfirmed notes that a leader with a quorum has granted the read indexes up to this round. This server need
// not have applied them.
func (s *Service) ReadIndexConfirmed(round uint64) { s.reports.confirm(round, s.host.Now()) }

// renewLease extends c's lease by the confirmed reports, if it has a lease. It closes the connection if they were
// confirmed too late.
func (s *Service) renewLease(c *Conn) {
	lease := &c.lease
	reports := &s.reports
	from := lease.from.Load()
	if from == 0 {
		return
	}
	if c.session.Load() == 0 {
		// The transaction for the session is not applied yet, so it was not committed at the time that this server has
		// reached. A leader counts the timeout only from when it applies that transaction.
		lease.from.Store(max(from, int64(reports.reached)))
		return
	}
	if lease.first == 0 || lease.first > reports.confirmed {
		return // no report of this session was confirmed since the last renewal
	}
	if int64(reports.confirmedAt) >= from+lease.timeout.Load() {
		s.endLease(c) // the session may have expired before the report arrived
		return
	}
	if lease.latest <= reports.confirmed {
		lease.from.Store(int64(lease.latest))
		lease.clearReports()
		return
	}
	lease.from.Store(int64(lease.first))
	lease.first = lease.latest
}

// hasLeasedSession reports whether the connection has a global session.
func (c *Conn) hasLeasedSession() bool { return c.lease.exists() && c.session.Load() != 0 }

// forgetReports gives up the reports that are not confirmed, and marks their sessions as active, so that they are reported
// again. They may be lost with the link, so the grant of a later round must not confirm them.
func (s *Service) forgetReports() {
	for _, c := range s.directory.all() {
		s.renewLease(c)
		if c.lease.exists() && c.lease.first != 0 {
			c.lease.clearReports()
			c.active.Store(true)
		}
	}
	s.reports.unconfirmed = nil
	s.reports.pending = nil
}

// EndLeases disconnects the clients whose leases are ending. It does nothing while this server applies the read indexes
// of its reports within interval: then only silent clients can lose their sessions, and this server learns of it at
// once. Prompt grants are not enough for that, because the record that ends a session may be among those that wait.
//
// The event loop calls it once in every period of that length, which renews the loop token for the connections that stay.
func (s *Service) EndLeases(interval time.Duration) {
	now := s.host.Now()
	s.renewLoopToken(now, interval)
	if !s.holding() && !s.reports.overdue(now, interval) {
		return
	}
	for _, c := range s.directory.all() {
		s.renewLease(c)
		if c.hasLeasedSession() && c.lease.nearlyExpired(now) {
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
	c.s.Counters.Unconfirmed.Add(1)
	c.s.refused("a client was disconnected, because the leader has not confirmed in time that its session goes on",
		refusal{client: c.remote, metric: "unconfirmed_sessions_closed"})
}
