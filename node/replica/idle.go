package replica

import "github.com/zabkeeper/zabkeeper/internal/clock"

// NextDeadline returns the time at which this server needs its next Tick, unless it gets other input first. While any
// work is in progress, it returns a time that has already come, so that the caller keeps ticking (rule rest-until-due).
// Call it after Ready.
func (r *Replica) NextDeadline() clock.Millis {
	if r.state.Zxid != r.appliedAtTick {
		return r.now // a tick acts on what was applied, and more writes are likely to follow
	}
	if len(r.order.waiting) > 0 || r.electionCall.deadline != 0 {
		return r.now
	}
	until := min(r.core.RestsUntil(), r.election.RestsUntil())
	if next := r.comparison.nextRound; next != 0 {
		until = min(until, next)
	}
	if r.expiry == nil {
		return until
	}
	if !r.expiry.scanned || r.reaper.inProgress() {
		return r.now
	}
	if len(r.expiry.buckets) > 0 {
		until = min(until, r.expiry.nextDue())
	}
	return until
}
