package engine

import "time"

// This file lets an idle server sleep between its heartbeats (rule rest-until-due, decision 46).

// tickIntervalMax is the longest time between two ticks. It is far below the gap that counts as a pause. By default, heartbeats
// and pings are due at its multiples.
const tickIntervalMax = 50 * time.Millisecond

// nextTick returns when the event loop must tick if no input arrives.
func (e *Engine) nextTick() time.Duration {
	nextRegular := e.lastTick + TickEvery
	if !e.mayIdle() {
		return nextRegular
	}
	until := millis(e.replica.RestsUntil())
	if until <= e.lastTick {
		return nextRegular
	}
	return min(until, e.nextLeaseCheck, e.nextSweep, e.lastTick.Truncate(tickIntervalMax)+tickIntervalMax)
}

// mayIdle reports whether the engine itself has no work for every tick.
func (e *Engine) mayIdle() bool {
	if e.drain != nil || e.members.removed || len(e.sending.waiting) > 0 {
		return false
	}
	return e.leaseCheckInterval() > TickEvery
}

// leaseCheckInterval is the longest time between two checks of the leases.
func (e *Engine) leaseCheckInterval() time.Duration { return e.sweepEvery / 4 }

// dueWithin returns when periodic work that was just done is due again. If the loop wakes at a multiple of tickIntervalMax
// within the period, the work is due at the last such time, and needs no wake-up of its own.
func (e *Engine) dueWithin(period time.Duration) time.Duration {
	latest := e.lastTick + period
	if wakeUp := latest.Truncate(tickIntervalMax); wakeUp > e.lastTick {
		return wakeUp
	}
	return latest
}
