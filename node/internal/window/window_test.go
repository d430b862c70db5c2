package window

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const testWriteBytes = 968 // counts as 1,000

// pipeline is a cluster that applies one write after the other, and clients that write as much as their windows allow.
type pipeline struct {
	baseline IdleWriteLatency
	windows  []Window
	now      time.Duration
	latency  time.Duration // the time of a write on an idle cluster
	cost     time.Duration // of applying one
	inFlight []write
	applied  zxid.Zxid
}

type write struct {
	due    time.Duration
	window *Window
}

func newPipeline(writers int, latency time.Duration) *pipeline {
	p := &pipeline{cost: 100 * time.Microsecond}
	p.moveTo(latency)
	for range writers {
		p.windows = append(p.windows, New(&p.baseline, 32<<10))
	}
	return p
}

func (p *pipeline) moveTo(latency time.Duration) {
	p.latency = latency
	p.baseline.SetEstimate(latency)
}

// nextDue returns when a write that is submitted now is answered.
func (p *pipeline) nextDue() time.Duration {
	if len(p.inFlight) == 0 {
		return p.now + p.latency
	}
	return max(p.now+p.latency, p.inFlight[len(p.inFlight)-1].due+p.cost)
}

// run floods for a while, and returns the longest wait for a single write, and how much of the time the cluster was busy.
func (p *pipeline) run(length time.Duration) (wait time.Duration, busy float64) {
	done := 0
	for end := p.now + length; p.now < end; done++ {
		for i := range p.windows {
			for w := &p.windows[i]; !w.Full(); {
				p.inFlight = append(p.inFlight, write{p.nextDue(), w})
				if w.Add(testWriteBytes) {
					w.StartTiming(p.now, p.applied)
				}
			}
		}
		wait = max(wait, p.nextDue()-p.now)
		first := p.inFlight[0]
		p.inFlight = p.inFlight[1:]
		p.now = first.due
		p.applied++
		first.window.CompleteOldestWrite(testWriteBytes, p.now, p.applied)
	}
	return wait, float64(time.Duration(done)*p.cost) / float64(length)
}

func TestWindowsBoundTheWaitAndKeepTheClusterBusy(t *testing.T) {
	for _, test := range []struct {
		writers           int
		distance, waitMax time.Duration
	}{
		{1, time.Millisecond, 55 * time.Millisecond},
		{15, time.Millisecond, 55 * time.Millisecond},
		{1, 50 * time.Millisecond, 170 * time.Millisecond},
		{15, 50 * time.Millisecond, 170 * time.Millisecond},
	} {
		p := newPipeline(test.writers, test.distance)
		p.run(15 * time.Second)
		// That is long enough for a target that follows the flood to drift.
		if wait, busy := p.run(2 * time.Minute); wait > test.waitMax || busy < 0.98 {
			t.Errorf("%+v: a write waits for %s, and the cluster is busy for %.2f of the time", test, wait, busy)
		}
	}
}

func TestWindowStaysOpenWhenTheQuorumMovesAway(t *testing.T) {
	p := newPipeline(1, time.Millisecond)
	p.run(time.Second)
	p.moveTo(150 * time.Millisecond)
	p.run(500 * time.Millisecond)
	if _, busy := p.run(time.Second); busy < 0.98 {
		t.Errorf("the cluster is busy for %.2f of the time", busy)
	}
}

// writeAlone makes a single write, behind this many records of others.
func (p *pipeline) writeAlone(took time.Duration, behind zxid.Zxid) {
	w := New(&p.baseline, 32<<10)
	w.Add(testWriteBytes)
	w.StartTiming(p.now, p.applied)
	p.now += took
	p.applied += behind + 1
	w.CompleteOldestWrite(testWriteBytes, p.now, p.applied)
}

func TestWindowOpensAtADistanceThatHeartbeatsMiss(t *testing.T) {
	p := newPipeline(1, time.Millisecond)
	p.latency = 150 * time.Millisecond
	p.writeAlone(p.latency, 0)
	p.writeAlone(p.latency, 0)
	p.run(2 * time.Second)
	_, busy := p.run(2 * time.Second)
	require.Greater(t, busy, 0.9)
}

func TestFloodInheritsLittleOfAnEarlierStall(t *testing.T) {
	p := newPipeline(3, time.Millisecond)
	p.writeAlone(400*time.Millisecond, 0)
	p.writeAlone(400*time.Millisecond, 0)
	wait, _ := p.run(2 * time.Second)
	require.Less(t, wait, 300*time.Millisecond)
}

func TestNeitherAQueueNorOneSlowWriteRaisesTheBaseline(t *testing.T) {
	p := newPipeline(0, time.Millisecond)
	p.writeAlone(time.Second, 0)
	p.writeAlone(time.Second, 1)
	p.writeAlone(time.Second, 1)
	require.Equal(t, time.Millisecond, p.baseline.Get())
}

func TestOneWriteOfAnySizeFits(t *testing.T) {
	w := New(new(IdleWriteLatency), 1000)
	require.False(t, w.Full(), "an empty window")
	w.Add(1 << 20)
	w.StartTiming(0, 0)
	require.True(t, w.Full(), "a window with one long write")
}

func TestLongBatchesCannotRaiseTheSyncTime(t *testing.T) {
	var s FsyncTime
	observe := func(took time.Duration, bytes int) time.Duration {
		for range 50 {
			s.Observe(took, bytes)
		}
		return s.Get().Round(time.Millisecond)
	}
	require.Equal(t, 20*time.Millisecond, observe(20*time.Millisecond, 100))
	require.Equal(t, 20*time.Millisecond, observe(time.Second, 10<<20))
	require.Equal(t, 5*time.Millisecond, observe(5*time.Millisecond, 10<<20))
}

func TestWriteTimeIsThatOfTheQuickestQuorum(t *testing.T) {
	const ms = time.Millisecond
	members := &zab.Configuration{Members: []zab.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}, {ID: 4}}}
	var d PeerLatencies
	d.ObserveHeartbeat(2, ms, 20*ms, 0)
	d.ObserveHeartbeat(3, 50*ms, 0, 0)
	d.ObserveHeartbeat(4, 0, ms, 0)
	d.ObserveHeartbeat(5, 900*ms, 0, 0)
	require.Equal(t, 21*ms, d.EstimateWriteLatency(members, 1, 1, 2*ms, 0), "with the slow disk of the near follower")
	require.Equal(t, 71*ms, d.EstimateWriteLatency(members, 1, 3, 2*ms, 0), "with a distant leader")
	d.ObserveHeartbeat(3, 50*ms, 0, time.Second)
	require.Equal(t, 52*ms, d.EstimateWriteLatency(members, 1, 1, 2*ms, time.Second), "without the near follower")
	require.Equal(t, 52*ms, d.EstimateWriteLatency(members, 1, 1, 2*ms, time.Hour), "without a quorum")
}
