package gctune

import (
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestScarceMemoryIsReturnedOnceAfterEachLoad(t *testing.T) {
	const mb = 1 << 20
	var d idleDetector
	for i, step := range []struct {
		allocated uint64
		want      bool
	}{
		{5 * mb, false}, // the start
		{5 * mb, false},
		{5 * mb, false}, // quiet, but there was no load
		{500 * mb, false},
		{900 * mb, false},
		{900*mb + 1000, false}, // quiet for one check
		{900*mb + 2000, true},
		{900*mb + 3000, false}, // once is enough
		{901 * mb, false},
		{902 * mb, false}, // a little at a time is no load
		{950 * mb, false},
		{950 * mb, false},
		{950 * mb, true},
	} {
		if got := d.check(step.allocated, true); got != step.want {
			t.Errorf("check %d at %d bytes: got %v, want %v", i, step.allocated, got, step.want)
		}
	}
}

func TestMemoryStaysBetweenBursts(t *testing.T) {
	for name, c := range map[string]struct {
		recovery  uint64
		megabytes map[int]uint64 // allocated in each second
		want      []int          // the seconds in which memory is returned
	}{
		"recovery":   {recovery: 500 << 20, want: []int{2}},
		"one burst":  {megabytes: map[int]uint64{1: 10, 2: 10}, want: []int{32}},
		"bursts":     {megabytes: map[int]uint64{1: 50, 20: 50, 60: 50}, want: []int{50, 90}},
		"monitoring": {megabytes: map[int]uint64{1: 50, 10: 1, 25: 1, 40: 1}, want: []int{31}},
	} {
		allocated := c.recovery
		d := idleDetector{checked: allocated}
		var got []int
		for second := 1; second < 100; second++ {
			allocated += c.megabytes[second] << 20
			if d.check(allocated, false) {
				got = append(got, second)
			}
		}
		require.Equal(t, c.want, got, name)
	}
}

func TestMemoryIsScarceNearItsLimit(t *testing.T) {
	require.True(t, isScarce(1<<20))
	require.False(t, isScarce(1<<40))
	require.False(t, isScarce(0))
}

// TestCollectorPace: the heap grows by the same number of bytes whatever its size, within limits.
func TestCollectorPace(t *testing.T) {
	const mb = 1 << 20
	for _, c := range []struct {
		base uint64
		want int
	}{{0, gcPercentMax}, {1 * mb, gcPercentMax}, {96 * mb, 100}, {192 * mb, 50}, {4000 * mb, gcPercentMin}} {
		if got := gcPercent(c.base); got != c.want {
			t.Errorf("at %d MB: got %d %%, want %d", c.base/mb, got, c.want)
		}
	}
}

// TestPaceFollowsAGrowingHeap: the percentage must not wait for a tick, because a heap can multiply before the next one.
func TestPaceFollowsAGrowingHeap(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	var running sync.WaitGroup
	defer running.Wait()
	stop := make(chan struct{})
	defer close(stop)
	running.Go(func() { pace(0, nil, stop) })
	awaitPercent := func(least, most uint64) {
		t.Helper()
		require.Eventually(t, func() bool {
			runtime.GC()
			percent := sumOf("/gc/gogc:percent")
			return least <= percent && percent <= most
		}, time.Minute, time.Millisecond)
	}

	awaitPercent(gcPercentMax, gcPercentMax)
	tree := make([]byte, 2*heapSlackBytes)
	awaitPercent(gcPercentMin, 50)
	runtime.KeepAlive(tree)
	awaitPercent(gcPercentMax, gcPercentMax)
}
