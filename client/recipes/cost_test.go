package recipes_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestALockOnANewPathCostsLittleMore(t *testing.T) {
	var requests atomic.Int32
	c := dialRenewing(t, client.Options{
		Servers:        []string{embedded.Start(t)},
		SessionTimeout: time.Minute, // so that few confirmations count
		OnRequest:      func(context.Context, client.RequestInfo) { requests.Add(1) },
	})
	const locks = 200
	cost := func(form string) int32 {
		requests.Store(0)
		var leaves []func(context.Context) error
		for i := range locks {
			leaves = append(leaves, joinRecipe["lock"](&fixture{T: t}, c, fmt.Sprintf(form, i)))
		}
		for _, leave := range leaves {
			require.NoError(t, leave(t.Context()))
		}
		return requests.Load()
	}
	for i := range locks {
		require.NoError(t, c.EnsurePath(t.Context(), fmt.Sprint("/old/", i)))
	}
	old := cost("/old/%d")
	require.LessOrEqual(t, cost("/new/%d"), 5*old)
	require.LessOrEqual(t, cost("/nested/%d/lock"), 6*old) // about 4.4 times; sweeps are random, so this leaves room
}

// takeAll lets workers with these round trips empty a queue, and returns how many entries each has taken.
func (w *fixture) takeAll(entries int, job time.Duration, roundTrips []time.Duration) []int {
	ctx, cancel := context.WithCancel(w.Context())
	defer cancel()
	taken := make([]int, len(roundTrips))
	var total atomic.Int32
	var workers sync.WaitGroup
	for i, roundTrip := range roundTrips {
		c := w.dialObserved(func(client.RequestInfo) { time.Sleep(roundTrip) })
		workers.Go(func() {
			defer w.close(c)
			for last := ""; ; time.Sleep(job) {
				data, err := recipes.NewQueue(c, "/q").Take(ctx)
				if err != nil {
					assert.ErrorIs(w, err, context.Canceled)
					return
				}
				assert.Greater(w, string(data), last)
				last = string(data)
				taken[i]++
				if int(total.Add(1)) == entries {
					cancel()
				}
			}
		})
	}
	workers.Wait()
	return taken
}

func (w *fixture) fillQueue(entries int) {
	c := w.dial()
	defer w.close(c)
	for i := range entries {
		require.NoError(w, recipes.NewQueue(c, "/q").Put(w.Context(), fmt.Appendf(nil, "%04d", i), recipes.DefaultPriority))
	}
}

func TestManyWorkersOfAQueueCostFewTransactions(t *testing.T) {
	withFixture(t, func(w *fixture) {
		const entries = 1000
		w.fillQueue(entries)
		writes := w.countWrites()
		roundTrips := make([]time.Duration, 300)
		for i := range roundTrips {
			roundTrips[i] = 500*time.Microsecond + time.Duration(i)*time.Microsecond
		}
		w.takeAll(entries, 0, roundTrips)
		w.Logf("%d transactions", writes.Load())
		require.LessOrEqual(w, int(writes.Load()), 10*entries)
	})
}

func TestADistantWorkerOfAQueueGetsEntries(t *testing.T) {
	withFixture(t, func(w *fixture) {
		const entries, near = 500, time.Millisecond
		w.fillQueue(entries)
		taken := w.takeAll(entries, 200*time.Millisecond, []time.Duration{near, near, near, near, 20 * time.Millisecond})
		w.Logf("taken: %v", taken)
		require.Greater(w, taken[4], entries/25)
	})
}
