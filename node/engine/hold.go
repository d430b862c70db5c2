package engine

import (
	"time"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/node/state"
)

// hold is a time without a leader in which this server keeps its clients (decision 24).
type hold struct {
	active   bool
	since    time.Duration
	electing time.Duration // when no other server could last have served them either, as far as this one knows
}

// holds begins, continues or ends a hold. It reports whether the clients wait instead of getting the wanted mode.
func (e *Engine) holds(wanted state.Mode) bool {
	h := &e.hold
	if !h.active && (wanted != state.Closed || e.state.Mode() != state.ReadWrite) {
		return false
	}
	if wanted == state.ReadWrite {
		e.release()
		return false
	}
	if why := e.whyNotHold(wanted); why != "" {
		e.endHold(why)
		return false
	}
	now := e.host.Now()
	if !h.active {
		*h = hold{active: true, since: now, electing: now}
		e.clients.Hold()
	}
	if e.replica.Election().Electing() {
		h.electing = now
	}
	return true
}

// whyNotHold says why clients would wait in vain; "" if they would not.
func (e *Engine) whyNotHold(wanted state.Mode) string {
	switch core := e.replica.Core(); {
	case e.members.removed:
		return "this server was removed"
	case !e.replica.State().Tree.Mirror().InCharge():
		return "this cluster is not in charge of its tree"
	case wanted == state.ReadOnly:
		return "this server begins to serve read-only clients"
	case core.Lagging() || core.Stuck():
		return "this server does not keep up"
	}
	return ""
}

// limitHold disconnects the clients that have waited too long (rule holds-end). Leases end by themselves.
func (e *Engine) limitHold() {
	h, now := &e.hold, e.host.Now()
	usual, most := millis(e.replica.Core().JoinTime()), millis(e.replica.Core().SyncLimit())
	stranded := now - h.electing
	if stranded <= min(usual, most/2) {
		stranded = 0
	}
	switch {
	case stranded > most/2:
		e.endHold("this server hears no quorum, or cannot follow its leader")
	case now-h.since > usual+most:
		e.endHold("there is still no leader")
	default:
		e.clients.LimitHold(stranded, !e.replica.Election().Connected())
	}
}

func millis(ms clock.Millis) time.Duration { return time.Duration(ms) * time.Millisecond }

// release lets the clients go on. Reports and read indexes may have been lost. The reports go first, because clients take the
// answer to a sync for proof that the leader has heard of their earlier requests (decision 22).
func (e *Engine) release() {
	took := e.leaveHold()
	e.opt.Log.Debug().Dur("ms", took).Msg("clients have waited for the leader, and go on")
	e.clients.SetMode(state.ReadWrite, false)
	e.sweep()
	e.ReadIndex()
	e.wake(false)
}

// endHold disconnects the clients that wait for a leader, if there is a hold.
func (e *Engine) endHold(why string) {
	if e.hold.active {
		e.opt.Log.Info().Str("why", why).Dur("ms", e.leaveHold()).Msg("disconnecting the clients that have waited for a leader")
		e.clients.SetMode(state.Closed, e.members.removed || !e.replica.State().Tree.Mirror().InCharge())
	}
}

// leaveHold returns how long the hold has lasted.
func (e *Engine) leaveHold() time.Duration {
	took := e.host.Now() - e.hold.since
	e.hold.active = false
	e.Counters.Holds.Observe(took)
	return took
}

// snapshotEndsHold is the reason of rule clients-see-every-change.
const snapshotEndsHold = "a snapshot does not tell what became of their writes and watches"
