package engine

import (
	"cmp"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// repairState is the event loop's state of finding and replacing damaged files (rule replace-what-is-damaged).
type repairState struct {
	scrubbing bool          // a scrub, which reads all stored files to find damage, is running
	scrubAt   time.Duration // when the next scrub is due
	logged    string        // the damage that was logged last; "" if there is none
	since     time.Duration // when the present damage was found
	trimRetry backoff       // spaces out the requests to the log writer to remove or replace damaged files
}

const (
	// scrubRate is how many bytes the scrub reads in a second.
	scrubRate = 8 << 20
	// The pause after a scrub is scrubPauseFactor times as long as the scrub. scrubPauseMin is the default of
	// Options.ScrubPause, the shortest pause.
	scrubPauseFactor = 15
	scrubPauseMin    = 30 * time.Second
	// repairGrace is how long damage must have lasted before the server's status shows it.
	repairGrace = 10 * time.Second
	// scrubStepMax limits the pause between two steps of a scrub, because a server that stops has to wait for that
	// pause.
	scrubStepMax = 250 * time.Millisecond
)

// backoff spaces out attempts that may keep failing. Its zero value allows one at once.
type backoff struct {
	failures int
	at       time.Duration // the earliest time of the next attempt
}

// recordFailure doubles the wait for the next attempt.
func (r *backoff) recordFailure(now, first, limit time.Duration) {
	r.at = now + min(first<<min(r.failures, 20), limit)
	r.failures++
}

// shouldLogFailure reports whether the number of failures is a power of two, so that ever fewer of them are logged.
func (r *backoff) shouldLogFailure() bool { return r.failures&(r.failures-1) == 0 }

// scrubAndRepair starts a scrub when that is due, and does the next step of replacing what is damaged.
func (e *Engine) scrubAndRepair() {
	healing := &e.healing
	now := e.host.Now()
	e.startScrubIfDue()
	damage := e.disk.Damage()
	if damage.Err == nil {
		if healing.logged != "" {
			e.opt.Log.Info().Msg("the damaged files were replaced")
		}
		healing.logged = ""
		healing.trimRetry = backoff{}
		e.health.damaged.Store(false)
		return
	}
	if healing.logged == "" {
		healing.since = now
	}
	e.health.damaged.Store(now-healing.since >= repairGrace)
	if text := damage.Err.Error(); text != healing.logged {
		healing.logged = text
		e.opt.Log.Error().EmbedObject(diagnosis.DataDamaged).Err(damage.Err).
			Msg("stored data is damaged; this server replaces it from memory and must keep running " +
				"until it has; check its disk")
	}
	if damage.Trim && now >= healing.trimRetry.at {
		// Count every attempt as a failure. The backoff is reset above once the damage is gone.
		healing.trimRetry.recordFailure(now, time.Second, time.Minute)
		e.disk.RequestPurge()
		e.log.wake()
	}
	if damage.SnapshotFrom != 0 && e.state.Applied() >= damage.SnapshotFrom {
		e.startSnapshotUnlessBackingOff()
	}
}

func (e *Engine) startScrubIfDue() {
	healing := &e.healing
	began := e.host.Now()
	pause := cmp.Or(e.opt.ScrubPause, scrubPauseMin)
	if healing.scrubAt == 0 {
		healing.scrubAt = began + pause
	}
	if healing.scrubbing || began < healing.scrubAt {
		return
	}
	healing.scrubbing = true
	e.host.Start("scrubber", &scrubber{
		e:     e,
		scrub: e.disk.ScrubAll(),
		paced: true,
		done: func(bytesRead int64) {
			healing.scrubbing = false
			healing.scrubAt = e.host.Now() + max(pause, scrubPauseFactor*scrubDuration(bytesRead))
			e.Counters.Scrubs.Add(1)
		},
	})
}

func scrubDuration(bytes int64) time.Duration {
	return time.Duration(float64(bytes) / scrubRate * float64(time.Second))
}

// scrubber is the worker that reads stored files to find damage.
type scrubber struct {
	e         *Engine
	scrub     *disk.Scrub
	paced     bool // it reads no faster than scrubRate
	bytesRead int64
	done      func(bytesRead int64) // runs on the event loop
}

func (w *scrubber) Step() worker.Next {
	if w.e.stopping.Load() {
		w.scrub.Close()
		return worker.Next{State: worker.Done}
	}
	bytesRead, done := w.scrub.Step()
	w.bytesRead += bytesRead
	switch {
	case done:
		w.e.Post(func() { w.done(w.bytesRead) })
		return worker.Next{State: worker.Done}
	case w.paced && bytesRead > 0:
		return worker.Next{State: worker.Parked, At: w.e.host.Now() + min(scrubDuration(bytesRead), scrubStepMax)}
	}
	return worker.Next{}
}

// onUnreadableLog handles a log that cannot be read. Followers that lack applied records get a snapshot from now on.
func (e *Engine) onUnreadableLog() {
	e.replica.Core().Rebased(e.state.Applied())
	e.scrubAndRepair()
}
