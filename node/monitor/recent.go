package monitor

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
)

const (
	// sampleEvery is how often the counters are saved, so that the monitor can tell what has happened recently.
	sampleEvery = 5 * time.Second
	shortWindow = 5 * time.Minute
	longWindow  = 15 * time.Minute

	// toleratedCount is how often something may happen in a window without counting as a problem.
	toleratedCount = 3
	slowSync       = 250 * time.Millisecond
	slowWrite      = time.Second
)

// speedWindows are the periods over which speed is judged, the shortest first. A long one alone would hide a change,
// because a disk completes far more fsyncs while it is fast.
var speedWindows = [...]time.Duration{2 * sampleEvery, time.Minute, shortWindow}

// counts is a sample of the counters from which the monitor detects recent problems.
type counts struct {
	elections, pauses, expired uint64
	fsyncs, writes             durations
	longFsyncs                 uint64
	refused                    map[usage.Part]uint64
	refusedForDisks            uint64
}

// durations counts all measured durations, and the slow ones among them.
type durations struct {
	all, slow uint64
	total     time.Duration
}

func countSlow(h latency.Histogram, limit time.Duration) (d durations) {
	d.total = h.Total
	for i, n := range h.Counts {
		d.all += n
		if i > 0 && latency.BucketUpperBound(i-1) >= limit {
			d.slow += n
		}
	}
	return d
}

// since returns the measurements after an earlier count.
func (d durations) since(before durations) durations {
	if d.all < before.all || d.slow < before.slow || d.total < before.total { // the four-letter word "srst" has reset the counters
		return d
	}
	return durations{d.all - before.all, d.slow - before.slow, d.total - before.total}
}

// tooSlow reports whether more than 1 % of the durations were slow, and more than toleratedCount of them.
func (d durations) tooSlow() bool { return d.slow > toleratedCount && d.slow*100 > d.all }

func (m *Monitor) sampleCounters() counts {
	e := &m.engine.Counters
	c := counts{
		elections:  e.Elections.Load(),
		pauses:     e.Pauses.Get().Count,
		expired:    e.ExpiredInUse.Load(),
		fsyncs:     countSlow(e.Fsync.Get(), slowSync),
		writes:     countSlow(m.clients.Counters.Writes.Get(), slowWrite),
		longFsyncs: e.LongFsyncs.Load(),
		refused:    map[usage.Part]uint64{},
	}
	c.refusedForDisks = counters.DiskRefused.Of(m.clientCounters()).Load()
	for part := range m.clients.Counters.GrowthRefused {
		c.refused[usage.Part(part)] = m.clients.Counters.GrowthRefused[part].Load()
	}
	return c
}

// history keeps the counts of the last longWindow, and the latest measurement of disk space.
type history struct {
	mu      sync.Mutex
	samples []counts // the oldest first
	space   []diskSpace
}

func (r *history) add(c counts, measured []diskSpace) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.samples = append(r.samples, c)
	if len(r.samples) > int(longWindow/sampleEvery) {
		r.samples = r.samples[1:]
	}
	if measured != nil {
		r.space = measured
	}
}

// countsAtWindowStart returns the counts at the beginning of a window. They are 0 if the server has started within it.
func (r *history) countsAtWindowStart(window time.Duration) counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := len(r.samples) - int(window/sampleEvery)
	if i < 0 {
		return counts{}
	}
	return r.samples[i]
}

func (r *history) lastSpace() []diskSpace {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.space
}

// samplePeriodically records the counters and the free disk space periodically, until the server ends.
func (m *Monitor) samplePeriodically() {
	for wait.For(sampleEvery, m.ended) {
		m.recent.add(m.sampleCounters(), m.space.measure(m.disk.Dirs()))
		m.clients.ForgetDeletedNamespaces()
	}
}

func (m *Monitor) reportRecentInstability(found *observations, now counts) {
	before := m.recent.countsAtWindowStart(longWindow)
	if n := now.elections - before.elections; n > toleratedCount {
		found.add(diagnosis.LeaderChanges, "it has looked for a leader %d times in the last %s", n, formatWindow(longWindow))
	}
	if n := now.pauses - before.pauses; n > toleratedCount {
		found.add(diagnosis.Pauses, "its process was paused %d times in the last %s", n, formatWindow(longWindow))
	}
	before = m.recent.countsAtWindowStart(shortWindow)
	m.recent.reportSlowFsyncs(found, now)
	if d := now.writes.since(before.writes); d.tooSlow() {
		found.add(diagnosis.SlowRequests, "%d of %d writes in the last %s took more than %v", d.slow, d.all, formatWindow(shortWindow), slowWrite)
	}
	if n := now.expired - before.expired; n > 0 {
		found.add(diagnosis.SessionsExpired, "%s expired in the last %s", wording.Plural(int(n), "session"), formatWindow(shortWindow))
	}
}

// reportSlowFsyncs reports a disk of which a few fsyncs are very slow, or most are slow.
func (r *history) reportSlowFsyncs(found *observations, now counts) {
	const evidence = "%d of %d syncs in the last %s took more than %v"
	if d := now.fsyncs.since(r.countsAtWindowStart(shortWindow).fsyncs); d.tooSlow() {
		found.add(diagnosis.SlowDisk, evidence, d.slow, d.all, formatWindow(shortWindow), slowSync)
		return
	}
	for _, window := range slices.Backward(speedWindows[:]) {
		before := r.countsAtWindowStart(window)
		if all, long := now.fsyncs.since(before.fsyncs).all, now.longFsyncs-before.longFsyncs; long > toleratedCount && 2*long > all {
			found.add(diagnosis.SlowDisk, evidence, long, all, formatWindow(window), engine.LongFsync)
			return
		}
	}
}

// meanMs returns the mean of the latest durations, or 0 if there are none in shortWindow.
func (r *history) meanMs(now counts, of func(counts) durations) float64 {
	for _, window := range speedWindows {
		if d := of(now).since(of(r.countsAtWindowStart(window))); d.all > 0 {
			return float64((d.total/time.Duration(d.all)).Microseconds()+1) / 1000 // rounded up, so that it is never 0
		}
	}
	return 0
}

// formatWindow names a window, after the words "in the last".
func formatWindow(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d seconds", d/time.Second)
	case d == time.Minute:
		return "minute"
	}
	return fmt.Sprintf("%d minutes", d/time.Minute)
}
