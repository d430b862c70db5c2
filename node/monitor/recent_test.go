package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSpeedFollowsADiskThatBecomesSlow(t *testing.T) {
	var r history
	var now counts
	pass := func(d time.Duration, syncs uint64, each time.Duration) (found observations, ms float64) {
		for range d / sampleEvery {
			now.fsyncs.all += syncs
			now.fsyncs.total += time.Duration(syncs) * each
			if each > 100*time.Millisecond {
				now.longFsyncs += syncs
			}
			r.add(now, nil)
		}
		r.reportSlowFsyncs(&found, now)
		return found, r.meanMs(now, func(c counts) durations { return c.fsyncs })
	}
	found, ms := pass(longWindow, 5000, time.Millisecond)
	require.Empty(t, found)
	require.InDelta(t, 1, ms, 0.01)

	found, ms = pass(2*sampleEvery, 25, 180*time.Millisecond)
	require.Len(t, found, 1)
	require.Equal(t, "25 of 25 syncs in the last 10 seconds took more than 100ms", found[0].Evidence)
	require.InDelta(t, 180, ms, 0.01)

	found, ms = pass(shortWindow, 0, 0)
	require.Empty(t, found)
	require.Zero(t, ms)

	found, _ = pass(shortWindow, 25, 90*time.Millisecond)
	require.Empty(t, found)
}
