package socket

import (
	"maps"
	"sync"
	"time"
)

// Timeouts chooses the timeout for connecting to each of a few destinations. The timeout grows with the duration of the
// last successful attempt, and doubles after an attempt that timed out (rule retries-wait-longer). It is safe for
// concurrent use.
type Timeouts[K comparable] struct {
	First time.Duration // for a destination that was never tried

	mu            sync.Mutex
	byDestination map[K]attempts
}

type attempts struct {
	took     time.Duration // how long the last successful attempt took
	timeouts int           // attempts that have timed out since then
}

// doublings is how often a timeout doubles before it returns to its first value. Long timeouts must not persist,
// because an attempt that began during a partition can hang for seconds after the partition has ended, while a new
// attempt would succeed at once.
const doublings = 2

// Allowance returns the extra time for a distant destination: twice the duration of the last successful attempt, but at
// most 2*t.First.
func (t *Timeouts[K]) Allowance(to K) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return 2 * min(t.byDestination[to].took, t.First)
}

// Next returns the timeout for the next attempt.
func (t *Timeouts[K]) Next(to K) time.Duration {
	allowance := t.Allowance(to)
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.First<<(t.byDestination[to].timeouts%(doublings+1)) + allowance
}

// Longest returns the most that Next can return.
func (t *Timeouts[K]) Longest() time.Duration { return t.First<<doublings + 2*t.First }

// Note records how long an attempt took, and whether it succeeded.
func (t *Timeouts[K]) Note(to K, took time.Duration, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byDestination == nil {
		t.byDestination = make(map[K]attempts)
	}
	if last := t.byDestination[to]; err == nil {
		t.byDestination[to] = attempts{took: took}
	} else if took >= t.First {
		t.byDestination[to] = attempts{took: last.took, timeouts: last.timeouts + 1}
	}
}

// Keep forgets the destinations for which the callback returns false.
func (t *Timeouts[K]) Keep(wanted func(K) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.byDestination, func(to K, _ attempts) bool { return !wanted(to) })
}
