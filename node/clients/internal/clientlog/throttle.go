package clientlog

import (
	"maps"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
)

// linesMax limits the different lines of a throttle in one Interval.
const linesMax = 1000

// throttle queues lines, and has a limiter for each different one.
type throttle struct {
	lines    map[Notice]*loglimit.Limiter
	due      []func(*zerolog.Event)
	omitted  bool          // a line was dropped because of linesMax
	purgedAt time.Duration // when the idle limiters were last removed
}

// enqueueIfAllowed queues a line, unless it must be left out.
func (t *throttle) enqueueIfAllowed(line Notice, now time.Duration, write func(*zerolog.Event)) (added bool) {
	limiter := t.lines[line]
	if limiter == nil {
		if len(t.lines) >= linesMax {
			t.omitted = true
			return false
		}
		limiter = &loglimit.Limiter{Period: Interval}
		t.lines[line] = limiter
	}
	if !limiter.AllowAt(now) {
		return false
	}
	t.due = append(t.due, write)
	return true
}

// take returns the queued lines. Once in an Interval, it also reports whether a line was dropped because of linesMax.
func (t *throttle) take(now time.Duration) (due []func(*zerolog.Event), omitted bool) {
	due, t.due = t.due, nil
	if now-t.purgedAt < Interval {
		return due, false
	}
	maps.DeleteFunc(t.lines, func(_ Notice, l *loglimit.Limiter) bool { return l.IdleAt(now) })
	t.purgedAt = now
	omitted, t.omitted = t.omitted, false
	return due, omitted
}
