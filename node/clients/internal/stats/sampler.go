package stats

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/tree"
)

// A server keeps a sample of its clients' traffic in the last seconds, from which operators learn who does what. A
// frame is in the sample with the probability weight/threshold. When a period's sample is full, its threshold doubles.
// So memory and work are bounded, light traffic is counted exactly, a rare large frame is likely to be sampled, and the
// frames of a brief connection have the same chance as all others.
const (
	activityPeriod  = time.Second
	activityPeriods = 5 // the number of past periods that are kept in addition to the current one
	samplesMax      = 1024
	requestWeight   = 256 // added to the bytes of each request, so that short requests are sampled, too
	randomBits      = 24

	samplePathBytesMax = 200
	identitiesShownMax = 4
)

// Activity is traffic of one client on one path.
type Activity struct {
	Session                 uint64
	Client                  *tree.Client
	Path                    string  // an ancestor if the path is long; "" if there is none
	Requests, Writes, Bytes float64 // per second
	// Counted is not 0 if an earlier entry is about the same multi. It is the length of the longest ancestor of Path that
	// has that entry in its subtree. Requests and Writes count only below that ancestor, but Bytes count everywhere.
	Counted int
}

type sample struct {
	session        uint64
	client         *tree.Client
	targets        targets
	priority       uint64 // the highest threshold at which it stays in the sample
	bytes          uint32
	request, write bool
}

func (s *sample) weight() uint64 {
	if s.request {
		return requestWeight + uint64(s.bytes)
	}
	return uint64(s.bytes)
}

type period struct {
	began     time.Duration
	threshold uint64
	samples   []sample
}

// Sampler holds the samples.
type Sampler struct {
	threshold atomic.Uint64 // of the current period
	mu        sync.Mutex
	periods   []period // the current one is last
}

// Rotate begins the next period if it is time. Call it before the first sample, too.
func (a *Sampler) Rotate(now time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	threshold := uint64(requestWeight)
	if n := len(a.periods); n > 0 {
		last := &a.periods[n-1]
		if now-last.began < activityPeriod {
			return
		}
		// Choose the threshold at which the last period's traffic would just fit into the sample.
		threshold = max(threshold, last.threshold*uint64(len(last.samples))/samplesMax)
	}
	if len(a.periods) > activityPeriods {
		a.periods = slices.Delete(a.periods, 0, 1)
	}
	a.periods = append(a.periods, period{began: now, threshold: threshold})
	a.threshold.Store(threshold)
}

func (a *Sampler) add(s sample) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := &a.periods[len(a.periods)-1]
	for len(p.samples) == samplesMax {
		p.threshold *= 2
		p.samples = slices.DeleteFunc(p.samples, func(s sample) bool { return s.priority < p.threshold })
		a.threshold.Store(p.threshold)
	}
	if s.priority >= p.threshold {
		p.samples = append(p.samples, s)
	}
}

// Activity returns an estimate of the traffic in the last seconds, with one entry for each path of a sampled frame. The
// caller adds them up.
func (a *Sampler) Activity(now time.Duration) (list []Activity) {
	a.mu.Lock()
	periods := slices.Clone(a.periods)
	current := &periods[len(periods)-1]
	current.samples = slices.Clone(current.samples) // only the current period can still change, so only it needs a copy
	a.mu.Unlock()
	seconds := max(now-periods[0].began, activityPeriod).Seconds()
	for _, p := range periods {
		for _, frame := range p.samples {
			list = frame.appendTo(list, max(1, float64(p.threshold)/float64(frame.weight()))/seconds)
		}
	}
	return list
}

// appendTo appends the entries of a sample that stands for this many frames a second.
func (s *sample) appendTo(list []Activity, rate float64) []Activity {
	total := 0
	for _, t := range s.targets {
		total += t.bytes
	}
	for i, t := range s.targets {
		entry := Activity{
			Session: s.session,
			Client:  s.client,
			Path:    t.path,
			Bytes:   rate * float64(s.bytes) * float64(t.bytes) / float64(total),
			Counted: s.targets.commonAncestorLength(i),
		}
		if s.request {
			entry.Requests = rate
		}
		if s.write {
			entry.Writes = rate
		}
		list = append(list, entry)
	}
	return list
}
