package replica

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// sessionTracker holds the deadlines of sessions. Only a serving leader has one. Deadlines are rounded up to a multiple of the
// granularity, so touching a session is cheap. Servers report their active sessions only periodically, so every
// deadline also allows for the wait until the next report (rule no-early-expiry).
//
// A new leader restarts the timeout of every session. There may be a million sessions, so each tick scans only a part
// of the session table. A session cannot expire before the leader has given it a deadline.
type sessionTracker struct {
	granularity clock.Millis
	reportDelay clock.Millis // the longest time from a request to its report
	start       clock.Millis // when this leader began to serve
	pausedFor   clock.Millis // total time for which this server was paused; it extends every deadline

	sessions map[uint64]*deadline
	// buckets lists the sessions by their rounded deadline. A touch adds a session to a later bucket and leaves it in
	// the earlier one, so an entry counts only if deadline.bucket agrees. All buckets before nextBucket are done.
	buckets    map[int64][]uint64
	nextBucket int64
	// silences holds, for each session that this leader has proposed to close, how its client fell silent. It is
	// used only for reports.
	silences map[uint64]overdue

	// lastScanned is the last session that the scan has reached. The field 'scanned' is set once it has reached all
	// sessions.
	lastScanned uint64
	scanned     bool
}

type deadline struct {
	timeout    clock.Millis
	lastActive clock.Millis
	refusedAt  clock.Millis // when a server reported a refused login; 0 for never
	bucket     int64
	attaches   int       // the number of attaches that are ordered, but not applied
	lastAttach zxid.Zxid // the last creation or attach that this leader has applied; 0 for none
}

func newSessionTracker(granularity, reportDelay, now clock.Millis) *sessionTracker {
	return &sessionTracker{
		granularity: granularity,
		reportDelay: reportDelay,
		start:       now,
		sessions:    make(map[uint64]*deadline),
		buckets:     make(map[int64][]uint64),
		silences:    make(map[uint64]overdue),
		nextBucket:  int64(now / granularity),
	}
}

func (e *sessionTracker) add(session uint64, timeout, now clock.Millis) {
	d := e.sessions[session]
	if d == nil {
		d = &deadline{}
		e.sessions[session] = d
	}
	d.timeout = timeout
	// Let touch choose an earlier bucket too, because a client that reconnects may ask for a shorter timeout.
	d.bucket = 0
	e.touch(session, now)
}

func (e *sessionTracker) remove(session uint64) {
	delete(e.sessions, session)
	delete(e.silences, session)
}

// addPendingAttach adds delta to the number of pending transactions that attach a session to a connection. The session does
// not expire while there are any.
func (e *sessionTracker) addPendingAttach(session uint64, delta int) {
	if d := e.sessions[session]; d != nil {
		d.attaches = max(0, d.attaches+delta)
	}
}

// noteAttached notes that record z has attached a session.
func (e *sessionTracker) noteAttached(session uint64, z zxid.Zxid) {
	if d := e.sessions[session]; d != nil {
		d.lastAttach = z
	}
}

// attachedAfter reports whether a record after z has attached a session, or is about to.
func (e *sessionTracker) attachedAfter(session uint64, z zxid.Zxid) bool {
	d := e.sessions[session]
	return d != nil && (d.attaches > 0 || d.lastAttach > z)
}

// touch restarts a session's timeout. It returns false if the session has no deadline.
func (e *sessionTracker) touch(session uint64, now clock.Millis) bool {
	d := e.sessions[session]
	if d == nil {
		return false
	}
	d.lastActive = max(d.lastActive, now)
	ends := now - e.pausedFor + d.timeout + e.reportDelay
	bucket := max(int64(ends/e.granularity)+1, e.nextBucket)
	if bucket > d.bucket {
		d.bucket = bucket
		e.buckets[bucket] = append(e.buckets[bucket], session)
	}
	return true
}

// scanMax is the number of sessions that a new leader handles in one tick.
const scanMax = 10_000

// initNextDeadlines sets the deadlines of the next sessions of t, counted from the start of this leader's term.
func (e *sessionTracker) initNextDeadlines(t *tree.Tree) {
	if e.scanned {
		return
	}
	n := 0
	for s := range t.SessionsAfter(e.lastScanned) {
		n++
		if n > scanMax {
			return
		}
		e.lastScanned = s.ID
		if e.sessions[s.ID] == nil {
			e.add(s.ID, clock.Millis(s.TimeoutMs), e.start+e.pausedFor)
		}
	}
	e.scanned = true
}

// discountPause excludes a pause of this server from all timeouts, because it could not hear its clients.
func (e *sessionTracker) discountPause(gap clock.Millis) { e.pausedFor += gap + e.granularity }

// nextDue returns the earliest time at which a session can expire.
func (e *sessionTracker) nextDue() clock.Millis {
	return clock.Millis(e.nextBucket)*e.granularity + e.pausedFor
}

// overdue is a session whose client has been silent for too long.
type overdue struct {
	session      uint64
	silence      clock.Millis
	loginRefused bool
}

// takeExpired removes and returns the expired sessions, up to the given number. Call it again for the remaining ones.
func (e *sessionTracker) takeExpired(now clock.Millis, limit int) (out []overdue) {
	for last := int64((now - e.pausedFor) / e.granularity); e.nextBucket <= last; e.nextBucket++ {
		sessions := e.buckets[e.nextBucket]
		for i, s := range sessions {
			if len(out) == limit {
				e.buckets[e.nextBucket] = sessions[i:]
				return out
			}
			if d := e.sessions[s]; d != nil && d.bucket == e.nextBucket && d.attaches == 0 {
				delete(e.sessions, s)
				gaveUp := d.refusedAt != 0 && d.lastActive-d.refusedAt < d.timeout // or else it has come back with another login
				out = append(out, overdue{s, now - d.lastActive, gaveUp})
			}
		}
		delete(e.buckets, e.nextBucket)
	}
	return out
}
