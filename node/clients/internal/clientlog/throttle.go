package clientlog

import (
	"maps"
	"time"

	"github.com/rs/zerolog"
)

// linesMax limits the different lines of a throttle in one Interval.
const linesMax = 1000

// throttle lets each line pass once in an Interval.
type throttle struct {
	loggedAt map[Notice]time.Duration
	due      []func(*zerolog.Event)
	omitted  bool          // a line was dropped because of linesMax
	purgedAt time.Duration // when the old entries of loggedAt were last removed
}

// add queues a line, unless it must be left out.
func (t *throttle) add(line Notice, now time.Duration, write func(*zerolog.Event)) (added bool) {
	last, known := t.loggedAt[line]
	if known && now-last < Interval {
		return false
	}
	if !known && len(t.loggedAt) >= linesMax {
		t.omitted = true
		return false
	}
	if t.loggedAt == nil {
		t.loggedAt = map[Notice]time.Duration{}
	}
	t.loggedAt[line] = now
	t.due = append(t.due, write)
	return true
}

// take returns the queued lines. Once in an Interval, it also reports whether a line was dropped because of linesMax.
func (t *throttle) take(now time.Duration) (due []func(*zerolog.Event), omitted bool) {
	due, t.due = t.due, nil
	if now-t.purgedAt < Interval {
		return due, false
	}
	maps.DeleteFunc(t.loggedAt, func(_ Notice, at time.Duration) bool { return now-at >= Interval })
	t.purgedAt = now
	omitted, t.omitted = t.omitted, false
	return due, omitted
}
