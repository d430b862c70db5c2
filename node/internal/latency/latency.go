// Package latency measures how long things take.
package latency

import (
	"math/bits"
	"sync"
	"time"
)

// Sum summarizes durations; the zero value is empty.
type Sum struct {
	Count    uint64
	Total    time.Duration
	Min, Max time.Duration
}

// Add counts one duration.
func (l *Sum) Add(d time.Duration) {
	if l.Count == 0 || d < l.Min {
		l.Min = d
	}
	l.Max = max(l.Max, d)
	l.Count++
	l.Total += d
}

// MeanMillis returns the average in milliseconds.
func (l *Sum) MeanMillis() float64 {
	if l.Count == 0 {
		return 0
	}
	return float64(l.Total) / float64(l.Count) / float64(time.Millisecond)
}

// Merge adds the durations of o.
func (l *Sum) Merge(o Sum) {
	if o.Count == 0 {
		return
	}
	if l.Count == 0 || o.Min < l.Min {
		l.Min = o.Min
	}
	l.Max = max(l.Max, o.Max)
	l.Count += o.Count
	l.Total += o.Total
}

// Buckets is the number of buckets of a Histogram. The first one counts durations up to 64 µs. Each further
// one reaches twice as far, and the last one has no limit.
const Buckets = 20

// BucketUpperBound returns the upper bound of a bucket other than the last.
func BucketUpperBound(bucket int) time.Duration { return 64 * time.Microsecond << bucket }

// Histogram is a Sum that also counts the durations in buckets; the zero value is empty.
type Histogram struct {
	Sum
	Counts [Buckets]uint64
}

// Add counts one duration.
func (h *Histogram) Add(d time.Duration) {
	h.Sum.Add(d)
	h.Counts[min(bits.Len64(uint64(max(d-1, 0)/BucketUpperBound(0))), Buckets-1)]++
}

// Quantile estimates the duration that the given fraction of all durations, from 0 to 1, does not exceed. It returns 0 if
// there are none.
func (h *Histogram) Quantile(fraction float64) time.Duration {
	total := uint64(0)
	for _, n := range h.Counts {
		total += n
	}
	rank, lower := fraction*float64(total), time.Duration(0)
	for i, n := range h.Counts {
		upper := h.Max
		if i < Buckets-1 {
			upper = min(upper, BucketUpperBound(i))
		}
		if n > 0 && rank <= float64(n) {
			lower = max(lower, h.Min)
			return lower + time.Duration(rank/float64(n)*float64(max(0, upper-lower)))
		}
		rank -= float64(n)
		lower = upper
	}
	return h.Max
}

// Meter is a Histogram for concurrent use.
type Meter struct {
	mu sync.Mutex
	h  Histogram
}

// Observe counts one duration.
func (m *Meter) Observe(d time.Duration) {
	m.mu.Lock()
	m.h.Add(d)
	m.mu.Unlock()
}

// MergeSumOnly adds durations of which only the sum is known, so the buckets do not change.
func (m *Meter) MergeSumOnly(o Sum) {
	m.mu.Lock()
	m.h.Sum.Merge(o)
	m.mu.Unlock()
}

// MergeHistogram adds the durations of o.
func (m *Meter) MergeHistogram(o *Histogram) {
	m.mu.Lock()
	m.h.Sum.Merge(o.Sum)
	for i, n := range o.Counts {
		m.h.Counts[i] += n
	}
	m.mu.Unlock()
}

// Get returns a copy of the histogram.
func (m *Meter) Get() Histogram {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.h
}

// Reset removes all durations.
func (m *Meter) Reset() {
	m.mu.Lock()
	m.h = Histogram{}
	m.mu.Unlock()
}
