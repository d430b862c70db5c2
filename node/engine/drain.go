package engine

import (
	"time"

	"github.com/zabkeeper/zabkeeper/zab"
)

// drain is the time in which a server prepares to stop (rule drain-leaves-no-doubt, decision 25).
type drain struct {
	done       func(complete bool) // nil unless a drain is in progress
	since      time.Duration
	limit      time.Duration
	dismiss    func() (left, inDoubt int)
	dismissing bool
	leadsOn    bool // until its clients have left, because a change of leader may take all the time
}

const (
	// DrainMax is the longest drain. It leaves time to stop within the ten seconds after which Docker kills a container.
	DrainMax = 7 * time.Second
	// dismissTime is what a drain needs without any wait for other servers: for all groups of clients to begin to leave, and for
	// the last one to hang up.
	dismissTime = 2 * time.Second
	// leaveTime is what a leader keeps for telling the others that it leaves.
	leaveTime = 500 * time.Millisecond
	stopping  = "this server is stopping"
)

// Drain prepares the server to stop. It refuses new clients, gives up leadership, and then disconnects each client when it has the
// answers to all its accepted requests. The event loop calls done when that is complete, or has taken too long. Any goroutine may
// call Drain; only the first call counts.
func (e *Engine) Drain(done func(complete bool)) {
	if e.stopping.Swap(true) {
		return
	}
	e.Post(func() {
		needs := dismissTime + 4*millis(e.replica.Core().JoinTime())
		e.drain = drain{done: done, since: e.host.Now(), limit: min(needs, DrainMax), dismiss: e.clients.TurnAway(),
			leadsOn: needs > DrainMax && e.replica.Core().IsLeader()}
		e.continueDrain()
	})
}

// Stopping reports whether Drain was called. Any goroutine may call it.
func (e *Engine) Stopping() bool { return e.stopping.Load() }

// continueDrain runs at every tick of a drain. Clients stay until the others have a leader, because they could not connect there
// before. In the meantime this server's vote helps. Only a slow leader dismisses them first; see leadsOn.
func (e *Engine) continueDrain() {
	d := &e.drain
	took := e.host.Now() - d.since
	if d.leadsOn && took < d.limit-leaveTime {
		if left, _ := d.dismiss(); left > 0 {
			return
		}
	}
	d.leadsOn = false
	e.replica.Retire()
	changing := e.replica.Election().RoomElsewhere() && (e.replica.Core().Role() == zab.Leading || e.hold.active)
	if d.dismissing = d.dismissing || !changing || took > d.limit/2; !d.dismissing {
		return
	}
	left, inDoubt := d.dismiss()
	switch {
	case left == 0 && inDoubt > 0:
		e.opt.Log.Warn().Dur("ms", took).Int("clients", inDoubt).Msg("stopping before all clients have their answers, " +
			"because their connections were closed early; their last writes may or may not be carried out")
	case left == 0:
		e.opt.Log.Debug().Dur("ms", took).Msg("all clients have left")
	case took > d.limit:
		e.opt.Log.Warn().Dur("ms", took).Int("clients", left+inDoubt).
			Msg("stopping before all clients have their answers; their last writes may or may not be carried out")
	default:
		return
	}
	done := d.done
	d.done = nil
	done(left == 0)
}
