package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/flow"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// pace says how a connection is slowed. The goroutine that steps it changes it, with Conn.mu held.
type pace struct {
	// slowdown is the strictest one that matches the client; nil for none. It was chosen from the list chosenFrom, when the
	// client had identityCount identities, and is chosen again if either changes.
	slowdown      *slowdown
	chosenFrom    *[]*slowdown
	identityCount int
	// changedAt is when slowdown last changed. Requests that had arrived by then may have waited for a slowdown.
	changedAt time.Duration

	due   time.Duration // when the next request may pass; 0 if it has not been given a turn yet
	until time.Duration // when to look again, if the current step waits

	// confirmedAt is when the client last asked the leader to confirm a lease; 0 if it never has.
	confirmedAt time.Duration
	// exempted counts the requests that have passed for the sake of a lease since exemptedSince.
	exempted      int
	exemptedSince time.Duration
	// restoring is how many further requests pass, because the client continues a session and must restore its logins and watches.
	restoring int
}

// A holder of a lock asks the leader eight times in a session timeout whether it still has it, and gives the lock up if the answers
// are late (decision 22). So such a confirmation never waits. When the next one is overdue, it is probably behind other requests of
// the connection, so these pass, too. The times are in 32nds of the timeout.
const (
	confirmationPeriod  = 4
	confirmationOverdue = 5
	confirmationGivenUp = 7
	// exemptedMax limits the requests that pass in this way in one period.
	exemptedMax = 256
	// restoringMax is enough for a login, the probe for extensions, and the watches.
	restoringMax = 8
)

// timerSlack is how far requests may catch up, because timers are late.
const timerSlack = 20 * time.Millisecond

// slowdownDelays reports whether a request, which has at least a header, waits until c.pace.until. mu is held.
func (c *Conn) slowdownDelays(request []byte) bool {
	op := opOf(request)
	confirms := isConfirmation(op, request[wire.RequestHeaderBytes:])
	if confirms {
		c.pace.confirmedAt = c.s.host.Now()
	}
	if c.frame.claim != nil { // it has had its turn in longFrameMustWait
		return false
	}
	return c.waitsForTurn(op == wire.OpPing || op == wire.OpCloseSession, confirms)
}

// longFrameMustWait is slowdownDelays for a request that has yet to claim its memory. It waits now, because later it would
// keep that memory from clients that are not slowed. mu is held.
func (c *Conn) longFrameMustWait() bool {
	if c.phase != inSession {
		return false
	}
	return c.waitsForTurn(false, false)
}

// waitsForTurn applies the slowdown to a request. neverSlowed is set for the kinds of request that always pass, and confirms
// if it confirms a lease.
func (c *Conn) waitsForTurn(neverSlowed, confirms bool) bool {
	pace := &c.pace
	if pace.restoring > 0 {
		pace.restoring--
		return false
	}
	if c.slowdown() == nil || neverSlowed {
		return false
	}

	now := c.s.host.Now()
	unit := time.Duration(c.timeoutMs) * time.Millisecond / 32
	if now-pace.exemptedSince >= confirmationPeriod*unit {
		pace.exemptedSince = now
		pace.exempted = 0
	}
	holdsLease := pace.confirmedAt != 0 && now < pace.confirmedAt+confirmationGivenUp*unit
	overdueAt := pace.confirmedAt + confirmationOverdue*unit
	exempt := confirms || (holdsLease && now >= overdueAt)
	if exempt && pace.exempted < exemptedMax {
		pace.exempted++
		return false
	}
	waits := c.awaitTurn(c.timeoutMs)
	if waits && holdsLease && now < overdueAt {
		pace.until = min(pace.until, overdueAt)
	}
	return waits
}

// isConfirmation reports whether a request is one that client.Confirm sends: a linearizable exists without a watch, or a multi with
// one check.
func isConfirmation(op wire.OpCode, body []byte) bool {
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

// sessionMustWait is slowdownDelays for a connect request. If it returns true, the connection waits. Only new sessions do.
func (c *Conn) sessionMustWait(req *connectRequest) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if req.session != 0 {
		c.pace.restoring = restoringMax
		return false
	}
	if req.submitted || c.connected || c.stage >= draining {
		return false
	}
	if c.slowdown() == nil {
		return false
	}
	waits := c.awaitTurn(req.timeoutMs)
	if waits {
		c.pause(flow.Slowed)
	}
	return waits
}

// awaitTurn takes a turn at the connection's slowdown, unless it has one. If the turn has not come, it sets pace.until and returns
// true. No turn is more than a fifth of the session's timeout away.
func (c *Conn) awaitTurn(timeoutMs int32) (waits bool) {
	pace := &c.pace
	now := c.s.host.Now()
	if pace.due == 0 {
		latest := now + time.Duration(timeoutMs)*time.Millisecond/5
		pace.due = c.s.slowdowns.takeTurn(pace.slowdown, now, latest)
	}
	if now >= pace.due {
		pace.due = 0
		return false
	}
	pace.until = pace.due
	return true
}

// takeTurn returns when the next request may pass the slowdown d. If that is after latest, it passes at latest instead, and
// does not count against the rate.
func (s *slowdowns) takeTurn(d *slowdown, now, latest time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	turn := max(d.next, now-timerSlack, 1)
	latest = min(latest, d.until)
	if turn > latest {
		return latest
	}
	d.next = turn + time.Duration(float64(time.Second)/d.Rate)
	return turn
}

// slowdown returns the slowdown that holds for the client; nil for none.
func (c *Conn) slowdown() *slowdown {
	pace := &c.pace
	list := c.s.slowdowns.list.Load()
	if list == pace.chosenFrom && len(c.idList) == pace.identityCount {
		return pace.slowdown
	}
	pace.chosenFrom = list
	pace.identityCount = len(c.idList)
	var strictest *slowdown
	if list != nil && !c.from.Internal {
		client := tree.ClientOf(c.idList)
		for _, d := range *list {
			if d.Matches(client) && (strictest == nil || d.Rate < strictest.Rate) {
				strictest = d
			}
		}
	}
	if strictest != pace.slowdown {
		pace.changedAt = c.s.host.Now()
		pace.slowdown = strictest
		pace.due = 0
	}
	return pace.slowdown
}
