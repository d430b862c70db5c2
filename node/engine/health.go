package engine

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// health is what is wrong with a server that runs and answers.
type health struct {
	stuckFor   atomic.Int64 // how long the disk has made no progress; 0 unless it is stuck
	writesWait atomic.Bool
	damaged    atomic.Bool  // stored data has been damaged for mendTime
	tickedAt   atomic.Int64 // the last tick of the event loop; 0 before the first
	lagging    bool
	behind     []zxid.ServerID // a leader's followers whose lag was logged
	looked     time.Duration
}

// followersEvery is how often a leader looks for followers that lag.
const followersEvery = time.Second

// noteHealth logs what has changed, and publishes it.
func (e *Engine) noteHealth() {
	h, core, log := &e.health, e.replica.Core(), &e.opt.Log
	h.tickedAt.Store(int64(e.lastTick))
	var stuckFor time.Duration
	if core.Stuck() {
		stuckFor = time.Duration(core.DiskWait()) * time.Millisecond
	}
	if was := time.Duration(h.stuckFor.Swap(int64(stuckFor))); was == 0 && stuckFor > 0 {
		log.Error().Dur("ms", stuckFor).Msg("the disk does not complete its writes, so this server does not count toward " +
			"the majority; check the disk, and stop no other server until it works")
	} else if was > 0 && stuckFor == 0 {
		log.Info().Dur("ms", was).Msg("the disk works again")
	}
	if wait := core.WritesWait(); h.writesWait.Swap(wait) != wait && wait {
		log.Error().Msg(writesWait + "; 'zabkeeper status' shows which ones lag")
	}
	if core.Lagging() && !h.lagging {
		e.why = "this server is too far behind its leader; check its disk and its network"
		log.Warn().Str("why", e.why).Msg("sending clients to other servers")
	}
	h.lagging = core.Lagging()
	if e.lastTick-h.looked >= followersEvery {
		h.looked = e.lastTick
		e.noteLaggards()
	}
}

// noteLaggards logs the followers that have stopped keeping up.
func (e *Engine) noteLaggards() {
	var behind []zxid.ServerID
	for _, f := range e.replica.Core().Followers() {
		if !f.Behind {
			continue
		}
		if !slices.Contains(e.health.behind, f.Server) {
			e.opt.Log.Warn().Uint32("server", uint32(f.Server)).Int64("lag_ms", int64(f.Lag)).
				Msg("a follower is no longer in sync; check its disk and its network")
		}
		behind = append(behind, f.Server)
	}
	e.health.behind = behind
}

const writesWait = "writes wait, because too few servers get them on their disks"

// StuckFor returns how long this server's disk has made no progress, or 0 if it is not stuck. Any goroutine may call it.
func (e *Engine) StuckFor() time.Duration { return time.Duration(e.health.stuckFor.Load()) }

// WritesWait reports whether this server leads, but has committed nothing for a while. Any goroutine may call it.
func (e *Engine) WritesWait() bool { return e.health.writesWait.Load() }

// stallMax is how long the event loop may stand still before the server reports that.
const stallMax = 2 * time.Second

func (e *Engine) stalledFor() time.Duration {
	at := e.health.tickedAt.Load()
	if at == 0 {
		return 0
	}
	return e.host.Now() - time.Duration(at)
}

// Trouble says why this server cannot be relied on although it may serve clients; "" if it can. Any goroutine may call it.
func (e *Engine) Trouble() string {
	if e.Stopping() {
		return "this server is stopping"
	}
	if d := e.stalledFor(); d > stallMax {
		return fmt.Sprintf("the event loop has not run for %v", d.Round(time.Second))
	}
	if d := e.StuckFor(); d > 0 {
		return fmt.Sprintf("the disk has completed no write for %v", d.Round(time.Second))
	}
	if e.WritesWait() {
		return writesWait
	}
	if e.health.damaged.Load() {
		return "stored data is damaged and not replaced yet; see the server's log, and do not restart it"
	}
	return ""
}
