package slowdown

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// RateLimiter applies the slowdowns to one connection. Each request that is slowed gets a slot, which is the time at which it
// may pass.
type RateLimiter struct {
	table *Table
	who   *identity.Client
	now   func() time.Duration

	// slowdown is the strictest slowdown that matches the client, or nil. It was chosen from the list chosenFrom, when
	// the client had identityCount identities, and is chosen again if either changes.
	slowdown      *slowdown
	chosenFrom    *[]*slowdown
	identityCount int
	// changedAt is when slowdown last changed. Requests that had arrived by then may have waited for a slowdown.
	changedAt time.Duration

	due   time.Duration // when the next request may pass; 0 if it has not been given a slot yet
	until time.Duration // when a delayed request should be checked again; see RetryAt

	// confirmedAt is when the client last asked the leader to confirm its lease on a lock; 0 if it never has.
	confirmedAt time.Duration
	// exempted counts the requests that have bypassed the slowdown to protect that lease since exemptedSince.
	exempted      int
	exemptedSince time.Duration
	// restoring is how many further requests pass, because the client continues a session and must restore its logins and watches.
	restoring int
}

// The holder of a lock asks the leader eight times in a session timeout whether it still holds the lock, and gives the
// lock up if the replies are late (design note "The leader confirms that a lock is still held"). So such a confirmation
// bypasses the slowdown, up to the limit exemptedMax. When the next confirmation is overdue, it is probably stuck
// behind other requests of the connection, so these requests pass, too. The times below are in 32nds of the session
// timeout.
const (
	confirmationPeriod  = 4
	confirmationOverdue = 5
	confirmationGivenUp = 7
	// exemptedMax limits the requests that pass in this way in one period.
	exemptedMax = 256
	// restoringMax is enough for a login, the probe for extensions, and the watches.
	restoringMax = 8
)

// NewRateLimiter returns the rate limiter of a client.
func NewRateLimiter(table *Table, who *identity.Client, now func() time.Duration) RateLimiter {
	return RateLimiter{table: table, who: who, now: now}
}

// RetryAt returns when to ask again after a delay.
func (p *RateLimiter) RetryAt() time.Duration { return p.until }

// Slowed reports whether a slowdown matched the client at its last request. It also returns when the client's slowdown
// last changed.
func (p *RateLimiter) Slowed() (slowed bool, changedAt time.Duration) {
	return p.slowdown != nil, p.changedAt
}

// DelaysRequest reports whether a request, which has at least a header, must wait. A long request does not, because it
// has already waited in DelaysLongFrame.
func (p *RateLimiter) DelaysRequest(request []byte, long bool, timeoutMs int32) bool {
	op := pipeline.OpOf(request)
	confirms := isLeaseConfirmation(op, request[wire.RequestHeaderBytes:])
	if confirms {
		p.confirmedAt = p.now()
	}
	if long {
		return false
	}
	return p.mustDelay(op == wire.OpPing || op == wire.OpCloseSession, confirms, timeoutMs)
}

// IsInactive reports whether the caller may skip DelaysRequest for a plain read, because no client is slowed and the
// read would not change the RateLimiter.
func (p *RateLimiter) IsInactive() bool {
	return p.table.list.Load() == nil && p.chosenFrom == nil && p.restoring == 0
}

// DelaysLongFrame is like DelaysRequest, but for a long request that has not claimed its memory yet. Such a request
// waits before it claims the memory, so that it does not keep that memory from clients that are not slowed.
func (p *RateLimiter) DelaysLongFrame(timeoutMs int32) bool {
	return p.mustDelay(false, false, timeoutMs)
}

// DelaysNewSession is like DelaysRequest, but for a connect request that asks for a new session.
func (p *RateLimiter) DelaysNewSession(timeoutMs int32) bool {
	return p.matchingSlowdown() != nil && p.reserveSlot(timeoutMs)
}

// ExemptReconnectRequests lets the next few requests pass. A client that continues its session needs them to restore its logins and
// watches.
func (p *RateLimiter) ExemptReconnectRequests() { p.restoring = restoringMax }

// mustDelay applies the slowdown to a request, and reports whether the request must wait. neverSlowed is set for the
// kinds of request that always pass. The argument 'confirms' is set if the request confirms a lease.
func (p *RateLimiter) mustDelay(neverSlowed, confirms bool, timeoutMs int32) bool {
	if p.restoring > 0 {
		p.restoring--
		return false
	}
	if p.matchingSlowdown() == nil || neverSlowed {
		return false
	}

	now := p.now()
	unit := time.Duration(timeoutMs) * time.Millisecond / 32
	if now-p.exemptedSince >= confirmationPeriod*unit {
		p.exemptedSince = now
		p.exempted = 0
	}
	holdsLease := p.confirmedAt != 0 && now < p.confirmedAt+confirmationGivenUp*unit
	overdueAt := p.confirmedAt + confirmationOverdue*unit
	exempt := confirms || (holdsLease && now >= overdueAt)
	if exempt && p.exempted < exemptedMax {
		p.exempted++
		return false
	}
	waits := p.reserveSlot(timeoutMs)
	if waits && holdsLease && now < overdueAt {
		p.until = min(p.until, overdueAt)
	}
	return waits
}

// isLeaseConfirmation reports whether a request is one that client.Confirm sends: a linearizable exists without a watch, or a multi with
// one check.
func isLeaseConfirmation(op wire.OpCode, body []byte) bool {
	switch op {
	case wire.OpLinearizable:
		r := wire.NewReader(body)
		inner := wire.OpCode(r.Int())
		var exists wire.PathWatchRequest
		exists.Decode(&r)
		return r.OK() && inner == wire.OpExists && !exists.Watch
	case wire.OpMulti:
		m := wire.NewMultiReader(body)
		if first, _ := m.Next(); first != wire.OpCheck {
			return false
		}
		var check wire.PathVersionRequest
		check.Decode(&m.Reader)
		_, more := m.Next()
		return m.OK() && !more
	}
	return false
}

// reserveSlot reserves a slot in the connection's slowdown, unless the connection already has one. If the slot has not
// come, it sets p.until and returns true. No slot is more than a fifth of the session's timeout away.
func (p *RateLimiter) reserveSlot(timeoutMs int32) (waits bool) {
	now := p.now()
	if p.due == 0 {
		latest := now + time.Duration(timeoutMs)*time.Millisecond/5
		p.due = p.table.nextSlot(p.slowdown, now, latest)
	}
	if now >= p.due {
		p.due = 0
		return false
	}
	p.until = p.due
	return true
}

// matchingSlowdown returns the slowdown that holds for the client; nil for none.
func (p *RateLimiter) matchingSlowdown() *slowdown {
	list := p.table.list.Load()
	if list == p.chosenFrom && len(p.who.Identities()) == p.identityCount {
		return p.slowdown
	}
	p.chosenFrom = list
	p.identityCount = len(p.who.Identities())
	var strictest *slowdown
	if list != nil && !p.who.Connection().Internal {
		client := tree.ClientOf(p.who.Identities())
		for _, d := range *list {
			if d.Matches(client) && (strictest == nil || d.Rate < strictest.Rate) {
				strictest = d
			}
		}
	}
	if strictest != p.slowdown {
		p.changedAt = p.now()
		p.slowdown = strictest
		p.due = 0
	}
	return p.slowdown
}
