// Package lease tells how long a client's session is sure to last.
//
// A server may be cut off without knowing it, while a majority expires the sessions of its clients. So each time that a
// server reports its active sessions to the leader, it also asks for a read index, as for a sync. The grant of the read
// index proves that a leader with a quorum got the report. Any later leader restarts the session's full timeout. If a
// session's reports are not confirmed in this way, its client is disconnected before the session can expire
// (rule leave-before-expiry).
//
// The grant alone is the proof. The server need not have applied the records up to the read index, which may wait for a
// slow disk for a long time.
//
// Contract. Only the event loop uses SessionReports, and the methods of a Lease that concern reports. All else may be read by any
// goroutine.
package lease

import (
	"sync/atomic"
	"time"
)

// Lease says how long a connection's session is sure to last: for one session timeout after the time in the field
// 'from'.
type Lease struct {
	// from is the earliest time from which any leader can be counting the session's timeout. It is 0 without a global
	// session.
	from    atomic.Int64
	timeout atomic.Int64

	// These are the times of the oldest and the newest unconfirmed report that names the session, or 0 if there is
	// none. When a report is confirmed, the lease restarts at the time of that report. Reports between the two are not
	// remembered, which only delays a renewal. Only the event loop uses these fields.
	first  time.Duration
	latest time.Duration
}

// Begin starts the lease. Call it before the transaction for the session is submitted.
func (l *Lease) Begin(now time.Duration, timeoutMs int32) {
	l.timeout.Store(int64(timeoutMs) * int64(time.Millisecond))
	l.from.Store(max(1, int64(now)))
}

// NoteReportedToLeader notes that the session is in the report of this time.
func (l *Lease) NoteReportedToLeader(now time.Duration) {
	l.latest = now
	if l.first == 0 {
		l.first = now
	}
}

// ClearReports forgets the unconfirmed reports, and returns whether there were any.
func (l *Lease) ClearReports() (had bool) {
	had = l.first != 0
	l.first = 0
	l.latest = 0
	return had
}

// Exists reports whether the connection has a global session, or has asked for one.
func (l *Lease) Exists() bool { return l.from.Load() != 0 }

// Age returns how much of the lease is used up; 0 without a global session.
func (l *Lease) Age(now time.Duration) time.Duration {
	if from := l.from.Load(); from != 0 {
		return now - time.Duration(from)
	}
	return 0
}

// NearlyExpired reports whether less than a fifth of the lease is left.
func (l *Lease) NearlyExpired(now time.Duration) bool {
	return int64(l.Age(now)) > l.timeout.Load()*4/5
}

// Expired reports whether nothing is left of the lease.
func (l *Lease) Expired(now time.Duration) bool { return int64(l.Age(now)) >= l.timeout.Load() }

// StartTime returns the earliest time from which any leader can be counting the session's timeout; 0 without a global session.
func (l *Lease) StartTime() time.Duration { return time.Duration(l.from.Load()) }
