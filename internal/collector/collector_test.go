package collector

import (
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestMemoryIsReturnedOnceAfterEachLoad(t *testing.T) {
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
		if got := d.check(step.allocated); got != step.want {
			t.Errorf("check %d at %d bytes: got %v, want %v", i, step.allocated, got, step.want)
		}
	}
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
	running.Go(func() { pace(nil, stop) })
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
