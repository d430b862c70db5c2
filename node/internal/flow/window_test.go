package flow

import "testing"

const testWriteBytes = 968 // counts as 1,000

// pipeline is a cluster that applies one write after the other, and a client that writes as much as its window allows.
type pipeline struct {
	baseline    Baseline
	floodWindow Window
	now         int64
	latency     int64   // the time of a write on an idle cluster
	cost        int64   // of applying one
	due         []int64 // when the writes in flight are answered
	done        int
}

func newPipeline(latency, cost int64) *pipeline {
	p := &pipeline{baseline: Baseline{WindowMin: 32 << 10}, latency: latency, cost: cost}
	p.singleWrite()
	p.now += 2 * interactivePeriod
	p.floodWindow.Open(p.baseline.FirstWindow())
	return p
}

// nextDue returns when a write that is submitted now is answered.
func (p *pipeline) nextDue() int64 {
	if len(p.due) == 0 {
		return p.now + p.latency
	}
	return max(p.now+p.latency, p.due[len(p.due)-1]+p.cost)
}

// singleWrite lets another client make one write, and returns how long that takes.
func (p *pipeline) singleWrite() int64 {
	var w Window
	w.Open(p.baseline.FirstWindow())
	took := p.nextDue() - p.now
	w.Add(10)
	w.Time(p.now - took)
	w.Complete(10, p.now, 2, &p.baseline)
	return took
}

// run floods for some milliseconds, and returns the longest wait for a single write, and how much of the time the cluster was busy.
func (p *pipeline) run(ms int64, interactive bool) (waitMs int64, busy float64) {
	p.done = 0
	for end := p.now + ms*millisecond; p.now < end; p.done++ {
		for !p.floodWindow.Full() {
			p.due = append(p.due, p.nextDue())
			if p.floodWindow.Add(testWriteBytes) {
				p.floodWindow.Time(p.now)
			}
		}
		waitMs = max(waitMs, (p.nextDue()-p.now)/millisecond)
		if interactive && p.done%100 == 0 {
			p.singleWrite()
		}
		p.now = p.due[0]
		p.due = p.due[1:]
		p.floodWindow.Complete(testWriteBytes, p.now, 1, &p.baseline)
	}
	return waitMs, float64(int64(p.done)*p.cost) / float64(ms*millisecond)
}

func TestWindowBoundsTheWaitAndKeepsTheClusterBusy(t *testing.T) {
	for _, test := range []struct {
		distanceMs  int64
		interactive bool
		waitMsMax   int64
	}{
		{1, false, 160},
		{1, true, 20},
		{50, false, 310},
		{50, true, 170},
	} {
		p := newPipeline(test.distanceMs*millisecond, millisecond/10)
		p.run(2000, test.interactive)
		// That is long enough for a baseline that follows the flood to drift.
		if waitMs, busy := p.run(120_000, test.interactive); waitMs > test.waitMsMax || busy < 0.98 {
			t.Errorf("%+v: a write waits for %d ms, and the cluster is busy for %.2f of the time", test, waitMs, busy)
		}
	}
}

func TestWindowOpensAgainWhenTheLeaderMovesAway(t *testing.T) {
	p := newPipeline(millisecond, millisecond/10)
	p.run(1000, true)
	p.latency = 150 * millisecond
	p.run(15_000, true)
	if _, busy := p.run(10_000, true); busy < 0.98 {
		t.Errorf("the cluster is busy for %.2f of the time", busy)
	}
}

func TestOneWriteOfAnySizeFits(t *testing.T) {
	var w Window
	w.Open(1000)
	if w.Full() {
		t.Error("an empty window is full")
	}
	w.Add(1 << 20)
	if !w.Full() {
		t.Error("a second write fits")
	}
}
