package admission

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity/identitytest"
)

type waiter struct{ wakes int }

func (w *waiter) Wake() { w.wakes++ }

func TestOnlyWritersAndLongWritesWait(t *testing.T) {
	writes := NewWriteLimiter(2, 1000, 0)
	var w waiter
	admits := func(writing bool, longBytes int) bool {
		ok, _ := writes.AdmitOrWait(&w, writing, longBytes)
		return ok
	}
	writes.AddInFlight(3, 0)
	require.True(t, admits(false, 0))
	require.False(t, admits(true, 0))
	require.True(t, admits(false, 2000), "a long write waits only for bytes")
	require.False(t, admits(false, 2000), "which count from the admission on")
	writes.Release(3, 2000)
	require.Equal(t, 2, w.wakes)
	require.False(t, writes.OverLimit())
}

func TestShortQueuesDoNotCount(t *testing.T) {
	all := NewQueueMemory(queueUnit)
	var share QueueShare
	share.Set(all, queueUnit-1)
	require.False(t, share.CountsTowardLimit())
	share.Set(all, 2*queueUnit)
	require.True(t, share.CountsTowardLimit() && all.Full())
	share.Set(all, 0)
	require.Zero(t, all.Bytes())
}

func TestALargeRequestIsReservedOnce(t *testing.T) {
	s := identitytest.NewServer(t, auth.Options{})
	large := NewLargeRequests(Throttle{LargeThreshold: 100, LargeBytesMax: 1000}, 5000)
	var first, second int
	require.True(t, large.Reserve(&first, 800, s.Client()))
	require.True(t, large.Reserve(&first, 800, s.Client()))
	require.True(t, large.Reserve(&second, 100, s.Client()))
	require.False(t, large.Reserve(&second, 800, s.Client()))
	large.Release(&first)
	require.Zero(t, large.Bytes())
	require.EqualValues(t, 1, s.Log.Counters().LargeRejected.Load())
}
