package lease

import (
	"slices"
	"time"
)

// SessionReports tracks this server's reports of active sessions. Each report is followed by a round of read indexes, and is
// known here by the number of that round. Only the event loop uses a SessionReports.
type SessionReports struct {
	// unconfirmed are the reports whose rounds the leader has not granted yet, oldest first.
	unconfirmed []report
	// confirmed is the time of the newest report whose round was granted, and confirmedAt the time of that grant.
	confirmed, confirmedAt time.Duration
	// pending are the reports whose read indexes this server has not applied yet, granted or not, oldest first.
	pending []report
	// reached is the time of the newest report whose read index this server has applied. So the server has applied
	// everything that a leader had committed by that time.
	reached time.Duration
}

type report struct {
	round uint64
	at    time.Duration
}

// reportsMax bounds a list of reports. If the list is full, a new report replaces the last one in it. That is safe
// because a later round covers the earlier ones.
const reportsMax = 256

// Add notes a report, and the round that follows it.
func (r *SessionReports) Add(round uint64, at time.Duration) {
	r.pending = append(r.pending[:min(len(r.pending), reportsMax-1)], report{round, at})
	r.unconfirmed = append(r.unconfirmed[:min(len(r.unconfirmed), reportsMax-1)], report{round, at})
}

// Confirm notes that a leader has granted the rounds up to this one.
func (r *SessionReports) Confirm(round uint64, now time.Duration) {
	at, found := removeReportsUpTo(&r.unconfirmed, round)
	if found {
		r.confirmed = at
		r.confirmedAt = now
	}
}

// NoteApplied notes that this server has applied the read indexes of the rounds up to this one.
func (r *SessionReports) NoteApplied(round uint64) {
	at, found := removeReportsUpTo(&r.pending, round)
	if found {
		r.reached = at
	}
}

// Overdue reports whether this server has waited this long to apply the read index of a report.
func (r *SessionReports) Overdue(now, limit time.Duration) bool {
	return len(r.pending) > 0 && now-r.pending[0].at >= limit
}

// removeReportsUpTo removes the reports up to a round from a list, and returns the time of the newest.
func removeReportsUpTo(list *[]report, round uint64) (newest time.Duration, found bool) {
	n := 0
	for n < len(*list) && (*list)[n].round <= round {
		newest = (*list)[n].at
		n++
	}
	*list = slices.Delete(*list, 0, n)
	return newest, n > 0
}

// DiscardUnconfirmed discards the reports that are not confirmed. They may have been lost with the link to the leader, so the grant
// of a later round must not confirm them.
func (r *SessionReports) DiscardUnconfirmed() {
	r.unconfirmed = nil
	r.pending = nil
}

// RenewLease extends a lease by the confirmed reports. hasSession tells whether the transaction that creates or attaches the
// session has been applied. RenewLease returns false if the reports were confirmed only after the lease had expired.
func (r *SessionReports) RenewLease(l *Lease, hasSession bool) (inTime bool) {
	from := l.from.Load()
	if from == 0 {
		return true
	}
	if !hasSession {
		// This server has applied everything that was committed at r.reached, so the session's transaction was not
		// committed then. A leader counts the timeout only from when it applies that transaction, so the lease cannot
		// start earlier.
		l.from.Store(max(from, int64(r.reached)))
		return true
	}
	if l.first == 0 || l.first > r.confirmed {
		return true // no report of this session was confirmed since the last renewal
	}
	if int64(r.confirmedAt) >= from+l.timeout.Load() {
		return false // the session may have expired before the report arrived
	}
	if l.latest <= r.confirmed {
		l.from.Store(int64(l.latest))
		l.ClearReports()
		return true
	}
	l.from.Store(int64(l.first))
	l.first = l.latest
	return true
}
